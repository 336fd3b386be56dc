/**
 * Logs store outages and refused keys once for all instances of an agent.
 *
 * Hundreds of instances notice an outage within a second, and would otherwise each log it.
 */

import { ApiError } from '../../client/errors.ts'
import type { AgentLog } from '../log.ts'
import { OutageLogger } from '../outage.ts'

/** An outage ends after this long without a failure. Failures and successes alternate while one server hangs and others respond. */
const QUIET_MS = 2_000
const EXPIRY_HINT = 'If the cluster is up, the instances expire after their TTL, unless it has --hold-mass-expiry'
/** The most refused keys remembered. Beyond that the oldest is dropped, and may be logged again. */
const REFUSALS_MAX = 10_000

/** Whether the store rejected a request and would do so again, as with a missing permission or a directory in the way. */
export function isPermanentRejection(error: unknown): error is ApiError {
  return error instanceof ApiError && !error.retriable
}

export class OutageLog {
  readonly #log: AgentLog
  readonly #refused = new Set<string>()
  readonly #outage: OutageLogger
  #failedAtMs = 0

  constructor(log: AgentLog) {
    this.#log = log
    this.#outage = new OutageLogger(log, `the store is unreachable: retrying. ${EXPIRY_HINT}`)
  }

  /** Records a failed request. A refusal proves that the store is reachable, and is logged by `recordKeyRefused`. */
  recordFailure(error: Error): void {
    if (isPermanentRejection(error)) return this.recordSuccess()
    this.#failedAtMs = performance.now()
    this.#outage.logFailure(error.message)
  }

  /** Records a response from the store. */
  recordSuccess(): void {
    if (performance.now() - this.#failedAtMs >= QUIET_MS) this.#outage.logRecovery()
  }

  /** Logs, once per key, that the store refuses a key. */
  recordKeyRefused(path: string, error: ApiError): void {
    if (this.#refused.has(path)) return
    for (const oldest of this.#refused) {
      if (this.#refused.size < REFUSALS_MAX) break
      this.#refused.delete(oldest)
    }
    this.#refused.add(path)
    this.#log.warn(
      { path, reason: error.message },
      error.login === 'refused'
        ? `the store refuses the login: check the password or token. Retrying. ${EXPIRY_HINT}`
        : 'the store refuses this key: continuing with the others, and trying again',
    )
  }

  /** Records that the store accepted a key, so that a later refusal is logged again. */
  recordKeyAccepted(path: string): void {
    this.#refused.delete(path)
  }
}
