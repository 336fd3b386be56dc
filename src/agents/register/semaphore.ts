/**
 * A FIFO semaphore with an optional slow start. An agent uses one for store requests and another for health checks.
 */

export class Semaphore {
  readonly #max: number
  readonly #initialLimit: number
  readonly #waiting: (() => void)[] = []
  #running = 0

  /**
   * @param max The most tasks that run at once. The queue is not limited here, since each caller waits for only one task.
   * @param initialLimit How many tasks can always run. Beyond that, each success admits two more and a failure none, as in TCP slow start.
   */
  constructor(max: number, initialLimit = max) {
    this.#max = max
    this.#initialLimit = initialLimit
  }

  /** Runs `work` once a slot is free, and returns its result. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#running >= this.#initialLimit) await new Promise<void>((resolve) => this.#waiting.push(resolve))
    else this.#running++
    let succeeded = false
    try {
      const result = await work()
      succeeded = true
      return result
    } finally {
      this.#running--
      this.#fillUpTo(succeeded ? Math.min(this.#max, this.#running + 2) : this.#initialLimit)
    }
  }

  /** Slots are taken here, before the waiters wake, so that a new caller cannot jump the queue. */
  #fillUpTo(limit: number): void {
    while (this.#running < limit && this.#waiting.length > 0) {
      this.#running++
      this.#waiting.shift()?.()
    }
  }
}
