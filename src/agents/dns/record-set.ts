/**
 * Records of one answer that take turns in being the first, since most programs take the first.
 *
 * Owns: how many fit, and who of them is first, by weight. Pure: chance comes from the caller.
 */
import type { DnsRecord } from './record.ts'

export class RecordSet {
  readonly records: readonly DnsRecord[]
  /** Of all records, with what is told beside them. */
  readonly bytes: number
  /** For each record the weights up to it; undefined: all weigh the same. */
  readonly #sums: readonly number[] | undefined

  /** @param weights for each record; missing: all weigh the same. */
  constructor(records: readonly DnsRecord[], weights: readonly number[] = []) {
    this.records = records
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
    if (this.bytes <= bytesMax) return this.records.length
    let bytes = 0
    const count = this.records.findIndex((record) => {
      bytes += record.bytes.length
      return bytes > bytesMax
    })
    return count < 0 ? this.records.length : count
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
