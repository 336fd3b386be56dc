/**
 * Loads a member's state at startup: the checkpoint that the log names, and the log entries that go with it.
 *
 * It verifies that the two are consistent, and modifies nothing. The replica then applies the entries after the checkpoint.
 */
import type { StoredMemberState, StoredRaftState } from '../replica/disk.ts'
import type { Event } from '../store/events/event.ts'
import { HISTORY_LIMITS_DEFAULT, type HistoryLimits, type StoreOptions } from '../store/options.ts'
import { PACKING_BOUNDS, Packer } from '../store/saving/packer.ts'
import { Rebuilder } from '../store/saving/rebuild.ts'
import { type CheckpointHeader, generationFolder } from './checkpoint/header.ts'
import { type LoadedCheckpoint, type ReadCheckpointOptions, readCheckpoint } from './checkpoint/read.ts'
import { ANY_KEY_MAY_BE_LOST, LAST_WRITES_LOST } from './errors.ts'
import type { Files } from './files.ts'
import type { StoredBlock } from './history/block.ts'
import type { HistoryFiles } from './history/history-files.ts'
import { WAL_FOLDER } from './wal/record.ts'
import type { RecoveredLog } from './wal/recover.ts'

export interface LoadedState extends StoredMemberState, LoadedCheckpoint {
  readonly generation: number
}

/**
 * Returns undefined if the disk has no state yet.
 *
 * @throws StoreError MUSTER_DATA_DAMAGED, MUSTER_DATA_DIR_UNUSABLE or MUSTER_DATA_FORMAT_NEWER.
 */
export async function readSavedState(
  { files, history }: { readonly files: Files; readonly history: HistoryFiles },
  log: RecoveredLog,
  options: StoreOptions,
  progress: ReadCheckpointOptions['progress'],
): Promise<LoadedState | undefined> {
  const { generation } = log.metadata
  if (generation === undefined) return undefined
  const rebuilder = new Rebuilder(options, new Packer(PACKING_BOUNDS))
  const checkpoint = await readCheckpoint(files, generation, { rebuilder, progress })
  const { header } = checkpoint
  const blocks = checkpoint.blocks.filter(({ isThinned }) => isThinned !== true)
  const raft = raftStateOf(files, log, generation, checkpoint)
  for (const { runs, bytes } of blocks) rebuilder.addStoredEvents(runs, bytes)
  const recent = await readRecentEvents(history, blocks, options.history ?? HISTORY_LIMITS_DEFAULT)
  return { ...checkpoint, generation, raft, store: rebuilder.finish(header.marks, recent) }
}

function raftStateOf(
  files: Files,
  log: RecoveredLog,
  generation: number,
  { header, fileDamage }: LoadedCheckpoint,
): StoredRaftState {
  const { identity, hardState, logStart: recordedStart } = log.metadata as Required<RecoveredLog['metadata']>
  const { membership, marks: stateMetadata } = header
  const { appliedIndex } = stateMetadata
  if (appliedIndex < recordedStart.index) {
    const what = `it stands at entry ${appliedIndex}, and the log begins after entry ${recordedStart.index}`
    throw files.damageError({ file: generationFolder(generation), what, ...fileDamage, missing: ANY_KEY_MAY_BE_LOST })
  }
  // Only slow followers need the entries that the checkpoint covers, so damage to those entries costs at most a snapshot transfer.
  const firstIndex = log.entries[0]?.index
  if (log.gap !== undefined && (firstIndex === undefined || firstIndex > appliedIndex + 1))
    throw files.damageError(log.gap)
  const logStart = log.gap === undefined ? recordedStart : logStartAt(header)
  const entries = log.entries.filter(({ index }) => index > logStart.index)
  const term = appliedIndex === logStart.index ? logStart.term : entries[appliedIndex - logStart.index - 1]?.term
  if (term !== stateMetadata.appliedTerm || (entries[0]?.index ?? logStart.index + 1) !== logStart.index + 1) {
    const what = `it does not go on from entry ${appliedIndex}, at which the checkpoint stands`
    throw files.damageError({ file: WAL_FOLDER, what, missing: LAST_WRITES_LOST })
  }
  // JSON omits an undefined vote.
  return { identity, hardState: { ...hardState, vote: hardState.vote }, logStart, membership, entries }
}

function logStartAt({ marks: stateMetadata, membership }: CheckpointHeader): StoredRaftState['logStart'] {
  return {
    index: stateMetadata.appliedIndex,
    term: stateMetadata.appliedTerm,
    stampMs: stateMetadata.stampMs,
    membership,
  }
}

/** Loads the most recent events, which watchers usually request when they reconnect after a restart. */
async function readRecentEvents(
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
