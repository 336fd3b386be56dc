/**
 * A rate-limited logger: the same warning about the same subject is logged at most once per interval.
 *
 * Unknown clients cause most of these warnings, so memory use must not grow with their number.
 */
import type { Log } from '../platform/logger.ts'
import type { Clock } from '../replica/ports.ts'

const INTERVAL_MS = 10_000
const SUBJECTS_MAX = 1_024

export class ThrottledLog {
  readonly #log: Log
  readonly #clock: Clock
  readonly #lastMs = new Map<string, number>()

  constructor(log: Log, clock: Clock) {
    this.#log = log
    this.#clock = clock
  }

  /**
   * Logs a warning unless the same `reason` about the same `subject` (an address, a member) was logged in the last
   * 10 s. Past 1,024 pairs the oldest is forgotten.
   */
  warn(subject: string, reason: string, fields: object, message: string): void {
    const key = `${subject} ${reason}`
    const nowMs = this.#clock.monotonicMs()
    const lastMs = this.#lastMs.get(key)
    if (lastMs !== undefined && nowMs - lastMs < INTERVAL_MS) return
    this.#lastMs.delete(key)
    if (this.#lastMs.size >= SUBJECTS_MAX) {
      const oldest = this.#lastMs.keys().next()
      if (oldest.done !== true) this.#lastMs.delete(oldest.value)
    }
    this.#lastMs.set(key, nowMs)
    this.#log.warn(fields, message)
  }
}
