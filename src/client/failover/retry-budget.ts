/**
 * A token bucket that limits the retries of one client. Successful responses refill it.
 *
 * Without it, an overloaded cluster would get each request several times.
 */

const RETRIES_MAX = 100
/** Lean clients (option `lean`: agents that mostly renew TTLs) get a smaller budget, because thousands of them retry at the same time. */
const LEAN_RETRIES_MAX = 10
const RESPONSES_PER_RETRY = 10

export class RetryBudget {
  readonly #tokensMax: number
  #tokens: number

  constructor(isLean: boolean) {
    this.#tokensMax = RESPONSES_PER_RETRY * (isLean ? LEAN_RETRIES_MAX : RETRIES_MAX)
    this.#tokens = this.#tokensMax
  }

  recordResponse(): void {
    this.#tokens = Math.min(this.#tokensMax, this.#tokens + 1)
  }

  /** Takes the tokens for one retry. Returns false if too few are left. */
  take(): boolean {
    if (this.#tokens < RESPONSES_PER_RETRY) return false
    this.#tokens -= RESPONSES_PER_RETRY
    return true
  }
}
