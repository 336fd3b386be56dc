/**
 * Waiting that can be cut short.
 *
 * Owns: one alarm clock for one loop. Leaves to others: what is done on waking.
 */

/** About 24 days. Timers of Node.js that are longer run out at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1

/** The alarm clock of one loop. */
export class Alarm {
  #timer: NodeJS.Timeout | undefined
  #wake: (() => void) | undefined
  #poked = false

  /** Resolves at that time (`performance.now()`), or when poked, at once when it was since the last sleep. At most `TIMER_MS_MAX`. */
  sleepUntil(atMs: number): Promise<void> {
    if (this.#poked) {
      this.#poked = false
      return Promise.resolve()
    }
    return new Promise((resolve) => {
      this.#wake = () => {
        clearTimeout(this.#timer)
        this.#wake = undefined
        resolve()
      }
      this.#timer = setTimeout(this.#wake, Math.min(TIMER_MS_MAX, Math.max(0, atMs - performance.now())))
    })
  }

  /** Ends the sleep, or the next one. */
  poke(): void {
    if (this.#wake === undefined) this.#poked = true
    else this.#wake()
  }
}
