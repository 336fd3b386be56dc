/**
 * The blocking queries of one server.
 *
 * Owns: who is woken by which change, their number, their end. They are filed by service, so a change costs only those who wait for it.
 */

import type { ServerResponse } from 'node:http'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { MemberPort } from '../ports.ts'
import { HttpError } from '../routing/errors.ts'
import type { CatalogPort } from './ports.ts'

export class Waiters {
  readonly #places: SharedLimit
  /** Under undefined: those who wait for any service. */
  readonly #byName = new Map<string | undefined, Set<() => void>>()
  #count = 0
  #stopListening: (() => void) | undefined
  #isEnded = false
  #confirming: Promise<boolean> | undefined

  constructor(places: SharedLimit) {
    this.#places = places
  }

  get count(): number {
    return this.#count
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
    this.#wake(undefined)
  }

  /**
   * Waits until `isDue` says so, the time is over, the client goes away or the server ends.
   *
   * @param isDue Asked whenever the service, or with undefined any service, may have changed.
   * @throws HttpError
   */
  wait(
    catalog: CatalogPort,
    name: string | undefined,
    { response, ms, isDue }: { readonly response: ServerResponse; readonly ms: number; readonly isDue: () => boolean },
  ): Promise<void> {
    if (this.#isEnded || response.destroyed) return Promise.resolve()
    if (!this.#places.take(response.req.socket)) {
      throw new HttpError(429, 'too many queries wait at this member: ask another one, or raise --max-watchers')
    }
    const { promise, resolve } = Promise.withResolvers<void>()
    const waiting = this.#byName.get(name) ?? new Set()
    const look = (): void => {
      if (this.#isEnded || isDue()) finish()
    }
    const finish = (): void => {
      clearTimeout(timer)
      response.off('close', finish)
      waiting.delete(look)
      if (waiting.size === 0) this.#byName.delete(name)
      this.#places.give(response.req.socket)
      this.#count -= 1
      if (this.#count === 0) this.#stopListening?.()
      resolve()
    }
    const timer = setTimeout(finish, ms)
    response.on('close', finish)
    this.#byName.set(name, waiting.add(look))
    if (this.#count === 0) this.#stopListening = catalog.listen((names) => this.#wake(names))
    this.#count += 1
    return promise
  }

  #wake(names: ReadonlySet<string> | undefined): void {
    for (const name of names === undefined ? this.#byName.keys() : [undefined, ...names]) {
      for (const look of this.#byName.get(name) ?? []) look()
    }
  }
}
