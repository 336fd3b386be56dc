/**
 * Limits how many responses are sent in one event loop iteration, to keep iterations short under load.
 *
 * In each iteration, Node.js accepts only one connection and polls the disk and the peers only once. If an iteration sent every ready
 * response, the last of 256 new clients would wait for a second.
 *
 * Only responses are queued, not requests, because sending is most of a request's cost.
 */

/** The most queued responses sent per iteration. Too low: more system calls per response. Too high: commits and new clients wait. */
const RESPONSES_MAX = 64
/** The limit for an iteration that accepted a connection, since more connections may be waiting. */
const RESPONSES_AFTER_ACCEPT_MAX = 2

export interface PacedResponse {
  /** Sends the response. Called by the pacer. */
  flush(): void
}

export class Pacer {
  /** In order of arrival. A connection has one request at a time, so `connectionsMax` bounds the queue. */
  readonly #waiting: PacedResponse[] = []
  #isScheduled = false
  #hasAccepted = false

  /** Records that a connection was accepted in this iteration. */
  onAccept(): void {
    this.#hasAccepted = true
  }

  /**
   * Queues `response` for the end of this iteration or a later one. The first in each iteration is sent immediately, so a lone client never
   * waits.
   */
  add(response: PacedResponse): void {
    const isFirst = !this.#isScheduled
    if (!isFirst) this.#waiting.push(response)
    this.#schedule()
    if (isFirst) response.flush()
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    setImmediate(this.#serve)
  }

  readonly #serve = (): void => {
    const batch = this.#waiting.splice(0, this.#hasAccepted ? RESPONSES_AFTER_ACCEPT_MAX : RESPONSES_MAX)
    this.#isScheduled = false
    this.#hasAccepted = false
    if (this.#waiting.length > 0) this.#schedule()
    for (const response of batch) response.flush()
  }
}
