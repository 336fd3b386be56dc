/**
 * Whether the store answers.
 *
 * Owns: what the client's hooks say of it, and saying so when it changes.
 */

import { ApiError } from '../client/errors.ts'
import type { ClientHooks } from '../client/options.ts'
import { staleError } from '../client/transport/failures.ts'
import type { AgentLog } from './log.ts'
import { Outage } from './outage.ts'
import type { StateCache } from './state-cache.ts'

export class StoreHealth {
  readonly #outage: Outage
  readonly #denied: string
  readonly #cache: StateCache | undefined
  #reachable: boolean | undefined
  #sinceMs = Date.now()
  #error: string | undefined
  /** For the client. */
  readonly hooks: ClientHooks = {
    request: ({ status, target, endpoint, stale }) => {
      // The list of members needs no login, and says nothing of keys.
      if (status === 0 || status >= 500 || status === 401 || target.startsWith('/v2/members')) return
      this.#cache?.answeredBy(endpoint)
      if (stale === true) this.#turn(staleError(endpoint))
      else this.#turn(undefined)
    },
    retry: ({ error }) => this.#turn(error),
  }

  constructor(log: AgentLog, cache?: StateCache, next = 'everything stays as it is') {
    this.#cache = cache
    this.#outage = new Outage(log, `the store does not answer: ${next}`, 'error')
    this.#denied = `the store denies access (check the token or password): ${next}`
  }

  /** Undefined: it was not asked yet. Times in milliseconds since 1970. */
  get state(): {
    readonly reachable: boolean | undefined
    readonly sinceMs: number
    readonly error: string | undefined
  } {
    return { reachable: this.#reachable, sinceMs: this.#sinceMs, error: this.#error }
  }

  #turn(error: Error | undefined): void {
    const reachable = error === undefined
    this.#error = error?.message
    if (error === undefined) this.#outage.end()
    else if (error instanceof ApiError && error.status === 401) this.#outage.failed(error.message, this.#denied)
    else this.#outage.failed(error.message)
    if (this.#reachable === reachable) return
    this.#reachable = reachable
    this.#sinceMs = Date.now()
  }
}
