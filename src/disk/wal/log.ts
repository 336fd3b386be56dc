/**
 * The write-ahead log: entries and facts, appended to segment files.
 *
 * Owns: the order of records, when a segment ends, which segments the log still needs, and where long entries lie in them. Leaves to others:
 * the bytes (`record.ts`), reading at a start (`recover.ts`), deleting segments, which the history may need for longer (`../storage.ts`).
 */
import type { Entry, Index } from '../../raft/types.ts'
import type { LogMetadata, LogMetadataChanges, LogWrite } from '../../replica/disk.ts'
import type { Damage } from '../../store/errors.ts'
import { emptyIfDamaged, LAST_WRITES } from '../errors.ts'
import type { AppendFile, Files, Mark, Pace, Range } from '../files.ts'
import { ENTRY_HEAD_BYTES } from './entries.ts'
import { encodeRecord, readSegment, type SegmentName, segmentPath, segmentsIn, WAL_FOLDER } from './record.ts'
import { holeIn, type RecoveredLog, type Segment, withChanges } from './recover.ts'
import { MARK_FILE } from './sync-mark.ts'

/** A shorter value is copied into the history. Finding it in the log would cost more. */
export const REFERRED_BYTES_MIN = 512
/** Records up to this size are built in the same memory each time. */
const ROOM_BYTES_MAX = 1024 * 1024
const DONE = Promise.resolve()

/** Where the data of an entry lie. */
export interface EntryPlace extends Range {
  readonly segment: SegmentName
  readonly checksum: number
}

export interface LogParts {
  readonly files: Files
  /** A segment ends with the record that reaches so many bytes. */
  readonly segmentBytes: number
  /** 32 random bits. */
  readonly salt: () => number
}

type Needed = Segment & { readonly places: Map<Index, EntryPlace> }

export class WriteAheadLog {
  readonly #parts: LogParts
  readonly #room: Buffer
  /** In order. The last is being written. */
  #segments: Needed[]
  #facts: LogMetadata
  /** Changes that wait for a synced write. */
  #waiting: LogMetadataChanges | undefined
  #sequence: number
  #mark: Mark | undefined
  #tail: AppendFile | undefined
  #wantsFreshFiles = false
  /** Settles when every write so far has; rejects for good once one has failed, so that nothing is kept beyond a gap. */
  #written: Promise<void> = DONE
  #underWay = 0
  #writtenBytes = 0
  /** No later entry is long. */
  #placedIndexMax: Index = 0

  constructor(parts: LogParts, { facts, segments, sequence }: RecoveredLog) {
    this.#parts = parts
    this.#room = Buffer.allocUnsafeSlow(Math.min(parts.segmentBytes, ROOM_BYTES_MAX))
    this.#facts = facts
    this.#sequence = sequence
    this.#segments = segments.map((segment) => ({ ...segment, places: new Map() }))
  }

  get facts(): LogMetadata {
    return this.#facts
  }

  /** Since it was opened. */
  get writtenBytes(): number {
    return this.#writtenBytes
  }

  /** No start will read the segments before this one. */
  get firstSegment(): number {
    return this.#segments[0]?.number ?? 0
  }

  /** Cuts a torn end off, and syncs the rest: a process that was killed may have left its last record unsynced. */
  async resume(): Promise<void> {
    const { files } = this.#parts
    const last = this.#segments.at(-1)
    this.#mark = await files.openMark(WAL_FOLDER)
    if (last !== undefined) this.#tail = await files.openToAppend(segmentPath(last), last.length)
  }

  /** See `Disk.write`. */
  write({ metadata: facts, entries = [], startsAnew = false }: LogWrite, sync: boolean): Promise<void> {
    if (Object.keys(facts).length > 0) {
      this.#facts = withChanges(this.#facts, facts)
      this.#waiting = { ...this.#waiting, ...facts }
    }
    if (!sync) return DONE
    if (this.#waiting === undefined && entries.length === 0) return this.#written
    const write = { metadata: this.#waiting ?? {}, entries, startsAnew }
    const all = this.#facts
    this.#waiting = undefined
    this.#underWay += 1
    this.#written = this.#underWay === 1 ? this.#send(write, all) : this.#written.then(() => this.#send(write, all))
    // Whoever asked hears of a failure; the chain itself must not count as unhandled.
    this.#written.catch(() => {})
    return this.#written
  }

  /** The next record begins a segment. The mark is made anew if it is gone. */
  renew(): void {
    this.#wantsFreshFiles = true
  }

  /** Of a long entry that this process has written, while the log needs its segment. */
  placeOf(index: Index): EntryPlace | undefined {
    if (index > this.#placedIndexMax) return undefined
    return this.#segments.findLast(({ places }) => places.has(index))?.places.get(index)
  }

  /** Whether its segments, or the last so many, still have their names. Writes to a file that was deleted succeed. */
  async isInPlace(count = this.#segments.length): Promise<boolean> {
    const before = this.#segments.slice(-count)
    const found = new Set(segmentsIn(await this.#parts.files.list(WAL_FOLDER)).map(segmentPath))
    return before.every((segment) => found.has(segmentPath(segment)) || !this.#segments.includes(segment))
  }

  /** Reads the segments again. @returns the first thing that a start would miss. */
  async verify(pace: Pace): Promise<Damage | undefined> {
    const { files } = this.#parts
    const damage = (file: string, what: string): Damage => ({ file, what, missing: LAST_WRITES })
    for (const segment of [...this.#segments]) {
      const { length, salt } = segment
      const path = segmentPath(segment)
      const bytes = await files.read(path).catch(emptyIfDamaged)
      const at = holeIn(readSegment(bytes.subarray(0, length), salt), length)
      if (at !== undefined && this.#segments.includes(segment)) {
        return damage(path, `the record at byte ${at} is not what was written`)
      }
      await pace(length)
    }
    const isMarked = (await files.readMark(WAL_FOLDER)) !== undefined
    return isMarked ? undefined : damage(`${WAL_FOLDER}/${MARK_FILE}`, 'it is missing or damaged')
  }

  /** Writes what waits, and closes. */
  async close(): Promise<void> {
    try {
      if (this.#mark !== undefined) await this.write({ metadata: {} }, true)
    } finally {
      await Promise.all([this.#tail?.close(), this.#mark?.close()])
    }
  }

  async #send({ metadata: facts, entries, startsAnew }: Required<LogWrite>, all: LogMetadata): Promise<void> {
    const beganMs = performance.now()
    const length = this.#segments.at(-1)?.length
    const isFull = length === undefined || length >= this.#parts.segmentBytes || (startsAnew && length > 0)
    if (isFull || this.#wantsFreshFiles) await this.#beginSegment()
    const segment = this.#segments.at(-1) as Needed
    const position = segment.length
    const start = all.logStart?.index ?? 0
    const first = (startsAnew ? undefined : this.#segments.find(({ indexMax }) => indexMax > start)) ?? segment
    const sequence = this.#sequence + 1
    const record = { sequence, firstSegment: first.number, metadata: position === 0 ? all : facts, entries }
    const { bytes, entriesAt } = encodeRecord(record, segment.salt, position, this.#room)
    await (this.#tail as AppendFile).append(bytes)

    this.#sequence = sequence
    this.#underWay -= 1
    this.#writtenBytes += bytes.length
    segment.length += bytes.length
    this.#noteEntries(segment, entries, position + entriesAt)
    if (first !== this.#segments[0]) this.#segments = this.#segments.slice(this.#segments.indexOf(first))
    this.#mark?.note(sequence, performance.now() - beganMs)
    // So the loss of a whole segment shows even after a power cut.
    if (position === 0) this.#mark?.sync()
  }

  async #beginSegment(): Promise<void> {
    const { files, salt } = this.#parts
    if (this.#wantsFreshFiles) {
      this.#wantsFreshFiles = false
      const old = this.#mark
      this.#mark = undefined
      await old?.close()
      this.#mark = await files.openMark(WAL_FOLDER)
    }
    const last = this.#segments.at(-1)
    // A start allows for one empty segment at the end, and no more.
    if (last?.length === 0) return
    const name = { number: (last?.number ?? 0) + 1, salt: salt() }
    const [file] = await Promise.all([files.openToAppend(segmentPath(name), 0), this.#tail?.close()])
    this.#tail = file
    this.#segments.push({ ...name, length: 0, indexMax: 0, places: new Map() })
  }

  #noteEntries(segment: Needed, entries: readonly Entry[], position: number): void {
    const name = { number: segment.number, salt: segment.salt }
    let from = position
    for (const { index, data, checksum } of entries) {
      from += ENTRY_HEAD_BYTES
      if (data.length >= REFERRED_BYTES_MIN) {
        segment.places.set(index, { segment: name, from, length: data.length, checksum })
        this.#placedIndexMax = Math.max(this.#placedIndexMax, index)
      }
      from += data.length
      if (index > segment.indexMax) segment.indexMax = index
    }
  }
}
