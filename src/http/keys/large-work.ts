/**
 * Writes of large values, a few at a time, so that small requests pass between them.
 *
 * Owns: which of them are carried out now, in the order in which they came, and how long the others wait. Leaves to others: receiving
 * their bodies (body), and what they ask for (routes). A large value costs every member milliseconds of its only thread, and a place
 * on its disk behind which all others wait: many at once would be a stall.
 */

import type { ServerResponse } from 'node:http'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { HttpLimits } from '../limits.ts'
import { SMALL_BYTES_MAX } from '../request/body.ts'
import { guarded } from '../response/internal-errors.ts'

export type LargeWorkLimits = Pick<HttpLimits, 'largeBytesMax' | 'largeWaitMsMax'>

/** Bytes of forms after which a pass of the loop begins no further one. Writes that begin together share a sync. */
const PASS_BYTES_MAX = 256 * 1024

interface Waiting {
  readonly response: ServerResponse
  readonly bytes: number
  readonly begin: () => void
  readonly timer: NodeJS.Timeout
}

export class LargeWork {
  readonly #limits: LargeWorkLimits
  readonly #budget: SharedLimit
  /** In order of arrival. */
  readonly #waiting = new Set<Waiting>()
  /** Bytes of the bodies whose requests are carried out, by their responses. */
  readonly #underWay = new Map<ServerResponse, number>()
  #bytes = 0
  #scheduled = false

  /** @param budget Counts the bodies that wait, beside those that are being received. */
  constructor(limits: LargeWorkLimits, budget: SharedLimit) {
    this.#limits = limits
    this.#budget = budget
  }

  /**
   * Calls `begin` when a request with a body of so many bytes may be carried out, which lasts until its answer is given: at once for
   * small ones. Or `refuse`, when a limit is reached. Neither when the client has gone away.
   */
  add(
    response: ServerResponse,
    bytes: number,
    begin: () => void,
    refuse: (limit: 'bodiesBytesMax' | 'largeWaitMsMax') => void,
  ): void {
    if (bytes <= SMALL_BYTES_MAX) {
      begin()
      return
    }
    if (!this.#budget.take(response.req.socket, bytes)) {
      refuse('bodiesBytesMax')
      return
    }
    const giveUp = guarded(response, () => {
      this.#remove(waiting)
      refuse('largeWaitMsMax')
    })
    const timer = setTimeout(giveUp, this.#limits.largeWaitMsMax)
    const waiting: Waiting = { response, bytes, begin: guarded(response, begin), timer }
    this.#waiting.add(waiting)
    response.on('close', () => this.#remove(waiting))
    this.#schedule()
  }

  /** Its answer is known: others need not wait until the client has read it. Called by itself when the answer is complete. */
  decided(response: ServerResponse): void {
    const bytes = this.#underWay.get(response)
    if (bytes === undefined) return
    this.#underWay.delete(response)
    this.#bytes -= bytes
    this.#schedule()
  }

  #remove(waiting: Waiting): void {
    if (!this.#waiting.delete(waiting)) return
    clearTimeout(waiting.timer)
    this.#budget.give(waiting.response.req.socket, waiting.bytes)
  }

  /** In a pass of the loop of its own: reading a large form takes a while. */
  #schedule(): void {
    if (this.#scheduled || this.#waiting.size === 0) return
    this.#scheduled = true
    setImmediate(() => {
      this.#scheduled = false
      this.#next()
    })
  }

  #next(): void {
    let begunBytes = 0
    for (const waiting of this.#waiting) {
      if (!this.#hasRoom(waiting.bytes)) return
      if (begunBytes >= PASS_BYTES_MAX) break
      begunBytes += waiting.bytes
      this.#begin(waiting)
    }
    this.#schedule()
  }

  #begin(waiting: Waiting): void {
    const { response, bytes } = waiting
    this.#remove(waiting)
    this.#bytes += bytes
    this.#underWay.set(response, bytes)
    response.on('prefinish', () => this.decided(response))
    response.on('close', () => this.decided(response))
    waiting.begin()
  }

  /** One that is larger than the limit is carried out alone. */
  #hasRoom(bytes: number): boolean {
    return this.#bytes === 0 || this.#bytes + bytes <= this.#limits.largeBytesMax
  }
}
