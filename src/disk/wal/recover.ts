/**
 * Recovers the log at startup: determines its valid entries and metadata, and distinguishes a torn tail from damage. Modifies nothing.
 *
 * Each record was synced before the next began, so a power cut can tear only the last. An incomplete record is therefore damage if the sync
 * mark (a separate file with the number of synced records) counts it, or if the header of a later record exists. `../saved-state.ts`
 * decides whether entries before a gap are still needed.
 */
import type { Entry, Index } from '../../raft/types.ts'
import type { LogMetadata, LogMetadataChanges } from '../../replica/disk.ts'
import type { Damage } from '../../store/errors.ts'
import { LAST_WRITES_LOST } from '../errors.ts'
import type { Files } from '../files.ts'
import { readSegment, type SegmentContents, type SegmentName, segmentPath, segmentsIn, WAL_FOLDER } from './record.ts'
import { SYNC_MARK_FILE } from './sync-mark.ts'

/** A segment that the log needs. */
export interface WalSegment extends SegmentName {
  /** The length up to the end of the last intact record. */
  length: number
  /** The highest entry index in the segment, or 0 if it has no entries. */
  indexMax: Index
}

export interface RecoveredLog {
  readonly metadata: LogMetadata
  /** Contiguous entries, which may begin before the log's start. If there is a gap, only the entries after it. */
  readonly entries: readonly Entry[]
  readonly segments: readonly WalSegment[]
  /** The sequence number of the last record. */
  readonly sequence: number
  /** Describes records that were lost before the last segment. The log metadata does not depend on them. */
  readonly gap: Damage | undefined
}

type ParsedSegment = SegmentName & SegmentContents

/** The log of a new disk. */
export const NO_LOG: RecoveredLog = { metadata: {}, entries: [], segments: [], sequence: 0, gap: undefined }

/** @throws StoreError MUSTER_DATA_DAMAGED or MUSTER_DATA_DIR_UNUSABLE. */
export async function recoverLog(files: Files): Promise<RecoveredLog> {
  const damaged = (file: string, what: string): Error => files.damageError({ file, what, missing: LAST_WRITES_LOST })
  const syncMarkCount = await files.readSyncMark(WAL_FOLDER)
  if (syncMarkCount === undefined) {
    const what = 'it is missing or damaged, so nobody can tell whether the last writes are there'
    throw damaged(`${WAL_FOLDER}/${SYNC_MARK_FILE}`, what)
  }
  const names = segmentsIn(await files.list(WAL_FOLDER))
  const read: ParsedSegment[] = []
  const readNext = async (): Promise<ParsedSegment | undefined> => {
    const name = names.pop()
    if (name !== undefined) read.unshift({ ...name, ...readSegment(await files.read(segmentPath(name)), name.salt) })
    return name && read[0]
  }
  let tail = await readNext()
  // A segment is made before its first record is written.
  if (tail?.records.length === 0) tail = await readNext()
  const last = tail?.records.at(-1)
  const sequence = last?.sequence ?? 0
  const syncedSequence = Math.max(syncMarkCount, ...read.map(({ sequenceMax }) => sequenceMax - 1))
  if (syncedSequence > sequence) {
    const newest = read.at(-1)
    const what = `it ends with record ${sequence}, and record ${syncedSequence} was on the disk`
    throw damaged(newest === undefined ? WAL_FOLDER : segmentPath(newest), what)
  }
  if (tail !== undefined) {
    const at = last === undefined ? 0 : findGap(tail)
    if (at !== undefined) throw damaged(segmentPath(tail), `the record at byte ${at} is not what was written`)
  }
  while (last !== undefined && (names.at(-1)?.number ?? 0) >= last.firstSegment) await readNext()
  const metadata = tail?.records.reduce<LogMetadata>((all, record) => withChanges(all, record.metadata), {}) ?? {}
  return { metadata, sequence, segments: read.map(segmentOf), ...entriesOf(read, last?.firstSegment) }
}

export function withChanges(metadata: LogMetadata, changes: LogMetadataChanges): LogMetadata {
  const all = { ...metadata, ...changes }
  for (const name in changes) if (all[name as keyof LogMetadata] === null) delete all[name as keyof LogMetadata]
  return all as LogMetadata
}

/** The offset of the first corrupt record, if an intact record follows it or the segment should extend to `length`. */
export function findGap({ records }: SegmentContents, length = 0): number | undefined {
  let at = 0
  for (const { from, to } of records) {
    if (from !== at) return at
    at = to
  }
  return at < length ? at : undefined
}

/**
 * Appends to a contiguous list of entries. The new entries replace existing ones from their first index on. After a gap, they replace all
 * of them.
 */
export function appendEntries(entries: Entry[], more: readonly Entry[]): void {
  const [first] = more
  if (first === undefined) return
  const kept = first.index - (entries[0]?.index ?? first.index)
  entries.length = kept >= 0 && kept <= entries.length ? kept : 0
  for (const entry of more) entries.push(entry)
}

function segmentOf({ number, salt, records }: ParsedSegment): WalSegment {
  const indexMax = records.reduce((max, { entries }) => Math.max(max, entries.at(-1)?.index ?? 0), 0)
  return { number, salt, length: records.at(-1)?.to ?? 0, indexMax }
}

function entriesOf(
  read: readonly ParsedSegment[],
  firstSegment: number | undefined,
): Pick<RecoveredLog, 'entries' | 'gap'> {
  const entries: Entry[] = []
  let gap: Damage | undefined
  const recordGap = (file: string, what: string): void => {
    gap = { file, what, missing: LAST_WRITES_LOST }
    entries.length = 0
  }
  if (firstSegment !== undefined && read[0]?.number !== firstSegment) {
    recordGap(WAL_FOLDER, `its segment ${firstSegment} is missing`)
  }
  let next: number | undefined
  for (const segment of read) {
    const path = segmentPath(segment)
    if (segment.records.length === 0 && segment !== read.at(-1)) recordGap(path, 'it holds no intact record')
    for (const { sequence, from, entries: more } of segment.records) {
      if (next === undefined ? from > 0 : sequence !== next)
        recordGap(path, `records in front of byte ${from} are lost`)
      appendEntries(entries, more)
      next = sequence + 1
    }
  }
  return { entries, gap }
}
