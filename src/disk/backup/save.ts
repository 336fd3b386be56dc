/**
 * A snapshot on its way into a file.
 *
 * Owns: that the file has its name only once it is complete, on the disk, and was read back as a restore reads it. Leaves to others: where the
 * bytes come from, names in a folder (`folder.ts`).
 */

import { discontinuity } from '../../platform/lineage.ts'
import { refusePlugNPlay } from '../../platform/plug-n-play.ts'
import { DraftFile } from '../../platform/replace-file.ts'
import { type Contents, readContents, readHead } from './contents.ts'
import { commitCopy, type FormerCopy } from './former-copy.ts'

export interface Saving {
  readonly file: string
  readonly bytes: AsyncIterable<Buffer>
  readonly signal: AbortSignal
  /** Told how many bytes came; 0 more: all are here, and are being checked. */
  readonly onBytes: (more: number) => void
  /** Called if the file that was there is kept under another name. */
  readonly onFormer?: (former: FormerCopy) => void
}

/** @throws BackupError; what `bytes` throws; what the file system throws; the signal's reason. Nothing is left behind then. */
export async function saveTo({ file, bytes, signal, onBytes, onFormer }: Saving): Promise<Contents> {
  refusePlugNPlay()
  await using draft = await DraftFile.open(file)
  for await (const piece of bytes) {
    signal.throwIfAborted()
    await draft.file.writeFile(piece)
    onBytes(piece.length)
  }
  onBytes(0)
  const contents = await readContents(draft.path)
  signal.throwIfAborted()
  const former = await commitCopy(draft, async (path) => {
    const head = await readHead(path).catch(() => undefined)
    return head === undefined ? `${file} was no snapshot that this release reads` : discontinuity(head, contents.head)
  })
  if (former !== undefined) onFormer?.(former)
  return contents
}
