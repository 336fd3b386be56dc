/**
 * A monotonic clock that also counts the time for which the machine was asleep, like Linux's CLOCK_BOOTTIME.
 *
 * It combines two clocks. `performance.now()` never jumps, but stops during sleep. The system uptime continues, but is coarse, and on some
 * systems follows the wall clock.
 */
import { uptime } from 'node:os'
import process from 'node:process'

/** How far the uptime may run ahead before that counts as sleep. Its resolution is 10 ms on Linux, and a second elsewhere. */
const TOLERANCE_MS = process.platform === 'linux' ? 50 : 1_500

/** A monotonic clock, plus the sleep time that the uptime reveals. */
export class BootClock {
  readonly #monotonicMs: () => number
  readonly #uptimeMs: () => number
  readonly #toleranceMs: number
  /** The initial offset between the uptime and the monotonic clock. */
  readonly #baseMs: number
  #sleptMs = 0

  /**
   * @param monotonicMs A clock that never goes back, but may stop while the machine sleeps.
   * @param uptimeMs A clock that counts sleep. It is ignored if it falls behind.
   * @param toleranceMs How far `uptimeMs` may run ahead before that counts as sleep.
   */
  constructor(monotonicMs: () => number, uptimeMs: () => number, toleranceMs: number) {
    this.#monotonicMs = monotonicMs
    this.#uptimeMs = uptimeMs
    this.#toleranceMs = toleranceMs
    this.#baseMs = uptimeMs() - monotonicMs()
  }

  /** Milliseconds since an arbitrary origin. */
  nowMs(): number {
    const monotonicMs = this.#monotonicMs()
    const aheadMs = this.#uptimeMs() - monotonicMs - this.#baseMs
    if (aheadMs > this.#sleptMs + this.#toleranceMs) this.#sleptMs = aheadMs
    return monotonicMs + this.#sleptMs
  }
}

const clock = new BootClock(() => performance.now(), uptimeMs, TOLERANCE_MS)

/** This machine's monotonic time including sleep. Used for session deadlines. */
export function bootClockNowMs(): number {
  return clock.nowMs()
}

function uptimeMs(): number {
  try {
    return uptime() * 1000
  } catch {
    // If the uptime is not available, sleep goes undetected.
    return 0
  }
}
