/**
 * What a member starts from: the checkpoint that its log names, and the entries that go with it.
 *
 * Owns: that the two fit together. Changes nothing. Leaves to others: reading each (`checkpoint/read.ts`, `wal/recover.ts`), and applying
 * the entries that the checkpoint does not hold (the replica).
 */
import type { StoredMemberState, StoredRaftState } from '../replica/disk.ts'
import type { Event } from '../store/events/event.ts'
import { HISTORY_LIMITS_DEFAULT, type HistoryLimits, type StoreOptions } from '../store/options.ts'
import { PACKING_BOUNDS, Packer } from '../store/saving/packer.ts'
import { Rebuilder } from '../store/saving/rebuild.ts'
import { folderOf, type Head } from './checkpoint/head.ts'
import { type ReadCheckpoint, type ReadOptions, readCheckpoint } from './checkpoint/read.ts'
import { ANY_KEY, LAST_WRITES } from './errors.ts'
import type { Files } from './files.ts'
import type { StoredBlock } from './history/block.ts'
import type { HistoryFiles } from './history/history-files.ts'
import { WAL_FOLDER } from './wal/record.ts'
import type { RecoveredLog } from './wal/recover.ts'

export interface SavedState extends StoredMemberState, ReadCheckpoint {
  readonly generation: number
}

/**
 * Undefined: the disk has no state yet.
 *
 * @throws StoreError MUSTER_DATA_DAMAGED, MUSTER_DATA_DIR_UNUSABLE or MUSTER_DATA_FORMAT_NEWER.
 */
export async function readSavedState(
  { files, history }: { readonly files: Files; readonly history: HistoryFiles },
  log: RecoveredLog,
  options: StoreOptions,
  progress: ReadOptions['progress'],
): Promise<SavedState | undefined> {
  const { generation } = log.facts
  if (generation === undefined) return undefined
  const rebuilder = new Rebuilder(options, new Packer(PACKING_BOUNDS))
  const checkpoint = await readCheckpoint(files, generation, { rebuilder, progress })
  const { head } = checkpoint
  const blocks = checkpoint.blocks.filter(({ isThinned }) => isThinned !== true)
  const raft = raftStateOf(files, log, generation, checkpoint)
  for (const { runs, bytes } of blocks) rebuilder.addStoredEvents(runs, bytes)
  const recent = await readRecent(history, blocks, options.history ?? HISTORY_LIMITS_DEFAULT)
  return { ...checkpoint, generation, raft, store: rebuilder.finish(head.marks, recent) }
}

function raftStateOf(
  files: Files,
  log: RecoveredLog,
  generation: number,
  { head, flaw }: ReadCheckpoint,
): StoredRaftState {
  const { identity, hardState, logStart: noted } = log.facts as Required<RecoveredLog['facts']>
  const { membership, marks } = head
  const { appliedIndex } = marks
  if (appliedIndex < noted.index) {
    const what = `it stands at entry ${appliedIndex}, and the log begins after entry ${noted.index}`
    throw files.damaged({ file: folderOf(generation), what, ...flaw, missing: ANY_KEY })
  }
  // Entries that the checkpoint holds are wanted only by slow followers, so damage among them costs no more than a snapshot.
  const firstIndex = log.entries[0]?.index
  if (log.hole !== undefined && (firstIndex === undefined || firstIndex > appliedIndex + 1))
    throw files.damaged(log.hole)
  const logStart = log.hole === undefined ? noted : startAt(head)
  const entries = log.entries.filter(({ index }) => index > logStart.index)
  const term = appliedIndex === logStart.index ? logStart.term : entries[appliedIndex - logStart.index - 1]?.term
  if (term !== marks.appliedTerm || (entries[0]?.index ?? logStart.index + 1) !== logStart.index + 1) {
    const what = `it does not go on from entry ${appliedIndex}, at which the checkpoint stands`
    throw files.damaged({ file: WAL_FOLDER, what, missing: LAST_WRITES })
  }
  // JSON leaves a missing vote out.
  return { identity, hardState: { ...hardState, vote: hardState.vote }, logStart, membership, entries }
}

function startAt({ marks, membership }: Head): StoredRaftState['logStart'] {
  return { index: marks.appliedIndex, term: marks.appliedTerm, stampMs: marks.stampMs, membership }
}

/** Watchers that come back after a restart mostly ask for these. */
async function readRecent(
  history: HistoryFiles,
  blocks: readonly StoredBlock[],
  limits: HistoryLimits,
): Promise<Event[]> {
  let recent: Event[] = []
  let bytes = 0
  for (const block of blocks.toReversed()) {
    bytes += block.bytes
    if (recent.length >= limits.memoryEventsMax || bytes > limits.memoryBytesMax) break
    const events = await history.read(block)
    if (events === undefined) break
    recent = [...events, ...recent]
  }
  return recent
}
