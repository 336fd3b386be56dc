/**
 * Exponential backoff with jitter, from one second up to a minute.
 */
import { exponentialDelayMs } from '../../platform/backoff.ts'

const MS_MIN = 1_000
const MS_MAX = 60_000

export class Backoff {
  #failures = 0

  /** Records a failure, and returns the milliseconds to wait. */
  nextDelayMs(): number {
    this.#failures += 1
    return exponentialDelayMs(this.#failures, MS_MAX, MS_MIN) * (0.75 + Math.random() / 2)
  }

  /** Call this after a success. */
  reset(): void {
    this.#failures = 0
  }
}
