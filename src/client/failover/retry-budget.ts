/**
 * How often one client may ask servers again that have failed it: a token bucket, which answers fill.
 *
 * Without it, a cluster that fails because it has too much to do would get each request several times.
 */

const RETRIES_MAX = 100
/** Thousands of such clients retry at the same time. */
const LEAN_RETRIES_MAX = 10
const ANSWERS_PER_RETRY = 10

export class RetryBudget {
  readonly #tokensMax: number
  #tokens: number

  constructor(isLean: boolean) {
    this.#tokensMax = ANSWERS_PER_RETRY * (isLean ? LEAN_RETRIES_MAX : RETRIES_MAX)
    this.#tokens = this.#tokensMax
  }

  answered(): void {
    this.#tokens = Math.min(this.#tokensMax, this.#tokens + 1)
  }

  /** Pays for a retry. False: there is not enough left. */
  take(): boolean {
    if (this.#tokens < ANSWERS_PER_RETRY) return false
    this.#tokens -= ANSWERS_PER_RETRY
    return true
  }
}
