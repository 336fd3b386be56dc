/**
 * Tracks the blocking queries that are waiting on one server: their limit, their timeouts and their release at shutdown.
 */

import type { ServerResponse } from 'node:http'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { MemberPort } from '../ports.ts'
import { HttpError } from '../routing/errors.ts'

interface WaitOptions {
  readonly response: ServerResponse
  readonly timeoutMs: number
  /**
   * Calls `check` whenever the result may have changed.
   * @returns A function that unsubscribes.
   */
  listen(check: () => void): () => void
  shouldReturn(): boolean
}

export class BlockedQueries {
  readonly #limit: SharedLimit
  readonly #checks = new Set<() => void>()
  #isEnded = false
  #confirming: Promise<boolean> | undefined

  constructor(limit: SharedLimit) {
    this.#limit = limit
  }

  get count(): number {
    return this.#checks.size
  }

  /** Releases all queries so that they return normally. After an error Prometheus would back off for 15 seconds. */
  end(): void {
    this.#isEnded = true
    this.checkAll()
  }

  /** Checks whether the member is still up to date. One change may wake more queries than may be in flight, so they share one check. */
  confirmUpToDate(member: Pick<MemberPort, 'checkLeader'>): Promise<boolean> {
    this.#confirming ??= new Promise((done) => {
      setImmediate(() => {
        this.#confirming = undefined
        member.checkLeader(done)
      })
    })
    return this.#confirming
  }

  /** Releases every query that should now return. */
  checkAll(): void {
    for (const check of this.#checks) check()
  }

  /**
   * Waits until `shouldReturn` is true, the timeout expires, the client disconnects or the server shuts down.
   *
   * @throws HttpError
   */
  wait({ response, timeoutMs, listen, shouldReturn }: WaitOptions): Promise<void> {
    if (this.#isEnded || response.destroyed) return Promise.resolve()
    if (!this.#limit.tryAcquire(response.req.socket)) {
      throw new HttpError(429, 'too many queries wait at this member: ask another one, or raise --max-watchers')
    }
    const { promise, resolve } = Promise.withResolvers<void>()
    const check = (): void => {
      if (this.#isEnded || shouldReturn()) finish()
    }
    const finish = (): void => {
      clearTimeout(timer)
      response.off('close', finish)
      stopListening()
      this.#checks.delete(check)
      this.#limit.release(response.req.socket)
      resolve()
    }
    const timer = setTimeout(finish, timeoutMs)
    response.on('close', finish)
    const stopListening = listen(check)
    this.#checks.add(check)
    return promise
  }
}
