/**
 * What the log on a disk says at a start.
 *
 * Owns: telling a torn end from damage, and which entries and facts count. Changes nothing. Leaves to others: the bytes (`record.ts`),
 * whether entries in front of a hole are still needed (`../saved-state.ts`).
 *
 * Each record was synced before the next began, so a power cut can tear only the last. A record that is not whole is therefore damaged if
 * the mark counts it, or if the head of a later one is there.
 */
import type { Entry, Index } from '../../raft/types.ts'
import type { LogMetadata, LogMetadataChanges } from '../../replica/disk.ts'
import type { Damage } from '../../store/errors.ts'
import { LAST_WRITES } from '../errors.ts'
import type { Files } from '../files.ts'
import { readSegment, type SegmentContents, type SegmentName, segmentPath, segmentsIn, WAL_FOLDER } from './record.ts'
import { MARK_FILE } from './sync-mark.ts'

/** A segment that the log needs. */
export interface Segment extends SegmentName {
  /** Up to the end of its last sound record. */
  length: number
  /** The highest index of any entry in it. 0: it has none. */
  indexMax: Index
}

export interface RecoveredLog {
  readonly facts: LogMetadata
  /** Contiguous, and maybe from before the log's start. After a hole only those behind it. */
  readonly entries: readonly Entry[]
  readonly segments: readonly Segment[]
  /** Of the last record. */
  readonly sequence: number
  /** Records that are lost in front of the last segment. The facts are known without them. */
  readonly hole: Damage | undefined
}

type Read = SegmentName & SegmentContents

/** The log of a new disk. */
export const NO_LOG: RecoveredLog = { facts: {}, entries: [], segments: [], sequence: 0, hole: undefined }

/** @throws StoreError MUSTER_DATA_DAMAGED or MUSTER_DATA_DIR_UNUSABLE. */
export async function recoverLog(files: Files): Promise<RecoveredLog> {
  const damaged = (file: string, what: string): Error => files.damaged({ file, what, missing: LAST_WRITES })
  const marked = await files.readMark(WAL_FOLDER)
  if (marked === undefined) {
    const what = 'it is missing or damaged, so nobody can tell whether the last writes are there'
    throw damaged(`${WAL_FOLDER}/${MARK_FILE}`, what)
  }
  const names = segmentsIn(await files.list(WAL_FOLDER))
  const read: Read[] = []
  const readNext = async (): Promise<Read | undefined> => {
    const name = names.pop()
    if (name !== undefined) read.unshift({ ...name, ...readSegment(await files.read(segmentPath(name)), name.salt) })
    return name && read[0]
  }
  let tail = await readNext()
  // A segment is made before its first record is written.
  if (tail?.records.length === 0) tail = await readNext()
  const last = tail?.records.at(-1)
  const sequence = last?.sequence ?? 0
  const known = Math.max(marked, ...read.map(({ sequenceMax }) => sequenceMax - 1))
  if (known > sequence) {
    const newest = read.at(-1)
    const what = `it ends with record ${sequence}, and record ${known} was on the disk`
    throw damaged(newest === undefined ? WAL_FOLDER : segmentPath(newest), what)
  }
  if (tail !== undefined) {
    const at = last === undefined ? 0 : holeIn(tail)
    if (at !== undefined) throw damaged(segmentPath(tail), `the record at byte ${at} is not what was written`)
  }
  while (last !== undefined && (names.at(-1)?.number ?? 0) >= last.firstSegment) await readNext()
  const facts = tail?.records.reduce<LogMetadata>((all, record) => withChanges(all, record.facts), {}) ?? {}
  return { facts, sequence, segments: read.map(segmentOf), ...entriesOf(read, last?.firstSegment) }
}

export function withChanges(facts: LogMetadata, changes: LogMetadataChanges): LogMetadata {
  const all = { ...facts, ...changes }
  for (const name in changes) if (all[name as keyof LogMetadata] === null) delete all[name as keyof LogMetadata]
  return all as LogMetadata
}

/** Where the first record begins that is not sound, if a sound one follows or the segment should reach `length`. */
export function holeIn({ records }: SegmentContents, length = 0): number | undefined {
  let at = 0
  for (const { from, to } of records) {
    if (from !== at) return at
    at = to
  }
  return at < length ? at : undefined
}

/** Adds entries to contiguous ones. They replace those of the same index and later; after a gap, all of them. */
export function appendEntries(entries: Entry[], more: readonly Entry[]): void {
  const [first] = more
  if (first === undefined) return
  const kept = first.index - (entries[0]?.index ?? first.index)
  entries.length = kept >= 0 && kept <= entries.length ? kept : 0
  for (const entry of more) entries.push(entry)
}

function segmentOf({ number, salt, records }: Read): Segment {
  const indexMax = records.reduce((max, { entries }) => Math.max(max, entries.at(-1)?.index ?? 0), 0)
  return { number, salt, length: records.at(-1)?.to ?? 0, indexMax }
}

function entriesOf(read: readonly Read[], firstSegment: number | undefined): Pick<RecoveredLog, 'entries' | 'hole'> {
  const entries: Entry[] = []
  let hole: Damage | undefined
  const lose = (file: string, what: string): void => {
    hole = { file, what, missing: LAST_WRITES }
    entries.length = 0
  }
  if (firstSegment !== undefined && read[0]?.number !== firstSegment) {
    lose(WAL_FOLDER, `its segment ${firstSegment} is missing`)
  }
  let next: number | undefined
  for (const segment of read) {
    const path = segmentPath(segment)
    if (segment.records.length === 0 && segment !== read.at(-1)) lose(path, 'it holds no intact record')
    for (const { sequence, from, entries: more } of segment.records) {
      if (next === undefined ? from > 0 : sequence !== next) lose(path, `records in front of byte ${from} are lost`)
      appendEntries(entries, more)
      next = sequence + 1
    }
  }
  return { entries, hole }
}
