/**
 * Builds the disk write of one iteration of the replica loop: the Raft core's batch, log metadata, log trimming and a checkpoint if one is
 * due. The log is never trimmed beyond the last checkpoint. In the metadata, `roster` is the stored name of the table that binds each
 * member id to one data directory (`membership/binding-table.ts`).
 */
import type { Raft } from '../../raft/raft.ts'
import type { Ready } from '../../raft/ready.ts'
import type { Entry, Index } from '../../raft/types.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { LogMetadataChanges, LogWrite } from '../disk.ts'
import type { ReplicaMembers } from '../membership/members.ts'
import type { Checkpoints, PendingCheckpoint } from '../saving/checkpoints.ts'
import type { Flusher } from '../saving/flusher.ts'
import type { StoreIndexSteps } from '../saving/index-steps.ts'
import type { LogRetention } from '../saving/log-retention.ts'

export interface DiskWrite extends LogWrite {
  readonly entries: readonly Entry[]
  /** Whether the write must be synced before `markWritten()`. */
  readonly sync: boolean
  /** To be saved once this write is on disk, and after the checkpoint before it. */
  readonly checkpoint: PendingCheckpoint | undefined
}

export interface DiskWriteBuilderParts {
  readonly raft: Pick<Raft, 'retainAfterIndex' | 'replicatedIndex' | 'compact'>
  readonly store: StateMachine
  readonly members: ReplicaMembers
  readonly retention: LogRetention
  readonly indexSteps: StoreIndexSteps
  readonly flusher: Flusher
  readonly checkpoints: Checkpoints
  /** Returns whether free disk space is low. */
  readonly isDiskSpaceLow: (() => boolean) | undefined
}

const NO_ENTRIES: readonly Entry[] = []

export class DiskWriteBuilder {
  readonly #parts: DiskWriteBuilderParts
  /** The index up to which the log on the disk is trimmed. */
  #startIndex: Index

  constructor(parts: DiskWriteBuilderParts, startIndex: Index) {
    this.#parts = parts
    this.#startIndex = startIndex
  }

  /**
   * Call this after the batch is applied.
   *
   * @param generation The number under which the batch's snapshot is saved on disk, if it has one.
   * @returns undefined if there is no batch, and nothing else to do.
   */
  build(ready: Ready | undefined, generation?: number): DiskWrite | undefined {
    const { store, members, flusher, checkpoints } = this.#parts
    const metadata: LogMetadataChanges = {}
    if (ready?.snapshot !== undefined && generation !== undefined) {
      metadata.logStart = ready.snapshot
      metadata.generation = generation
      this.#startIndex = ready.snapshot.index
      checkpoints.onSnapshotInstalled(ready.snapshot.index)
    }
    if (ready?.hardState !== undefined) metadata.hardState = ready.hardState
    checkpoints.countApplied(ready?.committed ?? NO_ENTRIES)
    store.sweep()
    flusher.begin()
    const bindings = members.bindings.takeUnsaved()
    if (bindings !== undefined) metadata.roster = bindings
    this.#trim(metadata)
    const checkpoint = checkpoints.captureIfDue(store, members.membership)
    const isNeeded = flusher.isInProgress || checkpoint !== undefined || 'logStart' in metadata || 'roster' in metadata
    if (ready === undefined && !isNeeded && !store.isSweeping) return undefined
    const entries = ready?.entries ?? NO_ENTRIES
    const sync = isNeeded || ready?.mustSync === true
    const steps = sync ? this.#parts.indexSteps.take() : undefined
    if (steps !== undefined) metadata.steps = steps
    return { metadata, entries, discardsEarlierEntries: 'generation' in metadata, sync, checkpoint }
  }

  #trim(metadata: LogMetadataChanges): void {
    const { raft, store, members, retention, checkpoints, isDiskSpaceLow } = this.#parts
    const due = retention.takeTrimPosition(raft.retainAfterIndex, checkpoints.savedIndex, isDiskSpaceLow?.())
    // After a full checkpoint that repaired damage, the log is trimmed as far as possible, since it may be damaged too.
    const { fullCheckpoint } = checkpoints
    const start = (fullCheckpoint?.index ?? 0) > (due?.index ?? 0) ? fullCheckpoint : due
    if (start !== undefined && start.index > this.#startIndex) {
      retention.dropTo(start.index)
      metadata.logStart = { ...start, membership: members.membership }
      this.#startIndex = start.index
    }
    // Entries are in memory only to be applied or sent. On the disk they stay longer, for a start or a repair.
    raft.compact(Math.max(this.#startIndex, Math.min(raft.replicatedIndex, store.appliedIndex)))
  }
}
