/**
 * Connections that wait for their TLS handshake, and which of them begins in a pass of the loop.
 *
 * Each takes milliseconds, and when a member fails, thousands of its clients come at once. Clients give up after a few seconds. A member that
 * served them in order would soon work only for those who have left, while they all try again. So it first takes connections out of the
 * kernel's queue, where it cannot see who has left, and in a long line it serves the newest.
 */

/** More would keep this member from everything else, until others think it gone. */
const BEGUN_PER_PASS_MAX = 2
/** Node.js accepts one connection in a pass. So passes that accept one begin no handshake, but no more than so many in a row. */
const ACCEPTING_PASSES_MAX = 4
/** The line is long when its first has waited for so long. Milliseconds. */
const LONG_MS = 500

export class HandshakeLine {
  /** Oldest first. `handshakesMax` bounds it. */
  readonly #waiting: { readonly begin: () => void; readonly sinceMs: number }[] = []
  #isScheduled = false
  #hasAccepted = false
  #acceptingPasses = 0

  /** A connection was accepted in this pass. */
  accepted(): void {
    this.#hasAccepted = true
  }

  /** @returns what takes it out of the line, if it is still there. */
  add(begin: () => void): () => void {
    const place = { begin, sinceMs: performance.now() }
    this.#waiting.push(place)
    this.#schedule()
    return () => {
      const at = this.#waiting.indexOf(place)
      if (at >= 0) this.#waiting.splice(at, 1)
    }
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0) return
    this.#isScheduled = true
    setImmediate(this.#serve)
  }

  readonly #serve = (): void => {
    this.#isScheduled = false
    this.#acceptingPasses = this.#hasAccepted ? (this.#acceptingPasses + 1) % (ACCEPTING_PASSES_MAX + 1) : 0
    this.#hasAccepted = false
    for (let count = 0; this.#acceptingPasses === 0 && count < BEGUN_PER_PASS_MAX; count += 1) {
      const isLong = performance.now() - (this.#waiting[0]?.sinceMs ?? 0) > LONG_MS
      const next = isLong ? this.#waiting.pop() : this.#waiting.shift()
      next?.begin()
    }
    this.#schedule()
  }
}
