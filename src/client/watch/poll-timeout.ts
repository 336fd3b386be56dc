/**
 * Adapts the timeout of long polls to the write rate, so that an idle watch stays within a busy server's history.
 *
 * After an empty poll, the next resumes at the index at which the empty one began. If more than etcd's 1,000 events happened meanwhile,
 * that index is gone, although nothing relevant changed (etcd issue 2047).
 */

/** The shortest timeout. It is also used until the write rate is known. */
const POLL_MS_MIN = 1_000
/** The target number of store events during one poll: half of etcd's history. */
const EVENTS_PER_POLL = 500

/** The poll timeout of one watch. */
export class PollTimeout {
  readonly #pollMsMax: number
  #pollMs: number
  #index = 0
  #atMs = 0

  /** @param pollMsMax The timeout on a quiet server. */
  constructor(pollMsMax: number) {
    this.#pollMsMax = pollMsMax
    this.#pollMs = Math.min(POLL_MS_MIN, pollMsMax)
  }

  /** How long the next poll may wait. Milliseconds. */
  get pollMs(): number {
    return this.#pollMs
  }

  /**
   * Updates the timeout after a poll has ended.
   * @param index The store index when the poll began.
   * @param atMs The time when it began.
   */
  recordPoll(index: number, atMs: number): void {
    const events = index - this.#index
    const ms = atMs - this.#atMs
    if (this.#atMs !== 0 && ms > 0) {
      const idealMs = events > 0 ? (EVENTS_PER_POLL * ms) / events : Number.POSITIVE_INFINITY
      const bounded = Math.min(this.#pollMsMax, Math.max(POLL_MS_MIN, idealMs))
      this.#pollMs = Math.min(bounded, this.#pollMs * 2)
    }
    this.#index = index
    this.#atMs = atMs
  }
}
