/**
 * A member's state after a restart: from the rows on its disk.
 *
 * Owns: which generation counts, reading in slices so that the loop never stalls, clearing what nobody refers to. Leaves to
 * others: what is built from rows (rebuild.ts), raft's rows and replaying the log (the replica).
 */
import { int32At } from '../store/bytes.ts'
import type { StoreOptions } from '../store/options.ts'
import { PACKING_BOUNDS, Packer } from '../store/packer.ts'
import type { Disk, DiskEntry, DiskView } from '../store/ports.ts'
import { Rebuilder } from '../store/rebuild.ts'
import type { TakeRows } from '../store/row-block.ts'
import type { RowSpan } from '../store/row-span.ts'
import {
  GENERATION_KEY,
  generationRanges,
  type KeyRange,
  keyAfter,
  type Marks,
  type Row,
  readGeneration,
  Section,
  sectionKey,
} from '../store/rows.ts'
import type { StateMachine } from '../store/state-machine.ts'

/** Rows handled before the loop gets its turn. */
const SLICE_ROWS = 1000

/** What a disk held. */
export interface RestoredStore {
  readonly stateMachine: StateMachine
  /** The one that counts. */
  readonly generation: number
  readonly marks: Marks
}

/**
 * Rebuilds the state from the rows of the current generation (an empty disk gives an empty store), then deletes the rows of
 * other generations and those of no use in this one.
 *
 * @throws StoreError MUSTER_DATA_DAMAGED, MUSTER_DATA_FORMAT_NEWER or MUSTER_DISK_FAILED.
 */
export async function restoreStore(disk: Disk, options: StoreOptions = {}): Promise<RestoredStore> {
  const generation = readGeneration(await disk.get(GENERATION_KEY))
  const view = disk.view()
  let rebuilder: Rebuilder | undefined
  let others: readonly KeyRange[]
  try {
    rebuilder = await scanRows(disk, generation, options)
    if (rebuilder === undefined) {
      rebuilder = new Rebuilder(options, generation)
      for (const range of generationRanges(generation)) await addRows(view, range, rebuilder, options.restoring)
    }
    others = await otherGenerations(view, generation)
  } finally {
    await view.close()
  }
  const stateMachine = rebuilder.finish()
  for (const { gte, lt } of others) await disk.clearRange(gte, lt)
  await deleteOrphans(disk, rebuilder.orphans)
  return { stateMachine, generation, marks: stateMachine.marks }
}

/** All rows of a generation by the fast way; undefined when it cannot be had. */
async function scanRows(disk: Disk, generation: number, options: StoreOptions): Promise<Rebuilder | undefined> {
  const rebuilder = new Rebuilder(options, generation, new Packer(PACKING_BOUNDS, generation))
  let nextTold = 1
  const take = (row: RowSpan): void => {
    const { section } = row
    const isOfState = section === Section.nodes || section === Section.events || section === Section.marks
    if (!isOfState || int32At(row.keyBytes, row.keyFrom + 1) >>> 0 !== generation) return
    rebuilder.addSpan(row)
    if (rebuilder.rows >= nextTold) tell(row)
  }
  const offer: TakeRows<number> = (rows, from, to) => {
    const left = rebuilder.pack(rows, from, to)
    if (left > from && rebuilder.rows >= nextTold) tell(rows.span(left - 1))
    return left
  }
  const tell = (last: RowSpan): void => {
    nextTold = rebuilder.rows + SLICE_ROWS
    options.restoring?.(rebuilder.rows, Buffer.from(last.key()))
  }
  const isAll = await disk.scan?.(take, Section.nodes, offer)
  return isAll === true ? rebuilder : undefined
}

async function addRows(
  view: DiskView,
  range: KeyRange,
  rebuilder: Rebuilder,
  tell: StoreOptions['restoring'],
): Promise<void> {
  const read = (from: Buffer): Promise<DiskEntry[]> => view.entries(from, range.lt, { limit: SLICE_ROWS })
  let reading = read(range.gte)
  for (;;) {
    const entries = await reading
    const last = entries.at(-1)
    if (last === undefined) return
    // LevelDB reads on a thread of its own, while these are taken.
    reading = read(keyAfter(last[0]))
    try {
      for (const [key, value] of entries) rebuilder.add(key, value)
    } catch (error) {
      await reading.catch(() => {})
      throw error
    }
    tell?.(rebuilder.rows, last[0])
  }
}

/** Ranges before and behind the current generation, in every section, that hold a row. */
async function otherGenerations(view: DiskView, generation: number): Promise<readonly KeyRange[]> {
  const ranges: KeyRange[] = []
  for (const section of [Section.events, Section.marks, Section.nodes]) {
    const before = { gte: sectionKey(section, 0), lt: sectionKey(section, generation) }
    const behind = { gte: sectionKey(section, generation + 1), lt: Buffer.from([section + 1]) }
    for (const range of [before, behind]) {
      const found = await view.entries(range.gte, range.lt, { limit: 1 })
      if (found.length > 0) ranges.push(range)
    }
  }
  return ranges
}

async function deleteOrphans(disk: Disk, orphans: readonly Buffer[]): Promise<void> {
  for (let at = 0; at < orphans.length; at += SLICE_ROWS) {
    const rows: Row[] = orphans.slice(at, at + SLICE_ROWS).map((key) => ({ type: 'del', key }))
    await disk.write(rows, false)
  }
}
