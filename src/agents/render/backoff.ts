/**
 * How long to wait after failures: a second, then ever longer, up to a minute, never quite the same.
 */
import { exponentialDelayMs } from '../../platform/backoff.ts'

const MS_MIN = 1_000
const MS_MAX = 60_000

export class Backoff {
  #failures = 0

  /** Milliseconds to wait after one more failure. */
  next(): number {
    this.#failures += 1
    return exponentialDelayMs(this.#failures, MS_MAX, MS_MIN) * (0.75 + Math.random() / 2)
  }

  /** It has succeeded. */
  reset(): void {
    this.#failures = 0
  }
}
