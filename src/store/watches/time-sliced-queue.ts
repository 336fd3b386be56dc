/**
 * Spreads many small tasks over several event loop passes, with a cost budget for each pass.
 */

/** The cost budget of one pass, in approximate nanoseconds. The last task may exceed it. */
const PASS_COST_MAX = 2_000_000

/** Runs tasks in FIFO order. */
export class TimeSlicedQueue {
  readonly #nextPass: (callback: () => void) => void
  /** Bounded by the number of callers, since each queues one task at a time. */
  #queue: (() => number)[] = []
  #isScheduled = false

  /** @param nextPass Calls `callback` once, in a later event loop pass. */
  constructor(nextPass: (callback: () => void) => void) {
    this.#nextPass = nextPass
  }

  /** Schedules `task` for a later pass. It must be short, and returns its cost in approximate nanoseconds. */
  add(task: () => number): void {
    this.#queue.push(task)
    this.#schedule()
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#nextPass(() => this.#runPass())
  }

  #runPass(): void {
    this.#isScheduled = false
    const queue = this.#queue
    let cost = 0
    let taken = 0
    while (taken < queue.length && cost < PASS_COST_MAX) {
      cost += (queue[taken] as () => number)()
      taken += 1
    }
    this.#queue = queue.slice(taken)
    if (this.#queue.length > 0) this.#schedule()
  }
}
