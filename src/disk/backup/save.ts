/**
 * Saves a snapshot stream to a file.
 *
 * The file gets its final name only once it is complete, synced, and has been read back as a restore would read it.
 */

import { describeHistoryMismatch } from '../../platform/lineage.ts'
import { assertNotYarnPnp } from '../../platform/plug-n-play.ts'
import { DraftFile } from '../../platform/replace-file.ts'
import { readContents, readSnapshotHeader, type SnapshotContents } from './contents.ts'
import { commitCopy, type FormerCopy } from './former-copy.ts'

export interface SaveSnapshotOptions {
  readonly file: string
  readonly bytes: AsyncIterable<Buffer>
  readonly signal: AbortSignal
  /** Called with the size of each received chunk, and with 0 when all bytes have arrived and verification starts. */
  readonly onBytes: (byteCount: number) => void
  /** Called if the existing file is kept under another name. */
  readonly onFormerCopyKept?: (former: FormerCopy) => void
}

/** @throws BackupError, an error from `bytes` or the file system, or the signal's reason. No file is left behind in that case. */
export async function saveSnapshotFile({
  file,
  bytes,
  signal,
  onBytes,
  onFormerCopyKept,
}: SaveSnapshotOptions): Promise<SnapshotContents> {
  assertNotYarnPnp()
  await using draft = await DraftFile.open(file)
  for await (const chunk of bytes) {
    signal.throwIfAborted()
    await draft.file.writeFile(chunk)
    onBytes(chunk.length)
  }
  onBytes(0)
  const contents = await readContents(draft.path)
  signal.throwIfAborted()
  const former = await commitCopy(draft, async (path) => {
    const header = await readSnapshotHeader(path).catch(() => undefined)
    return header === undefined
      ? `${file} was no snapshot that this release reads`
      : describeHistoryMismatch(header, contents.header)
  })
  if (former !== undefined) onFormerCopyKept?.(former)
  return contents
}
