/** A snapshot of keys that can be searched by prefix without scanning all of them. */
import type { RenderBudget } from '../template/budget.ts'
import { compareBytes, sortTexts } from '../template/values.ts'

/** The cost of the binary search. */
const SEARCH_STEPS = 10

/** Called with each key that exists and is looked up. A key that is only listed does not count. */
export type ReadListener = (key: string) => void

export class KeyView<T = string> {
  readonly #values: ReadonlyMap<string, T>
  readonly #onRead: ReadListener | undefined
  #sorted: readonly string[] | undefined

  /** @param values By key. Each key has a leading `/`, and has the resource's prefix removed. */
  constructor(values: ReadonlyMap<string, T>, onRead?: ReadListener) {
    this.#values = values
    this.#onRead = onRead
  }

  get(key: string): T | undefined {
    if (this.#values.has(key)) this.#onRead?.(key)
    return this.#values.get(key)
  }

  /** Keys that begin with this text, in order. */
  startingWith(prefix: string, budget: RenderBudget): readonly string[] {
    this.#sorted ??= sortTexts([...this.#values.keys()])
    const sorted = this.#sorted
    let low = 0
    for (let high = sorted.length; low < high;) {
      const middle = (low + high) >> 1
      if (compareBytes(sorted[middle] as string, prefix) < 0) low = middle + 1
      else high = middle
    }
    let end = low
    while (end < sorted.length && (sorted[end] as string).startsWith(prefix)) end += 1
    budget.spend(SEARCH_STEPS + end - low)
    budget.chargeScan((end - low) * prefix.length)
    return sorted.slice(low, end)
  }

  /** The key at a normalized path and the keys below it, in order. */
  subtreeAt(path: string, budget: RenderBudget): Map<string, T> {
    const below = this.startingWith(path === '/' ? path : `${path}/`, budget)
    const found = new Map<string, T>()
    for (const key of this.#values.has(path) ? [path, ...below] : below) found.set(key, this.get(key) as T)
    return found
  }
}
