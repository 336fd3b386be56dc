/**
 * A table of key ranges, sorted by path. Pure.
 *
 * A few binary searches find the ranges that a write affects, however many there are. A trie would let one deep path take far more memory
 * than its request.
 */
import { covers, type KeyRange, prefixOf } from '../../http/consul/key-range.ts'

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

  /** @param range Must be in the table. */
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
      // An earlier path that is a prefix of the key is also a prefix of this range's path.
      count = Math.min(count - 1, this.#countUpTo(commonPrefix(key, range.path), false))
    }
  }

  *below(directory: string): Generator<Range, void, void> {
    const start = prefixOf(directory)
    const itself = this.find({ path: start, isPrefix: true })
    if (itself !== undefined) yield itself
    for (let at = this.#countUpTo(start, true); this.#sorted[at]?.path.startsWith(start); at += 1) {
      yield this.#sorted[at] as Range
    }
  }

  /** The number of ranges that sort before or equal to the given one. */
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

function commonPrefix(one: string, other: string): string {
  let length = 0
  while (length < one.length && one[length] === other[length]) length += 1
  return one.slice(0, length)
}
