/**
 * An interruptible sleep for loops.
 */

/** About 24 days. Node.js timers with a longer delay fire immediately. */
export const TIMER_MS_MAX = 2 ** 31 - 1

/** Lets one loop sleep until a deadline, or until it is woken. */
export class Sleeper {
  #timer: NodeJS.Timeout | undefined
  #resolveSleep: (() => void) | undefined
  #isWakePending = false

  /**
   * Resolves at `atMs` (a `performance.now()` time) or on `wake`, and after `TIMER_MS_MAX` at the latest. Resolves immediately if `wake`
   * was called since the last sleep.
   */
  sleepUntil(atMs: number): Promise<void> {
    if (this.#isWakePending) {
      this.#isWakePending = false
      return Promise.resolve()
    }
    return new Promise((resolve) => {
      this.#resolveSleep = () => {
        clearTimeout(this.#timer)
        this.#resolveSleep = undefined
        resolve()
      }
      this.#timer = setTimeout(this.#resolveSleep, Math.min(TIMER_MS_MAX, Math.max(0, atMs - performance.now())))
    })
  }

  /** Ends the current sleep, or the next one if there is none. */
  wake(): void {
    if (this.#resolveSleep === undefined) this.#isWakePending = true
    else this.#resolveSleep()
  }
}
