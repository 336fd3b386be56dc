/** Keys at one moment, which can be found by their beginning without a look at all the others. */
import type { Budget } from '../template/budget.ts'
import { compareBytes, sortTexts } from '../template/values.ts'

/** Of the binary search. */
const SEARCH_STEPS = 10

export class KeyView<T = string> {
  readonly #values: ReadonlyMap<string, T>
  #sorted: readonly string[] | undefined

  /** @param values By key, each with a leading `/`, the prefix of the template taken off. */
  constructor(values: ReadonlyMap<string, T>) {
    this.#values = values
  }

  get(key: string): T | undefined {
    return this.#values.get(key)
  }

  /** Keys that begin with this text, in order. */
  startingWith(prefix: string, budget: Budget): readonly string[] {
    this.#sorted ??= sortTexts([...this.#values.keys()])
    const sorted = this.#sorted
    let low = 0
    for (let high = sorted.length; low < high; ) {
      const middle = (low + high) >> 1
      if (compareBytes(sorted[middle] as string, prefix) < 0) low = middle + 1
      else high = middle
    }
    let end = low
    while (end < sorted.length && (sorted[end] as string).startsWith(prefix)) end += 1
    budget.spend(SEARCH_STEPS + end - low)
    budget.scan((end - low) * prefix.length)
    return sorted.slice(low, end)
  }

  /** The key at a clean path and those below it, in order. */
  within(path: string, budget: Budget): Map<string, T> {
    const below = this.startingWith(path === '/' ? path : `${path}/`, budget)
    const found = new Map<string, T>()
    for (const key of this.#values.has(path) ? [path, ...below] : below) found.set(key, this.#values.get(key) as T)
    return found
  }
}
