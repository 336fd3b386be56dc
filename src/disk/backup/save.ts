/**
 * A snapshot on its way into a file.
 *
 * Owns: that the file has its name only once it is complete, on the disk, and was read back as a restore reads it. Leaves to others: where the
 * bytes come from, names in a folder (`folder.ts`).
 */

import { open, rename, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { refusePlugNPlay } from '../../platform/plug-n-play.ts'
import { syncFolder } from '../../platform/sync-folder.ts'
import { type Contents, readContents } from './contents.ts'

/** What the file is called until then. */
export const UNFINISHED = '.part'

export interface Saving {
  readonly file: string
  readonly bytes: AsyncIterable<Buffer>
  readonly signal: AbortSignal
  /** Told how many bytes came; 0 more: all are here, and are being checked. */
  readonly onBytes: (more: number) => void
}

/** @throws BackupError; what `bytes` throws; what the file system throws; the signal's reason. Nothing is left behind then. */
export async function saveTo({ file, bytes, signal, onBytes }: Saving): Promise<Contents> {
  refusePlugNPlay()
  const part = `${file}${UNFINISHED}`
  // Everything is in it, hashes of passwords too.
  const out = await open(part, 'w', 0o600)
  try {
    try {
      for await (const piece of bytes) {
        signal.throwIfAborted()
        await out.writeFile(piece)
        onBytes(piece.length)
      }
      await out.sync()
    } finally {
      await out.close()
    }
    onBytes(0)
    const contents = await readContents(part)
    signal.throwIfAborted()
    await rename(part, file)
    await syncFolder(dirname(file))
    return contents
  } catch (error) {
    await rm(part, { force: true })
    throw error
  }
}
