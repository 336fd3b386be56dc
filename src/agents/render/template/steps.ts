/** Limits the time of one rendering, counted in steps. Steps are never refunded. `budget.ts` adds the memory limit. */
import { FunctionError } from './errors.ts'

/** The number of characters that are copied, compared or searched in one step. */
const CHARS_PER_STEP = 64

/** Its methods throw a FunctionError when the steps are used up. */
export class StepBudget {
  readonly #max: number
  #spent = 0

  constructor(max: number) {
    this.#max = max
  }

  get spent(): number {
    return this.#spent
  }

  spend(steps: number): void {
    this.#spent += steps
    if (this.#spent <= this.#max) return
    throw new FunctionError(
      `the template needs more than ${this.#max} steps: move work out of its ranges, or give it fewer keys`,
    )
  }

  /** Spends the cost of one pass over this many characters. */
  chargeScan(chars: number): void {
    this.spend(chars / CHARS_PER_STEP)
  }
}
