/**
 * A batch of rows with unique keys, in key order, stored as offsets into shared buffers.
 *
 * Startup passes rows from the tables to the tree in this form, so that each stage is one tight loop, which V8 optimizes early. A chain of
 * calls per row would run unoptimized for half of the startup, and be compiled many times.
 */
import { RowSpan } from './row-span.ts'
import type { Row } from './rows.ts'

/** A LevelDB block seldom has more rows. The arrays grow if it does. */
const INITIAL_CAPACITY = 256
/** The `valueTo` of a row that is a deletion. */
export const DELETED = -1

/** Receives the rows from `from` up to, but not including, `to`. Their bytes are valid only during the call. */
export type RowsVisitor<Result = void> = (rows: RowBlock, from: number, to: number) => Result

export class RowBlock {
  keys: Buffer = Buffer.alloc(0)
  values: Buffer = this.keys
  count = 0
  /** Where each row's key lies in `keys`, and its value in `values`. */
  keyFrom: Int32Array = new Int32Array(INITIAL_CAPACITY)
  keyTo: Int32Array = new Int32Array(INITIAL_CAPACITY)
  valueFrom: Int32Array = new Int32Array(INITIAL_CAPACITY)
  valueTo: Int32Array = new Int32Array(INITIAL_CAPACITY)
  readonly #span = new RowSpan(this.keys, this.values)

  /** Builds a block with the last write of each key in `rows`. Deletions are kept. */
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

  /** Returns a view of a row that is not a deletion. It is valid until the next call. */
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
