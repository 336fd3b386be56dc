/**
 * Checks that writes and quorum reads are linearizable: a request sent after another request completed comes later in the log.
 *
 * The log defines the order, and `keys.ts` checks that values follow it, so only the real-time order is left to check. For each request,
 * the simulator records the highest log index that earlier responses have shown (`floorIndex`).
 */
import type { Checker, QuorumRead, Write } from '../checker.ts'
import { wrong } from '../failure.ts'

export class LinearizableChecker implements Checker {
  readonly name = 'linearizable'
  #floorIndex = 0

  /** Every write and read answered so far is at or before this place of the log. */
  get floorIndex(): number {
    return this.#floorIndex
  }

  answered(write: Write): void {
    if (typeof write.answer === 'string' || write.appliedIndex === undefined) return
    if (write.appliedIndex <= write.floorIndex) {
      throw wrong(
        `${write.origin}#${write.seq} stands at ${write.appliedIndex}, before ${write.floorIndex}, which was answered when it was asked`,
      )
    }
    this.#floorIndex = Math.max(this.#floorIndex, write.appliedIndex)
  }

  read({ member, store, path, floorIndex }: QuorumRead): void {
    if (store.appliedIndex < floorIndex) {
      throw wrong(
        `a quorum read of ${path} at ${member.name} sees ${store.appliedIndex}; ${floorIndex} was answered before it was asked`,
      )
    }
    this.#floorIndex = Math.max(this.#floorIndex, store.appliedIndex)
  }
}
