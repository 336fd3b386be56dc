/**
 * The queue of connections that wait for their TLS handshake. It limits how many handshakes start in one event loop iteration.
 *
 * Each handshake takes milliseconds, and when a member fails, thousands of its clients connect at once. Clients time out after a few
 * seconds, so a member that served them in order would soon work only for clients that have already left and are retrying. It therefore
 * first drains the kernel's accept queue, where disconnects are invisible, and serves the newest connection first when the queue is long.
 */

/** More would block the member for so long that the others would consider it down. */
const HANDSHAKES_PER_ITERATION_MAX = 2
/** Node.js accepts one connection per iteration. An iteration that accepts one starts no handshake, up to this many iterations in a row. */
const ACCEPTING_ITERATIONS_MAX = 4
/** The queue counts as long when its oldest entry has waited this long. */
const LONG_WAIT_MS = 500

/**
 * The pause between iterations with handshakes while renewals are late. Handshakes cannot stop entirely, since a hung disk makes renewals
 * late too.
 */
const YIELD_MS = 25

/** The interface to the member's overload detection. */
export interface OverloadSignals {
  /** Whether the oldest pending batch of TTL renewals has waited too long. */
  readonly areRenewalsLate: boolean
  /** Reports how long the oldest queued connection has waited. */
  recordHandshakeWait(ms: number): void
}

export class HandshakeQueue {
  readonly #overload: OverloadSignals | undefined
  /** Oldest first. `handshakesMax` bounds it. */
  readonly #waiting: { readonly begin: () => void; readonly sinceMs: number }[] = []
  #isScheduled = false
  #hasAccepted = false
  #acceptingIterations = 0

  constructor(overload?: OverloadSignals) {
    this.#overload = overload
  }

  /** Records that a connection was accepted in this iteration. */
  onAccepted(): void {
    this.#hasAccepted = true
  }

  /** @returns a function that removes the entry, if it is still queued. */
  add(begin: () => void): () => void {
    const entry = { begin, sinceMs: performance.now() }
    this.#waiting.push(entry)
    this.#schedule()
    return () => {
      const at = this.#waiting.indexOf(entry)
      if (at >= 0) this.#waiting.splice(at, 1)
    }
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0) return
    this.#isScheduled = true
    if (this.#acceptingIterations === 0 && this.#overload?.areRenewalsLate === true) setTimeout(this.#serve, YIELD_MS)
    else setImmediate(this.#serve)
  }

  readonly #serve = (): void => {
    this.#isScheduled = false
    this.#acceptingIterations = this.#hasAccepted ? (this.#acceptingIterations + 1) % (ACCEPTING_ITERATIONS_MAX + 1) : 0
    this.#hasAccepted = false
    const waitedMs = performance.now() - (this.#waiting[0]?.sinceMs ?? performance.now())
    this.#overload?.recordHandshakeWait(waitedMs)
    for (let count = 0; this.#acceptingIterations === 0 && count < HANDSHAKES_PER_ITERATION_MAX; count += 1) {
      const next = waitedMs > LONG_WAIT_MS ? this.#waiting.pop() : this.#waiting.shift()
      next?.begin()
    }
    this.#schedule()
  }
}
