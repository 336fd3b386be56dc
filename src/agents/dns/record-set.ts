/**
 * Records of one answer that take turns in being the first, since most programs take the first.
 *
 * Owns: how many fit, and who of them is first, by weight. Pure: chance comes from the caller.
 */
import { unpooled } from '../../platform/unpooled.ts'
import type { DnsRecord } from './record.ts'

export class RecordSet {
  readonly count: number
  /** For each record, what is told beside it. Empty if none has that. */
  readonly extras: readonly (Buffer | undefined)[]
  /** Of all records, with what is told beside them. */
  readonly bytes: number
  /** All records in a row. A buffer for each would take ten times the memory. */
  readonly #packed: Buffer
  /** Where each begins there, and where the last ends. */
  readonly #starts = [0]
  /** For each record the weights up to it; undefined: all weigh the same. */
  readonly #sums: readonly number[] | undefined

  /** @param weights for each record; missing: all weigh the same. */
  constructor(records: readonly DnsRecord[], weights: readonly number[] = []) {
    this.count = records.length
    this.#packed = unpooled(Buffer.concat(records.map(({ bytes }) => bytes)))
    for (const { bytes } of records) this.#starts.push((this.#starts.at(-1) as number) + bytes.length)
    this.extras = records.some(({ extra }) => extra !== undefined) ? records.map(({ extra }) => extra) : []
    this.bytes = records.reduce((sum, { bytes, extra }) => sum + bytes.length + (extra?.length ?? 0), 0)
    if (weights.every((weight) => weight === weights[0])) return
    let sum = 0
    this.#sums = weights.map((weight) => {
      sum += weight
      return sum
    })
  }

  /** How many of the records, from the first on, fit into so many bytes. */
  fitting(bytesMax: number): number {
    if (this.#packed.length <= bytesMax) return this.count
    return Math.max(0, this.#starts.findIndex((start) => start > bytesMax) - 1)
  }

  /** Writes the first `count` records, beginning with the one at `first`. @returns how many bytes that were. */
  copy(into: Buffer, at: number, first: number, count: number): number {
    const written = this.#packed.copy(into, at, this.#starts[first], this.#starts[count])
    return written + this.#packed.copy(into, at + written, 0, this.#starts[first])
  }

  /**
   * The place of the record that comes first; the others follow in their order, round.
   *
   * @param chance from 0 to below 1.
   * @param count of the records that are sent.
   */
  first(chance: number, count: number): number {
    if (this.#sums === undefined) return Math.floor(chance * count)
    const wanted = chance * (this.#sums[count - 1] ?? 0)
    let low = 0
    let high = count - 1
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.#sums[middle] ?? 0) > wanted) high = middle
      else low = middle + 1
    }
    return low
  }
}
