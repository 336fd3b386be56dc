/**
 * A set of encoded records that is rotated by weight in each response, because most clients use the first record.
 *
 * The caller supplies the random number.
 */
import { unpooled } from '../../platform/unpooled.ts'
import type { DnsRecord } from './record.ts'

export class RecordSet {
  readonly count: number
  /** For each record, its entry for the additional section. Empty if no record has one. */
  readonly additionals: readonly (Buffer | undefined)[]
  /** The total size of the records and their additional records. */
  readonly bytes: number
  /** All records, concatenated. A separate buffer for each would take ten times the memory. */
  readonly #packed: Buffer
  /** The offset of each record in `#packed`, followed by the end offset. */
  readonly #starts = [0]
  /** Undefined if all weights are equal. */
  readonly #cumulativeWeights: readonly number[] | undefined

  /** @param weights One weight per record. Equal weights by default. */
  constructor(records: readonly DnsRecord[], weights: readonly number[] = []) {
    this.count = records.length
    this.#packed = unpooled(Buffer.concat(records.map(({ bytes }) => bytes)))
    for (const { bytes } of records) this.#starts.push((this.#starts.at(-1) as number) + bytes.length)
    this.additionals = records.some(({ additional }) => additional !== undefined)
      ? records.map(({ additional }) => additional)
      : []
    this.bytes = records.reduce((sum, { bytes, additional }) => sum + bytes.length + (additional?.length ?? 0), 0)
    if (weights.every((weight) => weight === weights[0])) return
    let sum = 0
    this.#cumulativeWeights = weights.map((weight) => {
      sum += weight
      return sum
    })
  }

  /** Returns how many records, counted from the first, fit into `bytesMax` bytes. */
  countThatFit(bytesMax: number): number {
    if (this.#packed.length <= bytesMax) return this.count
    return Math.max(0, this.#starts.findIndex((start) => start > bytesMax) - 1)
  }

  /**
   * Writes the first `count` records, rotated to begin at index `first`.
   * @returns The number of bytes written.
   */
  copy(into: Buffer, at: number, first: number, count: number): number {
    const written = this.#packed.copy(into, at, this.#starts[first], this.#starts[count])
    return written + this.#packed.copy(into, at + written, 0, this.#starts[first])
  }

  /**
   * Picks the index of the record that is sent first. The others follow in order, wrapping around.
   *
   * @param random A number in [0, 1).
   * @param count The number of records that are sent.
   */
  pickFirstIndex(random: number, count: number): number {
    if (this.#cumulativeWeights === undefined) return Math.floor(random * count)
    const threshold = random * (this.#cumulativeWeights[count - 1] ?? 0)
    let low = 0
    let high = count - 1
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.#cumulativeWeights[middle] ?? 0) > threshold) high = middle
      else low = middle + 1
    }
    return low
  }
}
