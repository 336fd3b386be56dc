/**
 * Turns consecutive probe results into a status, using the `rise` and `fall` thresholds.
 */

import type { HealthCheck } from './check.ts'
import type { CheckResult } from './result.ts'

export class RiseFallCounter {
  readonly #rise: number
  readonly #fall: number
  #status: CheckResult['status']
  #successes = 0
  #failures = 0

  constructor({ rise, fall, initialStatus }: Pick<HealthCheck, 'rise' | 'fall' | 'initialStatus'>) {
    this.#rise = rise
    this.#fall = fall
    this.#status = initialStatus
  }

  get status(): CheckResult['status'] {
    return this.#status
  }

  /** Counts one probe result and returns the new status. A warning counts as a success. */
  record({ status }: Pick<CheckResult, 'status'>): CheckResult['status'] {
    if (status === 'critical') {
      this.#successes = 0
      this.#failures++
      if (this.#failures >= this.#fall) this.#status = 'critical'
      return this.#status
    }
    this.#failures = 0
    this.#successes++
    if (this.#status !== 'critical' || this.#successes >= this.#rise) this.#status = status
    return this.#status
  }
}
