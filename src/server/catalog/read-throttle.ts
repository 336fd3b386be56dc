/** Throttles the record reads of DNS queries, so that a burst of queries for large services does not stall the event loop. */
import { ReadBudget } from '../../catalog/read-budget.ts'

/** Once this much has been read in one event loop iteration, further queries wait for later iterations. */
const ITERATION_CHARS_MAX = 1024 * 1024
/**
 * The pause after reading `ITERATION_CHARS_MAX`. A heartbeat or a write takes several iterations, and must not be delayed by a large read
 * in each.
 */
const PAUSE_MS = 5
/** The maximum number of queued queries. Further queries get the fallback result. */
const QUEUED_QUERIES_MAX = 1_000

export class ReadThrottle {
  readonly #onBudgetExhausted: () => void
  readonly #queue: (() => void)[] = []
  #iterationChars = 0
  #isIterationOpen = false

  /** @param onBudgetExhausted Called when a query ran out of budget and left records unread. */
  constructor(onBudgetExhausted: () => void) {
    this.#onBudgetExhausted = onBudgetExhausted
  }

  /** Runs `work` now, or queues it for a later iteration. @returns its result, or `fallback` if the queue is full. */
  schedule<T>(work: (budget: ReadBudget) => T | Promise<T>, fallback: T): T | Promise<T> {
    if (this.#iterationChars < ITERATION_CHARS_MAX && this.#queue.length === 0) return this.#run(work)
    if (this.#queue.length >= QUEUED_QUERIES_MAX) return fallback
    return new Promise((done, fail) =>
      this.#queue.push(() => {
        try {
          done(this.#run(work))
        } catch (error) {
          fail(error)
        }
      }),
    )
  }

  #run<T>(work: (budget: ReadBudget) => T): T {
    if (!this.#isIterationOpen) setImmediate(() => this.#endIteration())
    this.#isIterationOpen = true
    const budget = new ReadBudget()
    const result = work(budget)
    this.#iterationChars += budget.usedChars
    if (budget.isExhausted) this.#onBudgetExhausted()
    return result
  }

  #endIteration(): void {
    if (this.#iterationChars < ITERATION_CHARS_MAX) this.#beginIteration()
    else setTimeout(() => this.#beginIteration(), (PAUSE_MS * this.#iterationChars) / ITERATION_CHARS_MAX)
  }

  #beginIteration(): void {
    this.#isIterationOpen = false
    this.#iterationChars = 0
    while (this.#iterationChars < ITERATION_CHARS_MAX && this.#queue.length > 0) this.#queue.shift()?.()
  }
}
