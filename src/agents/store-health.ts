/**
 * Uses the client's hooks to track whether the store is reachable, and logs when that changes.
 */

import { ErrorCode } from '../api.ts'
import { ApiError } from '../client/errors.ts'
import type { ClientHooks } from '../client/options.ts'
import { staleError } from '../client/transport/failures.ts'
import type { AgentLog } from './log.ts'
import { FailoverGrace, OutageLogger } from './outage.ts'
import type { StateCache } from './state-cache.ts'

export class StoreHealth {
  readonly #log: AgentLog
  readonly #outage: OutageLogger
  readonly #grace = new FailoverGrace()
  readonly #deniedMessage: string
  readonly #cache: StateCache | undefined
  #reachable: boolean | undefined
  #sinceMs = Date.now()
  #error: string | undefined
  /** Pass these to the client. */
  readonly hooks: ClientHooks = {
    request: ({ status, target, endpoint, stale }) => {
      // Listing members needs no login, so it does not show that keys can be read.
      if (status === 0 || status >= 500 || status === 401 || target.startsWith('/v2/members')) return
      this.#cache?.addEndpoint(endpoint)
      if (stale === true) this.#update(staleError(endpoint))
      else this.#update(undefined)
    },
    retry: ({ error }) => {
      // A member that says that a watch's index is too old has answered.
      if (!(error instanceof ApiError && error.code === ErrorCode.eventIndexCleared)) this.#update(error)
    },
  }

  constructor(log: AgentLog, cache?: StateCache, consequence = 'everything stays as it is') {
    this.#log = log
    this.#cache = cache
    this.#outage = new OutageLogger(log, `the store does not answer: ${consequence}`, 'error')
    this.#deniedMessage = `the store denies access (check the token or password): ${consequence}`
  }

  /** `reachable` is undefined before the first request. `sinceMs` is in milliseconds since 1970. */
  get state(): {
    readonly reachable: boolean | undefined
    readonly sinceMs: number
    readonly error: string | undefined
  } {
    return { reachable: this.#reachable, sinceMs: this.#sinceMs, error: this.#error }
  }

  #update(error: Error | undefined): void {
    const reachable = error === undefined
    this.#error = error?.message
    if (error === undefined) {
      this.#grace.end()
      this.#outage.logRecovery()
    } else if (error instanceof ApiError && error.status === 401) {
      this.#grace.end()
      this.#outage.logFailure(error.message, this.#deniedMessage)
    } else {
      if (!this.#grace.isFailing) this.#log.info({ error: error.message }, 'a request to a member failed: retrying')
      this.#grace.fail(() => this.#outage.logFailure(error.message))
    }
    if (this.#reachable === reachable) return
    this.#reachable = reachable
    this.#sinceMs = Date.now()
  }
}
