/**
 * The writes that wait, in the order of their numbers.
 *
 * Owns: finding one by its number, and closing the gaps of those that left. Leaves to `waiters.ts` why they come and go.
 *
 * This is no Map, because a Map whose keys come and go builds new tables all the time. In V8 each old table points to the next and keeps its
 * entries. So every request that was ever in it stays in memory until a full garbage collection.
 */
import assert from 'node:assert'

/** Gaps that are left alone, however few writes wait. Too low: more copying. */
const GAPS_MIN = 64

export class WriteQueue<Write> {
  /** Ascending. The number of a write that left stays until the gaps are closed. */
  #seqs: number[] = []
  /** At the places of their numbers; undefined where one left. */
  #writes: (Write | undefined)[] = []
  #size = 0

  get size(): number {
    return this.#size
  }

  /** Writes and gaps together. */
  get places(): number {
    return this.#seqs.length
  }

  add(seq: number, write: Write): void {
    assert(seq > (this.#seqs.at(-1) ?? -1), 'request numbers rise')
    if (this.places - this.#size > Math.max(GAPS_MIN, this.#size)) this.#closeGaps()
    this.#seqs.push(seq)
    this.#writes.push(write)
    this.#size += 1
  }

  get(seq: number): Write | undefined {
    const at = this.#placeOf(seq)
    return this.#seqs[at] === seq ? this.#writes[at] : undefined
  }

  /** @returns whether it was there. */
  delete(seq: number): boolean {
    const at = this.#placeOf(seq)
    if (this.#seqs[at] !== seq || this.#writes[at] === undefined) return false
    this.#writes[at] = undefined
    this.#size -= 1
    return true
  }

  /** From the oldest on. Writes may be deleted meanwhile, but not added. */
  *values(): Generator<Write, void, void> {
    for (const write of this.#writes) if (write !== undefined) yield write
  }

  /** The place of the last number that is at most `seq`, or 0. */
  #placeOf(seq: number): number {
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
