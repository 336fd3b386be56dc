/**
 * Rows in the order of their keys, each key once, seen where their bytes lie.
 *
 * Owns: the form in which a start hands rows from the tables to the tree. Each step of a start runs over many rows in one loop of its own.
 * V8 optimizes such loops early. A chain of calls for each row ran unoptimized for half of the start, and was compiled many times over.
 */
import { RowSpan } from './row-span.ts'
import type { Row } from './rows.ts'

/** A block of LevelDB seldom has more rows. There is more room for those that do. */
const ROWS_AT_FIRST = 256
/** In place of the end of a value. */
export const DELETED = -1

/** Sees the rows from `from` up to, but not including, `to`. Their bytes are its own during the call only. */
export type TakeRows<Result = void> = (rows: RowBlock, from: number, to: number) => Result

export class RowBlock {
  keys: Buffer = Buffer.alloc(0)
  values: Buffer = this.keys
  count = 0
  /** Where each row's key lies in `keys`, and its value in `values`. */
  keyFrom: Int32Array = new Int32Array(ROWS_AT_FIRST)
  keyTo: Int32Array = new Int32Array(ROWS_AT_FIRST)
  valueFrom: Int32Array = new Int32Array(ROWS_AT_FIRST)
  valueTo: Int32Array = new Int32Array(ROWS_AT_FIRST)
  readonly #span = new RowSpan(this.keys, this.values)

  /** What is left of `rows` when they are written in this order. Deletions stay. */
  static of(rows: readonly Row[]): RowBlock {
    const latest = new Map(rows.map((row) => [row.key.toString('latin1'), row]))
    const sorted = [...latest.keys()].sort().map((key) => latest.get(key) as Row)
    const block = new RowBlock()
    block.keys = Buffer.concat(sorted.map(({ key }) => key))
    block.values = Buffer.concat(sorted.flatMap((row) => (row.type === 'put' ? [row.value] : [])))
    let keyAt = 0
    let valueAt = 0
    for (const row of sorted) {
      block.add(keyAt, keyAt + row.key.length, valueAt, row.type === 'put' ? valueAt + row.value.length : DELETED)
      keyAt += row.key.length
      if (row.type === 'put') valueAt += row.value.length
    }
    return block
  }

  add(keyFrom: number, keyTo: number, valueFrom: number, valueTo: number): void {
    const at = this.count++
    if (at === this.keyFrom.length) this.#grow()
    this.keyFrom[at] = keyFrom
    this.keyTo[at] = keyTo
    this.valueFrom[at] = valueFrom
    this.valueTo[at] = valueTo
  }

  /** The first byte of a row's key. */
  sectionOf(at: number): number {
    return this.keys[this.keyFrom[at] as number] as number
  }

  /** A row that is no deletion. It holds until the next call. */
  span(at: number): RowSpan {
    const span = this.#span
    span.keyBytes = this.keys
    span.keyFrom = this.keyFrom[at] as number
    span.keyTo = this.keyTo[at] as number
    span.setValue(this.values, this.valueFrom[at], this.valueTo[at])
    return span
  }

  #grow(): void {
    this.keyFrom = doubled(this.keyFrom)
    this.keyTo = doubled(this.keyTo)
    this.valueFrom = doubled(this.valueFrom)
    this.valueTo = doubled(this.valueTo)
  }
}

function doubled(numbers: Int32Array): Int32Array {
  const more = new Int32Array(2 * numbers.length)
  more.set(numbers)
  return more
}
