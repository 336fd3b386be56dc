/**
 * Decides when a checkpoint is due, and tracks the callers that wait for one and how far the log may be trimmed.
 *
 * `store/saving/state-capture.ts` defines the data of a checkpoint, and `driver.ts` writes them.
 */
import type { Entry, Index, Membership } from '../../raft/types.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { Checkpoint } from '../disk.ts'
import type { LogPosition } from './log-retention.ts'

export interface CheckpointBounds {
  /** Applied entries after which a checkpoint is due. Too low: a key that changes often is written often. Too high: a longer replay. */
  readonly entries: number
  /** Bytes after which a checkpoint is due, counting either the applied commands or the nodes that they changed. */
  readonly bytes: number
}

/**
 * At this multiple of the bounds, the next checkpoint is captured while the last is still being written. The replica then waits for that
 * write.
 */
const OVERDUE_FACTOR = 4

/**
 * Which checkpoint fits on the disk. With `rewrite`, only a full one does, which leaves the deleted keys behind. With `keysOnly`, that one
 * also has to discard all past events. With `none` it is deferred, and the log keeps the changes, which the caller has to bound by
 * rejecting writes.
 */
export type CheckpointCapacity = 'enough' | 'rewrite' | 'keysOnly' | 'none'

/** Why the data are rewritten. After `damage`, memory may hold the only intact copy. After a `purge`, the files are intact. */
export type RepairReason = 'damage' | 'purge'

const NO_HISTORY: Checkpoint['retentionBounds'] = { eventsMax: 0, bytesMax: 0 }

export interface PendingCheckpoint extends Checkpoint {
  /** @param isSaved The result of `Disk.checkpoint`. */
  onFinished(isSaved: boolean): void
}

export class Checkpoints {
  readonly #bounds: CheckpointBounds
  readonly #capacity: (repair?: RepairReason) => CheckpointCapacity
  #entries = 0
  #bytes = 0
  #inProgress = 0
  #waiting: (() => void)[] = []
  /** Unlike the others, these callers keep waiting while the checkpoint is deferred. */
  #waitingForRepair: (() => void)[] = []
  #dueRepair: RepairReason | undefined
  /** A checkpoint was due while the disk had no space for it. */
  #isDeferred = false
  #savedIndex: Index
  #fullCheckpoint: LogPosition | undefined

  /**
   * @param logStartIndex The checkpoint read at startup may never have been synced, so the log is trimmed further only after the next one.
   * @param capacity Called just before each checkpoint is captured.
   */
  constructor(
    bounds: CheckpointBounds,
    logStartIndex: Index,
    capacity: (repair?: RepairReason) => CheckpointCapacity = () => 'enough',
  ) {
    this.#capacity = capacity
    this.#bounds = bounds
    this.#savedIndex = logStartIndex
  }

  /** The last entry that a saved checkpoint covers. The log up to it is not needed for recovery. */
  get savedIndex(): Index {
    return this.#savedIndex
  }

  /** The last entry of the last full checkpoint that was written after damage. */
  get fullCheckpoint(): LogPosition | undefined {
    return this.#fullCheckpoint
  }

  /**
   * Calls `done` when a checkpoint holds everything applied so far. Except for a repair, it is also called when the checkpoint is deferred,
   * since a member must be able to stop on a full disk.
   */
  request(done: () => void, repair?: RepairReason): void {
    if (repair !== undefined) this.#waitingForRepair.push(done)
    else this.#waiting.push(done)
    if (this.#dueRepair !== 'damage') this.#dueRepair = repair ?? this.#dueRepair
  }

  countApplied(applied: readonly Entry[]): void {
    this.#entries += applied.length
    for (const entry of applied) this.#bytes += entry.data.length
  }

  /** Resets the counts after a snapshot, which is already saved, has replaced the state. */
  onSnapshotInstalled(index: Index): void {
    this.#savedIndex = index
    this.#entries = 0
    this.#bytes = 0
  }

  /** Called once per iteration. Captures a checkpoint if one is due. */
  captureIfDue(store: StateMachine, membership: Membership): PendingCheckpoint | undefined {
    const dueRatio = this.#dueRatio(store.unsavedBytes)
    const isRepair = this.#dueRepair !== undefined
    const isWanted = dueRatio >= 1 || isRepair || this.#isDeferred || this.#waiting.length > 0
    if (!isWanted || (!this.isOverdue(store) && (this.#inProgress > 0 || store.isSweeping))) return undefined
    const waiting = this.#waiting
    this.#waiting = []
    const hasWork = dueRatio > 0 || isRepair
    const capacity = hasWork ? this.#capacity(this.#dueRepair) : 'enough'
    this.#isDeferred = capacity === 'none'
    if (this.#isDeferred || !hasWork) {
      for (const done of waiting) done()
      return undefined
    }
    if (capacity === 'keysOnly') store.history.clearUpTo(store.storeIndex)
    const waitingForRepair = this.#waitingForRepair.splice(0)
    const freesSpace = capacity !== 'enough'
    const data = store.captureCheckpoint(isRepair || freesSpace)
    const keptBounds = capacity === 'keysOnly' ? NO_HISTORY : data.retentionBounds
    this.#dueRepair = undefined
    this.#entries = 0
    this.#bytes = 0
    this.#inProgress += 1
    return {
      ...data,
      retentionBounds: keptBounds,
      membership,
      freesSpace,
      onFinished: (isSaved) => this.#onFinished(data, isRepair, isSaved, { waiting, waitingForRepair }),
    }
  }

  /**
   * Whether applying must pause until the next iteration. Removed nodes do not count, since they take no more memory than they did in the
   * tree. Otherwise one small delete command could stall every member until its last checkpoint is written.
   */
  isOverdue(store: StateMachine): boolean {
    return this.#dueRatio(store.unsavedBytes - store.tree.removedBytes) >= OVERDUE_FACTOR
  }

  #dueRatio(nodeBytes: number): number {
    const { entries, bytes } = this.#bounds
    return Math.max(this.#entries / entries, Math.max(this.#bytes, nodeBytes) / bytes)
  }

  #onFinished(
    { stateMeta, markSaved }: Omit<Checkpoint, 'membership'>,
    isRepair: boolean,
    isSaved: boolean,
    { waiting, waitingForRepair }: Record<'waiting' | 'waitingForRepair', (() => void)[]>,
  ): void {
    this.#inProgress -= 1
    markSaved()
    if (!isSaved) {
      this.#dueRepair = 'damage'
      this.#waiting.push(...waiting)
      this.#waitingForRepair.push(...waitingForRepair)
      return
    }
    const { appliedIndex: index, appliedTerm: term, stampMs } = stateMeta
    this.#savedIndex = Math.max(this.#savedIndex, index)
    // Only a repair drops the log. A follower that is short of space can catch up from the log, but not from a snapshot.
    if (isRepair) this.#fullCheckpoint = { index, term, stampMs }
    for (const done of [...waiting, ...waitingForRepair]) done()
  }
}
