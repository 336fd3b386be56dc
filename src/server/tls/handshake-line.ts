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

/** Between two passes with handshakes, while renewals are late. Handshakes cannot stop, since a hung disk makes renewals late too. */
const GIVE_WAY_MS = 25

/** The rest of a member's work for clients. */
export interface ClientLoad {
  readonly areRenewalsLate: boolean
  /** The first in the line has waited for so long. */
  handshakeWaits(ms: number): void
}

export class HandshakeLine {
  readonly #load: ClientLoad | undefined
  /** Oldest first. `handshakesMax` bounds it. */
  readonly #waiting: { readonly begin: () => void; readonly sinceMs: number }[] = []
  #isScheduled = false
  #hasAccepted = false
  #acceptingPasses = 0

  constructor(load?: ClientLoad) {
    this.#load = load
  }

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
    if (this.#acceptingPasses === 0 && this.#load?.areRenewalsLate === true) setTimeout(this.#serve, GIVE_WAY_MS)
    else setImmediate(this.#serve)
  }

  readonly #serve = (): void => {
    this.#isScheduled = false
    this.#acceptingPasses = this.#hasAccepted ? (this.#acceptingPasses + 1) % (ACCEPTING_PASSES_MAX + 1) : 0
    this.#hasAccepted = false
    const waitedMs = performance.now() - (this.#waiting[0]?.sinceMs ?? performance.now())
    this.#load?.handshakeWaits(waitedMs)
    for (let count = 0; this.#acceptingPasses === 0 && count < BEGUN_PER_PASS_MAX; count += 1) {
      const next = waitedMs > LONG_MS ? this.#waiting.pop() : this.#waiting.shift()
      next?.begin()
    }
    this.#schedule()
  }
}
