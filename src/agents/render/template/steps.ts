/** The time of one render, counted in steps. They are spent for good. Leaves to others: its memory (budget). */
import { FunctionError } from './errors.ts'

/** Characters that are copied, compared or searched in one step. */
const CHARS_PER_STEP = 64

/** Its methods throw a FunctionError when the steps are used up. */
export class Steps {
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

  /** Spends what it takes to go over so many characters once. */
  scan(chars: number): void {
    this.spend(chars / CHARS_PER_STEP)
  }
}
