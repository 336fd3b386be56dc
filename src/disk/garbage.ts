/**
 * Files that nothing refers to.
 *
 * Owns: deleting them, which needs no free room. Whatever is left, or a power cut brings back, goes the next time. Leaves to others: what an
 * open storage still needs (`storage.ts`).
 */
import { folderOf, generationsIn } from './checkpoint/head.ts'
import { readCheckpoint } from './checkpoint/read.ts'
import type { Files } from './files.ts'
import type { StoredBlock } from './history/block.ts'
import { HistoryFiles } from './history/history-files.ts'
import { segmentPath, segmentsIn, WAL_FOLDER } from './wal/record.ts'
import { recoverLog } from './wal/recover.ts'

export interface Needed {
  readonly firstSegment: number
  readonly blocks: readonly StoredBlock[]
  hasGeneration(number: number): boolean
}

export async function removeGarbage(files: Files, history: HistoryFiles, needed: Needed): Promise<void> {
  const { firstSegment, blocks } = needed
  const referred = new Set(blocks.flatMap(({ segments }) => segments))
  for (const segment of segmentsIn(await files.list(WAL_FOLDER))) {
    if (segment.number < firstSegment && !referred.has(segment.number)) await files.remove(segmentPath(segment))
  }
  for (const number of generationsIn(await files.list(''))) {
    if (!needed.hasGeneration(number)) await files.remove(folderOf(number))
  }
  await history.keepOnly(blocks)
}

/**
 * The same for a storage that cannot be opened, because its disk is full. Nothing goes unless log and checkpoint are intact.
 *
 * @param checkUnused rejects if another process has opened it meanwhile.
 */
export async function makeRoomToStart(files: Files, checkUnused: () => Promise<void>): Promise<void> {
  const { facts, segments, hole } = await recoverLog(files)
  const { generation } = facts
  const last = segments.at(-1)
  if (generation === undefined || last === undefined || hole !== undefined) return
  const { blocks, head } = await readCheckpoint(files, generation, {})
  if (head.marks.appliedIndex < (facts.logStart?.index ?? 0)) return
  await checkUnused()
  // This syncs the record that says what is needed.
  await (await files.openToAppend(segmentPath(last), last.length)).close()
  const needed = { firstSegment: segments[0]?.number ?? 0, blocks, hasGeneration: (one: number) => one === generation }
  await removeGarbage(files, new HistoryFiles(files, 0), needed)
  // A full disk may have torn the last record of the MANIFEST. The proof shows that the files which it names are enough.
  await files.trimTable(folderOf(generation))
}
