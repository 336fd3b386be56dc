/**
 * So many at a time, the others in order.
 *
 * Owns: the counting. An agent with hundreds of instances asks the store through one gate, and runs its checks through another.
 */

export class Semaphore {
  readonly #max: number
  readonly #atFirst: number
  readonly #waiting: (() => void)[] = []
  #running = 0

  /**
   * @param max how many may run at a time. How many wait is bounded by those who use it: each waits for one thing.
   * @param atFirst how many always may. Beyond that, each success lets in two and a failure none, as in TCP's slow start.
   */
  constructor(max: number, atFirst = max) {
    this.#max = max
    this.#atFirst = atFirst
  }

  /** Runs the work when its turn comes; settles as the work does. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#running >= this.#atFirst) await new Promise<void>((turn) => this.#waiting.push(turn))
    else this.#running++
    let hasWorked = false
    try {
      const result = await work()
      hasWorked = true
      return result
    } finally {
      this.#running--
      this.#fillUpTo(hasWorked ? Math.min(this.#max, this.#running + 2) : this.#atFirst)
    }
  }

  /** Places are counted here and not by those who wake, so that nobody who comes new slips in between. */
  #fillUpTo(limit: number): void {
    while (this.#running < limit && this.#waiting.length > 0) {
      this.#running++
      this.#waiting.shift()?.()
    }
  }
}
