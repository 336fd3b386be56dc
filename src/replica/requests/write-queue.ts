/**
 * The waiting writes, ordered by sequence number, in arrays that are compacted from time to time.
 *
 * This is not a Map, because a Map with high turnover rehashes constantly. In V8 each old table points to the next and keeps its entries,
 * so every request that was ever in it would stay in memory until a full garbage collection.
 */
import assert from 'node:assert'

/** The arrays are compacted only once they have more gaps than this. A lower number means more copying. */
const GAPS_MIN = 64

export class WriteQueue<Write> {
  /** Ascending. The number of a deleted write stays until the gaps are closed. */
  #seqs: number[] = []
  /** Parallel to `#seqs`. A deleted write leaves undefined. */
  #writes: (Write | undefined)[] = []
  #size = 0

  get size(): number {
    return this.#size
  }

  /** The number of slots, including gaps. */
  get slotCount(): number {
    return this.#seqs.length
  }

  add(seq: number, write: Write): void {
    assert(seq > (this.#seqs.at(-1) ?? -1), 'request numbers rise')
    if (this.slotCount - this.#size > Math.max(GAPS_MIN, this.#size)) this.#closeGaps()
    this.#seqs.push(seq)
    this.#writes.push(write)
    this.#size += 1
  }

  get(seq: number): Write | undefined {
    const at = this.#slotOf(seq)
    return this.#seqs[at] === seq ? this.#writes[at] : undefined
  }

  /** @returns whether it was there. */
  delete(seq: number): boolean {
    const at = this.#slotOf(seq)
    if (this.#seqs[at] !== seq || this.#writes[at] === undefined) return false
    this.#writes[at] = undefined
    this.#size -= 1
    return true
  }

  /** Yields the writes, oldest first. Writes may be deleted meanwhile, but not added. */
  *values(): Generator<Write, void, void> {
    for (const write of this.#writes) if (write !== undefined) yield write
  }

  /** The slot of the last sequence number that is at most `seq`, or 0. */
  #slotOf(seq: number): number {
    let low = 0
    let high = this.#seqs.length - 1
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if ((this.#seqs[middle] as number) <= seq) low = middle
      else high = middle - 1
    }
    return low
  }

  #closeGaps(): void {
    this.#seqs = this.#seqs.filter((_, at) => this.#writes[at] !== undefined)
    this.#writes = this.#writes.filter((write) => write !== undefined)
  }
}
