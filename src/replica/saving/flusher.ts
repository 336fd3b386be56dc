/**
 * Tracks the callers of `requestFlush`, which wait for the log to be synced.
 *
 * An iteration without entries or a vote is not normally synced. Without a flush, the commit index and the binding table would wait for one
 * that is.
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
  written(): void {
    const flushed = this.#inProgress
    this.#inProgress = []
    for (const done of flushed) done()
  }
}
