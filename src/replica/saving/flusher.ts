/**
 * Who waits for the log to be synced.
 *
 * Owns: the callers of `requestFlush`. A turn without entries or a vote is not synced by itself, so the commit index and the roster would
 * wait for one that is.
 */

export class Flusher {
  #waiting: (() => void)[] = []
  /** Who waits for the open turn. */
  #underWay: (() => void)[] = []

  /** Calls `done` when the next turn is on disk. */
  request(done: () => void): void {
    this.#waiting.push(done)
  }

  /** Whether somebody waits for the disk to have the open turn. */
  get isUnderWay(): boolean {
    return this.#underWay.length > 0
  }

  /** A turn begins. */
  begin(): void {
    if (this.#waiting.length === 0) return
    this.#underWay = this.#waiting
    this.#waiting = []
  }

  /** The open turn is on disk. */
  written(): void {
    const flushed = this.#underWay
    this.#underWay = []
    for (const done of flushed) done()
  }
}
