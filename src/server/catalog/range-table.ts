/**
 * Ranges of keys, sorted by their paths. Pure.
 *
 * Owns: finding those that a write concerns with a few binary searches, however many there are. A tree of names would let one deep path take
 * far more memory than its request.
 */
import { covers, type KeyRange } from '../../http/consul/key-range.ts'

export class RangeTable<Range extends KeyRange> {
  /** A prefix comes before the single key of the same path. */
  readonly #sorted: Range[] = []

  find({ path, isPrefix }: KeyRange): Range | undefined {
    const found = this.#sorted[this.#countUpTo(path, isPrefix) - 1]
    return found?.path === path && found.isPrefix === isPrefix ? found : undefined
  }

  add(range: Range): void {
    this.#sorted.splice(this.#countUpTo(range.path, range.isPrefix), 0, range)
  }

  /** @param range Is in the table. */
  delete(range: Range): void {
    this.#sorted.splice(this.#countUpTo(range.path, range.isPrefix) - 1, 1)
  }

  values(): Iterable<Range> {
    return this.#sorted
  }

  *covering(key: string): Generator<Range, void, void> {
    let count = this.#countUpTo(key, false)
    while (count > 0) {
      const range = this.#sorted[count - 1] as Range
      if (covers(range, key)) yield range
      // An earlier path that begins the key begins this path too.
      count = Math.min(count - 1, this.#countUpTo(commonStart(key, range.path), false))
    }
  }

  *below(directory: string): Generator<Range, void, void> {
    const start = `${directory}/`
    const itself = this.find({ path: start, isPrefix: true })
    if (itself !== undefined) yield itself
    for (let at = this.#countUpTo(start, true); this.#sorted[at]?.path.startsWith(start); at += 1) {
      yield this.#sorted[at] as Range
    }
  }

  /** How many ranges do not come after this one. */
  #countUpTo(path: string, isPrefix: boolean): number {
    let low = 0
    let high = this.#sorted.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const other = this.#sorted[middle] as Range
      if (other.path === path ? other.isPrefix || !isPrefix : other.path < path) low = middle + 1
      else high = middle
    }
    return low
  }
}

function commonStart(one: string, other: string): string {
  let length = 0
  while (length < one.length && one[length] === other[length]) length += 1
  return one.slice(0, length)
}
