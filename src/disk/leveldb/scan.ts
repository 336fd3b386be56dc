/**
 * Merges the tables of a LevelDB and any newer rows into one scan in key order.
 *
 * Startup reads every row, and LevelDB's own iterator costs more per row than building the node does.
 */
import { DELETED, RowBlock, type RowsVisitor } from '../../store/saving/row-block.ts'
import type { Row } from '../../store/saving/rows.ts'
import type { Throttle } from '../files.ts'
import { SortedRun, type TableFile } from './sorted-run.ts'

export interface ScanOptions {
  /** Rows that were written after everything in the tables, oldest first. */
  readonly newer?: readonly Row[]
  readonly throttle?: Throttle | undefined
}

/**
 * Reads all rows. Deletions are not passed to `visit`.
 *
 * @param runs The tables of each sorted run, in key order.
 * @throws FieldError if a table is corrupt; a system error if a table cannot be read.
 */
export async function scanTables(
  runs: readonly (readonly TableFile[])[],
  visit: RowsVisitor,
  { newer = [], throttle }: ScanOptions = {},
): Promise<void> {
  const all = runs.map((tables) => new SortedRun(tables, throttle))
  try {
    const cursors = newer.length === 0 ? [] : [new MergeCursor(RowBlock.of(newer))]
    for (const run of all) if (await advance(run)) cursors.push(new MergeCursor(run.rows, run))
    cursors.sort((a, b) => (isBefore(a, b) ? -1 : 1))
    const last = new LastKey()
    while (cursors.length > 0) {
      visitRows(cursors, last, visit)
      const { run } = cursors[0] as MergeCursor
      if (run !== undefined && (await advance(run))) reinsertFirst(cursors)
      else cursors.shift()
    }
  } finally {
    await Promise.all(all.map((run) => run.close()))
  }
}

/**
 * Passes rows to `visit` until the first cursor has no more loaded rows.
 *
 * @param cursors Sorted by their next rows.
 */
function visitRows(cursors: MergeCursor[], last: LastKey, visit: RowsVisitor): void {
  for (;;) {
    const first = cursors[0] as MergeCursor
    const { rows, at } = first
    // The newest row of a key comes first, and hides the older ones.
    const isLive = rows.valueTo[at] !== DELETED && !last.equals(rows, at)
    first.at = isLive ? endOfBatch(first, cursors.at(1)) : at + 1
    last.set(rows, first.at - 1)
    if (isLive) visit(rows, at, first.at)
    if (first.at === rows.count) {
      first.at = 0
      if (first.run?.nextBlock() !== true) return
    }
    reinsertFirst(cursors)
  }
}

/** A position in a run, or in the newer rows. */
class MergeCursor {
  readonly rows: RowBlock
  readonly run: SortedRun | undefined
  at = 0

  constructor(rows: RowBlock, run?: SortedRun) {
    this.rows = rows
    this.run = run
  }

  get sequence(): number {
    return this.run?.sequenceOf(this.at) ?? Number.POSITIVE_INFINITY
  }
}

/** The end of the consecutive rows that can be taken from this cursor at once. Long stretches usually come from one table. */
function endOfBatch({ rows, at }: MergeCursor, nextCursor: MergeCursor | undefined): number {
  let end = at + 1
  while (end < rows.count && rows.valueTo[end] !== DELETED) {
    if (nextCursor !== undefined && compareKeys(rows, end, nextCursor) >= 0) break
    end += 1
  }
  return end
}

async function advance(run: SortedRun): Promise<boolean> {
  while (await run.load()) if (run.nextBlock()) return true
  return false
}

/** Moves the first cursor, which has advanced, to its sorted position. */
function reinsertFirst(cursors: MergeCursor[]): void {
  const moved = cursors[0] as MergeCursor
  let at = 0
  for (; at + 1 < cursors.length && isBefore(cursors[at + 1] as MergeCursor, moved); at += 1)
    cursors[at] = cursors[at + 1] as MergeCursor
  cursors[at] = moved
}

function isBefore(a: MergeCursor, b: MergeCursor): boolean {
  const order = compareKeys(a.rows, a.at, b)
  return order === 0 ? a.sequence > b.sequence : order < 0
}

/** Compares in JavaScript, because calling `Buffer.compare` for every row would cost more. */
function compareKeys(
  { keys, keyFrom, keyTo }: RowBlock,
  at: number,
  { rows: other, at: otherAt }: MergeCursor,
): number {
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

/** Holds the key of the previous row. */
class LastKey {
  #key = Buffer.alloc(1024)
  #length = -1

  equals({ keys, keyFrom, keyTo }: RowBlock, at: number): boolean {
    const from = keyFrom[at] as number
    if ((keyTo[at] as number) - from !== this.#length) return false
    // Compare from the end, where adjacent keys usually differ.
    for (let byte = this.#length - 1; byte >= 0; byte -= 1) if (keys[from + byte] !== this.#key[byte]) return false
    return true
  }

  set({ keys, keyFrom, keyTo }: RowBlock, at: number): void {
    const from = keyFrom[at] as number
    const length = (keyTo[at] as number) - from
    if (length > this.#key.length) this.#key = Buffer.alloc(2 * length)
    const last = this.#key
    for (let byte = 0; byte < length; byte += 1) last[byte] = keys[from + byte] as number
    this.#length = length
  }
}
