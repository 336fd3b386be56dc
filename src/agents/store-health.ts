/**
 * Whether the store answers.
 *
 * Owns: what the client's hooks say of it, and saying so when it changes.
 */

import type { ClientHooks } from '../client/options.ts'
import { staleError } from '../client/transport/failures.ts'
import type { AgentLog } from './log.ts'
import { Outage } from './outage.ts'

export class StoreHealth {
  readonly #outage: Outage
  #reachable: boolean | undefined
  #sinceMs = Date.now()
  #error: string | undefined
  /** For the client. */
  readonly hooks: ClientHooks = {
    request: ({ status, target, endpoint, stale }) => {
      // The list of members needs no login, and says nothing of keys.
      if (status === 0 || status >= 500 || status === 401 || target.startsWith('/v2/members')) return
      if (stale === true) this.#turn(false, staleError(endpoint).message)
      else this.#turn(true, undefined)
    },
    retry: ({ error }) => this.#turn(false, error.message),
  }

  constructor(log: AgentLog, next = 'everything stays as it is') {
    this.#outage = new Outage(log, `the store does not answer: ${next}`, 'error')
  }

  /** Undefined: it was not asked yet. Times in milliseconds since 1970. */
  get state(): {
    readonly reachable: boolean | undefined
    readonly sinceMs: number
    readonly error: string | undefined
  } {
    return { reachable: this.#reachable, sinceMs: this.#sinceMs, error: this.#error }
  }

  #turn(reachable: boolean, error: string | undefined): void {
    this.#error = error
    if (error === undefined) this.#outage.end()
    else this.#outage.failed(error)
    if (this.#reachable === reachable) return
    this.#reachable = reachable
    this.#sinceMs = Date.now()
  }
}
