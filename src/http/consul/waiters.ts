/**
 * The blocking queries of one server.
 *
 * Owns: their number, their time, their end. Leaves to others: which change concerns which query.
 */

import type { ServerResponse } from 'node:http'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { MemberPort } from '../ports.ts'
import { HttpError } from '../routing/errors.ts'

interface Wait {
  readonly response: ServerResponse
  readonly ms: number
  /** Has `look` called whenever the answer may have changed. @returns what ends that. */
  listen(look: () => void): () => void
  isDue(): boolean
}

export class Waiters {
  readonly #places: SharedLimit
  readonly #looks = new Set<() => void>()
  #isEnded = false
  #confirming: Promise<boolean> | undefined

  constructor(places: SharedLimit) {
    this.#places = places
  }

  get count(): number {
    return this.#looks.size
  }

  /** Lets all of them be answered now. After an error Prometheus would rest for 15 seconds. */
  end(): void {
    this.#isEnded = true
    this.lookAgain()
  }

  /** Whether the member is still current. One change may wake more queries than may be in flight, so they share the question. */
  confirm(member: Pick<MemberPort, 'healthy'>): Promise<boolean> {
    this.#confirming ??= new Promise((done) => {
      setImmediate(() => {
        this.#confirming = undefined
        member.healthy(done)
      })
    })
    return this.#confirming
  }

  /** Asks each whether it is due. */
  lookAgain(): void {
    for (const look of this.#looks) look()
  }

  /**
   * Waits until `isDue` says so, the time is over, the client goes away or the server ends.
   *
   * @throws HttpError
   */
  wait({ response, ms, listen, isDue }: Wait): Promise<void> {
    if (this.#isEnded || response.destroyed) return Promise.resolve()
    if (!this.#places.take(response.req.socket)) {
      throw new HttpError(429, 'too many queries wait at this member: ask another one, or raise --max-watchers')
    }
    const { promise, resolve } = Promise.withResolvers<void>()
    const look = (): void => {
      if (this.#isEnded || isDue()) finish()
    }
    const finish = (): void => {
      clearTimeout(timer)
      response.off('close', finish)
      stopListening()
      this.#looks.delete(look)
      this.#places.give(response.req.socket)
      resolve()
    }
    const timer = setTimeout(finish, ms)
    response.on('close', finish)
    const stopListening = listen(look)
    this.#looks.add(look)
    return promise
  }
}
