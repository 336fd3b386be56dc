/**
 * Deletes storage files that nothing refers to.
 *
 * This needs no free space. Files that are missed, or that a power cut brings back, are deleted the next time. `storage.ts` determines
 * which files an open storage still needs.
 */
import { generationFolder, generationsIn } from './checkpoint/header.ts'
import { readCheckpoint } from './checkpoint/read.ts'
import type { Files } from './files.ts'
import type { StoredBlock } from './history/block.ts'
import { HistoryFiles } from './history/history-files.ts'
import { segmentPath, segmentsIn, WAL_FOLDER } from './wal/record.ts'
import { recoverLog } from './wal/recover.ts'

export interface LiveFiles {
  /** The number of the oldest log segment that recovery needs. */
  readonly firstSegment: number
  readonly blocks: readonly StoredBlock[]
  /** Whether the checkpoint generation with this number is still in use. */
  hasGeneration(number: number): boolean
}

export async function removeGarbage(files: Files, history: HistoryFiles, live: LiveFiles): Promise<void> {
  const { firstSegment, blocks } = live
  const referenced = new Set(blocks.flatMap(({ segments }) => segments))
  for (const segment of segmentsIn(await files.list(WAL_FOLDER))) {
    if (segment.number < firstSegment && !referenced.has(segment.number)) await files.remove(segmentPath(segment))
  }
  for (const number of generationsIn(await files.list(''))) {
    if (!live.hasGeneration(number)) await files.remove(generationFolder(number))
  }
  await history.keepOnly(blocks)
}

/**
 * Deletes unreferenced files of a storage that cannot be opened because its disk is full. Nothing is deleted unless the log and the
 * checkpoint are intact.
 *
 * @param checkUnused Rejects if another process has opened the storage in the meantime.
 */
export async function freeSpaceForStart(files: Files, checkUnused: () => Promise<void>): Promise<void> {
  const { metadata, segments, gap } = await recoverLog(files)
  const { generation } = metadata
  const last = segments.at(-1)
  if (generation === undefined || last === undefined || gap !== undefined) return
  const { blocks, header } = await readCheckpoint(files, generation, {})
  if (header.marks.appliedIndex < (metadata.logStart?.index ?? 0)) return
  await checkUnused()
  // Opening the segment syncs the record that lists the needed files.
  await (await files.openToAppend(segmentPath(last), last.length)).close()
  const live = { firstSegment: segments[0]?.number ?? 0, blocks, hasGeneration: (one: number) => one === generation }
  await removeGarbage(files, new HistoryFiles(files, 0), live)
  // A full disk may have torn the last record of the MANIFEST. The checkpoint's count and checksum matched, so the files in the MANIFEST
  // are sufficient.
  await files.removeObsoleteDbFiles(generationFolder(generation))
}
