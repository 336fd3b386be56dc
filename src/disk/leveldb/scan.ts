/**
 * Every row of a LevelDB in the order of keys, read from its tables.
 *
 * Owns: merging them, and laying newer rows over them. A start reads all rows once, and LevelDB's own way to hand out a row costs more than
 * building a node of it. Leaves to others: taking tables apart (`run.ts`), which rows are in no table (`read.ts`).
 */
import { DELETED, RowBlock, type RowsVisitor } from '../../store/saving/row-block.ts'
import type { Row } from '../../store/saving/rows.ts'
import type { Pace } from '../files.ts'
import { Run, type TableFile } from './run.ts'

export interface ScanOptions {
  /** Rows that were written after all that the tables hold, in that order. */
  readonly newer?: readonly Row[]
  readonly pace?: Pace | undefined
}

/**
 * Reads all rows. `take` sees no deletions.
 *
 * @param runs the tables of each run, whose keys follow each other.
 * @throws FieldError when a table is not what was written; what the system says when one cannot be read.
 */
export async function scanTables(
  runs: readonly (readonly TableFile[])[],
  take: RowsVisitor,
  { newer = [], pace }: ScanOptions = {},
): Promise<void> {
  const all = runs.map((tables) => new Run(tables, pace))
  try {
    const open = newer.length === 0 ? [] : [new Cursor(RowBlock.of(newer))]
    for (const run of all) if (await begins(run)) open.push(new Cursor(run.rows, run))
    open.sort((a, b) => (isBefore(a, b) ? -1 : 1))
    const last = new LastKey()
    while (open.length > 0) {
      takeRows(open, last, take)
      const { run } = open[0] as Cursor
      if (run !== undefined && (await begins(run))) moveBack(open)
      else open.shift()
    }
  } finally {
    await Promise.all(all.map((run) => run.close()))
  }
}

/**
 * Takes rows until the first cursor has no more at hand.
 *
 * @param open in the order of their next rows.
 */
function takeRows(open: Cursor[], last: LastKey, take: RowsVisitor): void {
  for (;;) {
    const first = open[0] as Cursor
    const { rows, at } = first
    // Of a key the newest row counts, and comes first.
    const isLive = rows.valueTo[at] !== DELETED && !last.is(rows, at)
    first.at = isLive ? endOfStretch(first, open.at(1)) : at + 1
    last.note(rows, first.at - 1)
    if (isLive) take(rows, at, first.at)
    if (first.at === rows.count) {
      first.at = 0
      if (first.run?.nextBlock() !== true) return
    }
    moveBack(open)
  }
}

/** The next row of a run, or of the newer rows. */
class Cursor {
  readonly rows: RowBlock
  readonly run: Run | undefined
  at = 0

  constructor(rows: RowBlock, run?: Run) {
    this.rows = rows
    this.run = run
  }

  get number(): number {
    return this.run?.numberOf(this.at) ?? Number.POSITIVE_INFINITY
  }
}

/** How far the rows from a cursor on can be taken together: most come from one table for a long time. */
function endOfStretch({ rows, at }: Cursor, rival: Cursor | undefined): number {
  let end = at + 1
  while (end < rows.count && rows.valueTo[end] !== DELETED) {
    if (rival !== undefined && compareKeys(rows, end, rival) >= 0) break
    end += 1
  }
  return end
}

async function begins(run: Run): Promise<boolean> {
  while (await run.load()) if (run.nextBlock()) return true
  return false
}

/** Puts the first cursor, which has gone on, in its place among the others. */
function moveBack(open: Cursor[]): void {
  const moved = open[0] as Cursor
  let at = 0
  for (; at + 1 < open.length && isBefore(open[at + 1] as Cursor, moved); at += 1) open[at] = open[at + 1] as Cursor
  open[at] = moved
}

function isBefore(a: Cursor, b: Cursor): boolean {
  const order = compareKeys(a.rows, a.at, b)
  return order === 0 ? a.number > b.number : order < 0
}

/** By hand, because a call of `Buffer.compare` for every row would cost more. */
function compareKeys({ keys, keyFrom, keyTo }: RowBlock, at: number, { rows: other, at: otherAt }: Cursor): number {
  const from = keyFrom[at] as number
  const otherFrom = other.keyFrom[otherAt] as number
  const length = (keyTo[at] as number) - from
  const otherLength = (other.keyTo[otherAt] as number) - otherFrom
  for (let byte = 0; byte < length && byte < otherLength; byte += 1) {
    const difference = (keys[from + byte] as number) - (other.keys[otherFrom + byte] as number)
    if (difference !== 0) return difference
  }
  return length - otherLength
}

/** The key of the row that came last. */
class LastKey {
  #key = Buffer.alloc(1024)
  #length = -1

  is({ keys, keyFrom, keyTo }: RowBlock, at: number): boolean {
    const from = keyFrom[at] as number
    if ((keyTo[at] as number) - from !== this.#length) return false
    // Neighbours differ at their ends.
    for (let byte = this.#length - 1; byte >= 0; byte -= 1) if (keys[from + byte] !== this.#key[byte]) return false
    return true
  }

  note({ keys, keyFrom, keyTo }: RowBlock, at: number): void {
    const from = keyFrom[at] as number
    const length = (keyTo[at] as number) - from
    if (length > this.#key.length) this.#key = Buffer.alloc(2 * length)
    const last = this.#key
    for (let byte = 0; byte < length; byte += 1) last[byte] = keys[from + byte] as number
    this.#length = length
  }
}
