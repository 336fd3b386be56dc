/**
 * Keeps each pass of the event loop short while many clients ask at once.
 *
 * Owns: how many answers a pass sends, and the line of those that wait. Node.js accepts one connection in a pass, and hears of the disk
 * and of other members once in a pass. If a pass sent every answer that is ready, the last of 256 new clients would wait for a second.
 *
 * Sending is most of what a request costs. Requests themselves do not wait here.
 */

/** Waiting answers that one pass sends. Too low: more system calls for each. Too high: commits and new clients wait. */
const ANSWERS_MAX = 64
/** The same in a pass that accepted a connection, since more may wait behind it. */
const ACCEPTING_ANSWERS_MAX = 2

export interface Paced {
  /** Its turn has come. */
  proceed(): void
}

export class Pacer {
  /** In order of arrival. A connection has one request at a time, so `connectionsMax` bounds what is to be sent. */
  readonly #waiting: Paced[] = []
  #isScheduled = false
  #hasAccepted = false

  /** A connection was accepted in this pass. */
  accepted(): void {
    this.#hasAccepted = true
  }

  /** Has `paced` proceed at the end of this pass, or of a later one. The first of a pass proceeds at once, so a lone client never waits. */
  add(paced: Paced): void {
    const isFirst = !this.#isScheduled
    if (!isFirst) this.#waiting.push(paced)
    this.#schedule()
    if (isFirst) paced.proceed()
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    setImmediate(this.#serve)
  }

  readonly #serve = (): void => {
    const slice = this.#waiting.splice(0, this.#hasAccepted ? ACCEPTING_ANSWERS_MAX : ANSWERS_MAX)
    this.#isScheduled = false
    this.#hasAccepted = false
    if (this.#waiting.length > 0) this.#schedule()
    for (const paced of slice) paced.proceed()
  }
}
