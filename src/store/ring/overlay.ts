/**
 * Rows that were replayed from the ring, laid over a scan of the tables.
 *
 * Owns: merging the two in the order of their keys. LevelDB has those rows in its journal only. Making it write a table would mean waiting for
 * the merges that it begins when it opens, which made a restart a fifth slower.
 */
import type { Take } from '../leveldb/scan.ts'
import { RowSpan } from '../row-span.ts'
import type { Row } from '../rows.ts'

export class Overlay {
  /** The last row of each key, the least key last. */
  readonly #rows: Row[]
  readonly #take: Take

  /** @param rows in the order in which they were written. */
  constructor(rows: readonly Row[], take: Take) {
    const latest = new Map(rows.map((row) => [row.key.toString('latin1'), row]))
    this.#rows = [...latest].sort(([a], [b]) => (a < b ? 1 : -1)).map(([, row]) => row)
    this.#take = take
  }

  /** Takes the next row of the tables, and passes on what counts up to its key. */
  readonly take: Take = (stored) => {
    for (let row = this.#rows.at(-1); row !== undefined; row = this.#rows.at(-1)) {
      const order = compare(row.key, stored)
      if (order > 0) break
      this.#passOn()
      if (order === 0) return
    }
    this.#take(stored)
  }

  /** The tables have no more rows. Passes on the rest, as far as it belongs to sections up to `sectionMax`. */
  finish(sectionMax = 0xff): void {
    while ((this.#rows.at(-1)?.key[0] ?? Number.POSITIVE_INFINITY) <= sectionMax) this.#passOn()
  }

  #passOn(): void {
    const row = this.#rows.pop()
    if (row?.type === 'put') this.#take(new RowSpan(row.key, row.value))
  }
}

/** By hand, because a call of `Buffer.compare` for every row of the tables would cost more. */
function compare(key: Buffer, { keyBytes, keyLength }: RowSpan): number {
  const length = Math.min(key.length, keyLength)
  for (let at = 0; at < length; at += 1) {
    const difference = (key[at] as number) - (keyBytes[at] as number)
    if (difference !== 0) return difference
  }
  return key.length - keyLength
}
