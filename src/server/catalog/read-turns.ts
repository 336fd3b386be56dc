/** Lets DNS questions read records one after the other, so that a burst of them about large services does not stall the loop. */
import { ReadBudget } from '../../catalog/read-budget.ts'

/** Once a pass of the loop has read so much, further questions wait for later passes. */
const PASS_CHARS_MAX = 1024 * 1024
/** The pause after so much. A heartbeat or a write takes several passes, and must not meet a large read in each. Milliseconds. */
const REST_MS = 5
/** Questions that wait. One more is not answered. */
const WAITING_MAX = 1_000

export class ReadTurns {
  readonly #onSpent: () => void
  readonly #waiting: (() => void)[] = []
  #passChars = 0
  #isPassOpen = false

  /** @param onSpent A question has left something unread. */
  constructor(onSpent: () => void) {
    this.#onSpent = onSpent
  }

  /** @returns `otherwise` if too many wait. */
  take<T>(work: (budget: ReadBudget) => T | Promise<T>, otherwise: T): T | Promise<T> {
    if (this.#passChars < PASS_CHARS_MAX && this.#waiting.length === 0) return this.#run(work)
    if (this.#waiting.length >= WAITING_MAX) return otherwise
    return new Promise((done, fail) =>
      this.#waiting.push(() => {
        try {
          done(this.#run(work))
        } catch (error) {
          fail(error)
        }
      }),
    )
  }

  #run<T>(work: (budget: ReadBudget) => T): T {
    if (!this.#isPassOpen) setImmediate(() => this.#endPass())
    this.#isPassOpen = true
    const budget = new ReadBudget()
    const result = work(budget)
    this.#passChars += budget.usedChars
    if (budget.isSpent) this.#onSpent()
    return result
  }

  #endPass(): void {
    if (this.#passChars < PASS_CHARS_MAX) this.#beginPass()
    else setTimeout(() => this.#beginPass(), (REST_MS * this.#passChars) / PASS_CHARS_MAX)
  }

  #beginPass(): void {
    this.#isPassOpen = false
    this.#passChars = 0
    while (this.#passChars < PASS_CHARS_MAX && this.#waiting.length > 0) this.#waiting.shift()?.()
  }
}
