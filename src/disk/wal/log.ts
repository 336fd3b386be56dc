/**
 * The write-ahead log, which appends entries and log metadata to segment files.
 *
 * It orders the records, rotates segments, and tracks which segments are still needed and where long entries are stored. The record format
 * is in `record.ts`, and recovery in `recover.ts`. `../storage.ts` deletes segments, since the history may need them for longer.
 */
import type { Entry, Index } from '../../raft/types.ts'
import type { LogMetadata, LogMetadataChanges, LogWrite } from '../../replica/disk.ts'
import type { Damage } from '../../store/errors.ts'
import { emptyIfDamaged, LAST_WRITES_LOST } from '../errors.ts'
import type { AppendFile, ByteRange, Files, SyncMarkFile, Throttle } from '../files.ts'
import { ENTRY_HEADER_BYTES } from './entries.ts'
import { encodeRecord, readSegment, type SegmentName, segmentPath, segmentsIn, WAL_FOLDER } from './record.ts'
import { findGap, type RecoveredLog, type WalSegment, withChanges } from './recover.ts'
import { SYNC_MARK_FILE } from './sync-mark.ts'

/** Shorter values are copied into the history, because looking them up in the log would cost more. */
export const REFERENCED_BYTES_MIN = 512
/** Records up to this size are encoded into a reused buffer. */
const SCRATCH_BYTES_MAX = 1024 * 1024
const DONE = Promise.resolve()

/** The location of an entry's data in the log. */
export interface EntryLocation extends ByteRange {
  readonly segment: SegmentName
  readonly checksum: number
}

export interface LogParts {
  readonly files: Files
  /** A new segment is started once the current one reaches this size. */
  readonly segmentBytes: number
  /** 32 random bits. */
  readonly salt: () => number
}

type LiveSegment = WalSegment & { readonly locations: Map<Index, EntryLocation> }

export class WriteAheadLog {
  readonly #parts: LogParts
  readonly #scratch: Buffer
  /** The segments that are still needed, in order. The last one is being written. */
  #segments: LiveSegment[]
  #metadata: LogMetadata
  /** Metadata changes that will be written with the next synced record. */
  #pendingMetadata: LogMetadataChanges | undefined
  #sequence: number
  #syncMark: SyncMarkFile | undefined
  #tail: AppendFile | undefined
  #isRotationRequested = false
  /** Settles when all writes so far have settled. It stays rejected once a write has failed, so that nothing is written after a gap. */
  #written: Promise<void> = DONE
  #writesInFlight = 0
  #writtenBytes = 0
  /** The highest index that has a recorded location. */
  #locatedIndexMax: Index = 0

  constructor(parts: LogParts, { metadata, segments, sequence }: RecoveredLog) {
    this.#parts = parts
    this.#scratch = Buffer.allocUnsafeSlow(Math.min(parts.segmentBytes, SCRATCH_BYTES_MAX))
    this.#metadata = metadata
    this.#sequence = sequence
    this.#segments = segments.map((segment) => ({ ...segment, locations: new Map() }))
  }

  get metadata(): LogMetadata {
    return this.#metadata
  }

  /** The bytes written since the log was opened. */
  get writtenBytes(): number {
    return this.#writtenBytes
  }

  /** Recovery will not read the segments before this one. */
  get firstSegment(): number {
    return this.#segments[0]?.number ?? 0
  }

  /** Truncates a torn tail and syncs the rest, since a killed process may have left its last record unsynced. */
  async resume(): Promise<void> {
    const { files } = this.#parts
    const last = this.#segments.at(-1)
    this.#syncMark = await files.openSyncMark(WAL_FOLDER)
    if (last !== undefined) this.#tail = await files.openToAppend(segmentPath(last), last.length)
  }

  /** See `Disk.write`. */
  write({ metadata, entries = [], discardsEarlierEntries = false }: LogWrite, sync: boolean): Promise<void> {
    if (Object.keys(metadata).length > 0) {
      this.#metadata = withChanges(this.#metadata, metadata)
      this.#pendingMetadata = { ...this.#pendingMetadata, ...metadata }
    }
    if (!sync) return DONE
    if (this.#pendingMetadata === undefined && entries.length === 0) return this.#written
    const write = { metadata: this.#pendingMetadata ?? {}, entries, discardsEarlierEntries }
    const fullMetadata = this.#metadata
    this.#pendingMetadata = undefined
    this.#writesInFlight += 1
    this.#written =
      this.#writesInFlight === 1
        ? this.#writeRecord(write, fullMetadata)
        : this.#written.then(() => this.#writeRecord(write, fullMetadata))
    // The caller receives any failure. The stored promise must not cause an unhandled rejection.
    this.#written.catch(() => {})
    return this.#written
  }

  /** Makes the next record start a new segment, and recreates the sync mark (the file that counts the synced records) if it was deleted. */
  rotate(): void {
    this.#isRotationRequested = true
  }

  /** The location of a long entry that this process wrote, as long as the log still needs its segment. */
  locationOf(index: Index): EntryLocation | undefined {
    if (index > this.#locatedIndexMax) return undefined
    return this.#segments.findLast(({ locations }) => locations.has(index))?.locations.get(index)
  }

  /** Whether the files of all segments, or of the last `count`, still exist. Writes to a deleted file would succeed unnoticed. */
  async segmentsExist(count = this.#segments.length): Promise<boolean> {
    const before = this.#segments.slice(-count)
    const found = new Set(segmentsIn(await this.#parts.files.list(WAL_FOLDER)).map(segmentPath))
    return before.every((segment) => found.has(segmentPath(segment)) || !this.#segments.includes(segment))
  }

  /** Rereads the segments. @returns the first damage that recovery would find. */
  async verify(throttle: Throttle): Promise<Damage | undefined> {
    const { files } = this.#parts
    const damage = (file: string, what: string): Damage => ({ file, what, missing: LAST_WRITES_LOST })
    for (const segment of [...this.#segments]) {
      const { length, salt } = segment
      const path = segmentPath(segment)
      const bytes = await files.read(path).catch(emptyIfDamaged)
      const at = findGap(readSegment(bytes.subarray(0, length), salt), length)
      if (at !== undefined && this.#segments.includes(segment)) {
        return damage(path, `the record at byte ${at} is not what was written`)
      }
      await throttle(length)
    }
    const hasSyncMark = (await files.readSyncMark(WAL_FOLDER)) !== undefined
    return hasSyncMark ? undefined : damage(`${WAL_FOLDER}/${SYNC_MARK_FILE}`, 'it is missing or damaged')
  }

  /** Writes the pending metadata, and closes the files. */
  async close(): Promise<void> {
    try {
      if (this.#syncMark !== undefined) await this.write({ metadata: {} }, true)
    } finally {
      await Promise.all([this.#tail?.close(), this.#syncMark?.close()])
    }
  }

  async #writeRecord(
    { metadata, entries, discardsEarlierEntries }: Required<LogWrite>,
    fullMetadata: LogMetadata,
  ): Promise<void> {
    const beganMs = performance.now()
    const length = this.#segments.at(-1)?.length
    const isFull = length === undefined || length >= this.#parts.segmentBytes || (discardsEarlierEntries && length > 0)
    if (isFull || this.#isRotationRequested) await this.#beginSegment()
    const segment = this.#segments.at(-1) as LiveSegment
    const position = segment.length
    const start = fullMetadata.logStart?.index ?? 0
    const first =
      (discardsEarlierEntries ? undefined : this.#segments.find(({ indexMax }) => indexMax > start)) ?? segment
    const sequence = this.#sequence + 1
    const record = { sequence, firstSegment: first.number, metadata: position === 0 ? fullMetadata : metadata, entries }
    const { bytes, entriesAt } = encodeRecord(record, segment.salt, position, this.#scratch)
    await (this.#tail as AppendFile).append(bytes)

    this.#sequence = sequence
    this.#writesInFlight -= 1
    this.#writtenBytes += bytes.length
    segment.length += bytes.length
    this.#indexEntries(segment, entries, position + entriesAt)
    if (first !== this.#segments[0]) this.#segments = this.#segments.slice(this.#segments.indexOf(first))
    this.#syncMark?.record(sequence, performance.now() - beganMs)
    // Sync the mark so that the loss of a whole segment is detected even after a power cut.
    if (position === 0) this.#syncMark?.sync()
  }

  async #beginSegment(): Promise<void> {
    const { files, salt } = this.#parts
    if (this.#isRotationRequested) {
      this.#isRotationRequested = false
      const old = this.#syncMark
      this.#syncMark = undefined
      await old?.close()
      this.#syncMark = await files.openSyncMark(WAL_FOLDER)
    }
    const last = this.#segments.at(-1)
    // Recovery tolerates at most one empty segment at the end.
    if (last?.length === 0) return
    const name = { number: (last?.number ?? 0) + 1, salt: salt() }
    const [file] = await Promise.all([files.openToAppend(segmentPath(name), 0), this.#tail?.close()])
    this.#tail = file
    this.#segments.push({ ...name, length: 0, indexMax: 0, locations: new Map() })
  }

  #indexEntries(segment: LiveSegment, entries: readonly Entry[], position: number): void {
    const name = { number: segment.number, salt: segment.salt }
    let from = position
    for (const { index, data, checksum } of entries) {
      from += ENTRY_HEADER_BYTES
      if (data.length >= REFERENCED_BYTES_MIN) {
        segment.locations.set(index, { segment: name, from, length: data.length, checksum })
        this.#locatedIndexMax = Math.max(this.#locatedIndexMax, index)
      }
      from += data.length
      if (index > segment.indexMax) segment.indexMax = index
    }
  }
}
