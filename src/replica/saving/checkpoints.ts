/**
 * When the state is saved, and who waits for it.
 *
 * Owns: the count of what no checkpoint holds, and up to where the log may go. Leaves to others: what a cut is (store/saving/state-capture.ts), writing it
 * (`driver.ts`).
 */
import type { Entry, Index, Membership } from '../../raft/types.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { Checkpoint } from '../disk.ts'

export interface CheckpointBounds {
  /** Applied entries after which a checkpoint is due. Too low: a key that changes often is written often. Too high: a longer replay. */
  readonly entries: number
  /** The same in bytes: of their commands, or of the nodes that they changed. */
  readonly bytes: number
}

/** With so many times those bounds the next cut is taken while the last is still being written. Turns then wait for that one. */
const OVERDUE = 4

/**
 * What the disk has room for. `keysOnly`: the checkpoint discards all past events. `none`: it is deferred, and the log keeps the changes.
 * The caller has to bound those by refusing writes.
 */
export type CheckpointRoom = 'enough' | 'keysOnly' | 'none'

const NO_HISTORY: Checkpoint['retentionBounds'] = { eventsMax: 0, bytesMax: 0 }

export interface PendingCheckpoint extends Checkpoint {
  /** @param isSaved what `Disk.checkpoint` has answered. */
  ended(isSaved: boolean): void
}

export class Checkpoints {
  readonly #bounds: CheckpointBounds
  readonly #room: () => CheckpointRoom
  #entries = 0
  #bytes = 0
  #underWay = 0
  #waiting: (() => void)[] = []
  #needsWhole = false
  /** A checkpoint was wanted while the disk had no room for it. */
  #isDeferred = false
  #savedIndex: Index
  #wholeIndex: Index = 0

  /**
   * @param logStartIndex The checkpoint that a start has read may never have been synced, so only the next one lets more of the log go.
   * @param room Called just before each cut.
   */
  constructor(bounds: CheckpointBounds, logStartIndex: Index, room = (): CheckpointRoom => 'enough') {
    this.#room = room
    this.#bounds = bounds
    this.#savedIndex = logStartIndex
  }

  /** Up to here the disk has the state, and needs no log. */
  get savedIndex(): Index {
    return this.#savedIndex
  }

  /** Of the last checkpoint that was written anew after damage; 0 if there was none. */
  get wholeIndex(): Index {
    return this.#wholeIndex
  }

  /** Calls `done` when a checkpoint holds everything that is applied by now, or is deferred. A member has to stop on a full disk too. */
  request(done: () => void, isWhole: boolean): void {
    this.#waiting.push(done)
    this.#needsWhole ||= isWhole
  }

  count(applied: readonly Entry[]): void {
    this.#entries += applied.length
    for (const entry of applied) this.#bytes += entry.data.length
  }

  /** A snapshot has taken the place of the state. It is saved already. */
  replaced(index: Index): void {
    this.#savedIndex = index
    this.#entries = 0
    this.#bytes = 0
  }

  /** Once a turn: cuts the state if that is due. */
  take(store: StateMachine, membership: Membership): PendingCheckpoint | undefined {
    const load = this.#load(store.unsavedBytes)
    const isWanted = load >= 1 || this.#needsWhole || this.#isDeferred || this.#waiting.length > 0
    if (!isWanted || (!this.isOverdue(store) && (this.#underWay > 0 || store.sweeping))) return undefined
    const waiting = this.#waiting
    this.#waiting = []
    // A whole checkpoint goes into a new generation, which checks for room as it is written.
    const room = load === 0 || this.#needsWhole ? 'enough' : this.#room()
    this.#isDeferred = room === 'none'
    if (this.#isDeferred || (load === 0 && !this.#needsWhole)) {
      for (const done of waiting) done()
      return undefined
    }
    if (room === 'keysOnly') store.history.clear(store.storeIndex)
    const cut = store.captureCheckpoint(this.#needsWhole)
    const keptBounds = room === 'keysOnly' ? NO_HISTORY : cut.retentionBounds
    this.#needsWhole = false
    this.#entries = 0
    this.#bytes = 0
    this.#underWay += 1
    return { ...cut, retentionBounds: keptBounds, membership, ended: (isSaved) => this.#ended(cut, isSaved, waiting) }
  }

  /**
   * Whether nothing more may be applied before the next turn. Removed nodes do not count: they take no more memory than they did in the tree.
   * Otherwise one short delete would hold up every member until its last checkpoint is written.
   */
  isOverdue(store: StateMachine): boolean {
    return this.#load(store.unsavedBytes - store.tree.removedBytes) >= OVERDUE
  }

  #load(nodeBytes: number): number {
    const { entries, bytes } = this.#bounds
    return Math.max(this.#entries / entries, Math.max(this.#bytes, nodeBytes) / bytes)
  }

  #ended(
    { marks, isFull: isWhole, saved }: Omit<Checkpoint, 'membership'>,
    isSaved: boolean,
    waiting: (() => void)[],
  ): void {
    this.#underWay -= 1
    saved()
    if (!isSaved) {
      this.#needsWhole = true
      this.#waiting.push(...waiting)
      return
    }
    this.#savedIndex = Math.max(this.#savedIndex, marks.appliedIndex)
    if (isWhole) this.#wholeIndex = marks.appliedIndex
    for (const done of waiting) done()
  }
}
