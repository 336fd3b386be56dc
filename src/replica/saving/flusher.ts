/**
 * Tracks the callers of `requestFlush`, which wait for the log to be synced.
 *
 * An iteration of the replica loop is normally synced only if it has entries or a vote. Without a flush, the commit index and the binding
 * table (`membership/binding-table.ts`) would reach the disk only with the next such iteration.
 */

export class Flusher {
  #waiting: (() => void)[] = []
  /** The callbacks that wait for the open iteration. */
  #inProgress: (() => void)[] = []

  /** Calls `done` when the next iteration is on disk. */
  request(done: () => void): void {
    this.#waiting.push(done)
  }

  /** Whether a caller waits for the open iteration to be synced. */
  get isInProgress(): boolean {
    return this.#inProgress.length > 0
  }

  /** Called when an iteration begins. */
  begin(): void {
    if (this.#waiting.length === 0) return
    this.#inProgress = this.#waiting
    this.#waiting = []
  }

  /** Called when the open iteration is on disk. */
  markWritten(): void {
    const flushed = this.#inProgress
    this.#inProgress = []
    for (const done of flushed) done()
  }
}
