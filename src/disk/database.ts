/**
 * A member's rows in LevelDB: atomic batches in their order, and a checksum on each row.
 *
 * Owns: the boundary where rows get their checksums and lose them, the count that goes with each batch, and the way that a batch takes. Leaves
 * to others: opening the directory and finding damage there (data-directory.ts), which rows there are (store/rows.ts and the replica), when to write
 * (replica/driver.ts), reading at one moment (level-view.ts).
 *
 * A small batch is synced in the ring (ring/), which is quicker than LevelDB. Its rows follow into LevelDB when half the ring is full, or
 * before anybody reads. A large batch goes to LevelDB at once, behind them.
 *
 * Nothing is ever written unsynced. LevelDB does not sync a log file that it leaves for the next one, so after a power
 * cut an unsynced batch could be missing while a later, synced one is there. Rows that need no sync wait in memory
 * instead and go with the next batch that does: one write fewer, and a crash loses a suffix and nothing else.
 */
import type { Disk, DiskView } from '../store/ports.ts'
import type { TakeRows } from '../store/row-block.ts'
import type { RowSpan } from '../store/row-span.ts'
import { type Row, Section } from '../store/rows.ts'
import { type OpenedData, openData, placeOf } from './data-directory.ts'
import { ANY_KEY, dataDamaged, diskFailed, fileUnreadable } from './errors.ts'
import type { LevelDb } from './level-types.ts'
import { LevelView } from './level-view.ts'
import { LevelWriter } from './level-writer.ts'
import { FieldError } from './leveldb/fields.ts'
import { scanTables } from './leveldb/scan.ts'
import { liveRuns } from './leveldb/verify.ts'
import { RING_BATCH_BYTES_MAX, type RingFile } from './ring/ring-file.ts'
import { bytesInRing } from './ring/sectors.ts'
import { headOf, seal, unsealOrFail, unsealShort } from './row-checksum.ts'
import type { SyncMark } from './sync-mark.ts'

const DONE = Promise.resolve()

/** Rows that need no sync wait for a batch that does, up to so many bytes. */
const WAITING_BYTES_MAX = 1024 * 1024

/** Rows that are deleted before the loop gets its turn. */
const CLEARED_KEYS = 1000

/** One member's rows in LevelDB. */
export class Database implements Disk {
  /** What was put right when it was opened, one sentence each, for the operator. */
  readonly notices: readonly string[]
  readonly #directory: string
  readonly #db: LevelDb
  readonly #mark: SyncMark
  readonly #ring: RingFile | undefined
  readonly #level: LevelWriter
  /** Settles when LevelDB has all that stands in the half of the ring that is used next. */
  #otherHalfStored: Promise<void> = DONE
  /** Batches that were handed to the disk, in all of the data's lives. */
  #count: number
  /** Those of them that are on the disk. */
  #syncedCount: number
  /** Bytes of rows that went to LevelDB since it was opened. */
  #writtenBytes = 0
  #isClosing = false
  /** Sealed rows that wait for a synced batch. */
  #waiting: Row[] = []
  #waitingBytes = 0
  /** Settles when every write so far has; rejects for good once one has failed. */
  #written: Promise<void> = DONE

  /** Until the first write. */
  #beyondTables: readonly Row[] | undefined

  private constructor(directory: string, { db, mark, ring, count, notices, beyondTables }: OpenedData) {
    this.#beyondTables = beyondTables
    this.#directory = directory
    this.#db = db
    this.#mark = mark
    this.#ring = ring
    this.#level = new LevelWriter(directory, db)
    this.#count = count
    this.#syncedCount = count
    this.notices = notices
  }

  /**
   * Opens the database in `directory`, which is made (for this user only) when it does not exist.
   *
   * @param meanwhile is called while LevelDB replays its journal on another thread, which leaves this one free.
   * @throws StoreError MUSTER_DATA_DIR_LOCKED, MUSTER_DATA_DIR_FOREIGN, MUSTER_DATA_DIR_UNUSABLE,
   *   MUSTER_DATA_DAMAGED or MUSTER_DATA_FORMAT_NEWER; each message is one sentence for the user.
   */
  static async open(directory: string, meanwhile?: () => void): Promise<Database> {
    return new Database(directory, await openData(directory, meanwhile))
  }

  write(rows: readonly Row[], sync: boolean): Promise<void> {
    try {
      if (rows.length > 0) this.#add(rows)
    } catch (error) {
      return Promise.reject(diskFailed(this.#directory, 'write to', error))
    }
    if (!sync && this.#waitingBytes <= WAITING_BYTES_MAX) return DONE
    return this.#flush()
  }

  /** Goes through the same batches as everything else: a deletion that a crash undid behind a later write would bring old rows back. */
  async clearRange(gte: Buffer, lt: Buffer): Promise<void> {
    await this.#flush()
    await this.#level.store()
    for await (const keys of this.#keys(gte, lt)) {
      await this.write(
        keys.map((key) => ({ type: 'del', key })),
        false,
      )
    }
  }

  view(): DiskView {
    return new LevelView(this.#directory, this.#db, this.#level.store())
  }

  async get(key: Buffer): Promise<Buffer | undefined> {
    await this.#level.store()
    const sealed = await this.#db.get(key).catch((error: unknown) => {
      throw diskFailed(this.#directory, 'read', error)
    })
    return sealed === undefined ? undefined : unsealOrFail(this.#directory, key, sealed)
  }

  async scan(take: (row: RowSpan) => void, sectionMax?: Section, offer?: TakeRows<number>): Promise<boolean> {
    // Making LevelDB write a table of these would mean waiting for the merges that it begins when it opens.
    const newer = this.#beyondTables
    if (newer === undefined) return false
    // As long as there is an iterator, LevelDB deletes none of the tables that it would read.
    const hold = this.#db.keys()
    try {
      const runs = await liveRuns(placeOf(this.#directory))
      await scanTables(runs, unsealing(this.#directory, take, offer), { newer, sectionMax })
      return true
    } catch (error) {
      if (error instanceof FieldError) {
        throw dataDamaged(this.#directory, { file: 'db', what: error.message, missing: ANY_KEY }, error)
      }
      // Tables were merged between the iterator and the look at their list.
      if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return false
      throw fileUnreadable(this.#directory, 'db', error)
    } finally {
      await hold.close()
    }
  }

  /** About how much of the store's rows lies in front of `key`, from 0 to 1. */
  async shareBefore(key: Buffer): Promise<number> {
    const from = Buffer.from([Section.events])
    const ends = [key, Buffer.from([Section.nodes + 1])]
    const [before, all] = await Promise.all(ends.map((to) => this.#db.approximateSize(from, to)))
    return all ? Math.min(1, (before ?? 0) / all) : 0
  }

  /** False: this system cannot write to the ring, so LevelDB syncs every batch itself. */
  get hasRing(): boolean {
    return this.#ring !== undefined
  }

  get writtenBytes(): number {
    return this.#writtenBytes
  }

  /** Bytes of the tables, those included that deletes have freed and LevelDB still keeps. */
  async tableBytes(): Promise<number> {
    return this.#db.approximateSize(Buffer.from([0]), Buffer.from([0xff]))
  }

  /**
   * Writes all tables anew without what was deleted or overwritten, section after section: the disk gets back what they held. Reads and
   * writes go on meanwhile.
   */
  async compact(): Promise<void> {
    await this.#level.store()
    for (const section of Object.values(Section)) {
      if (this.#isClosing) return
      await this.#db.compactRange(Buffer.from([section]), Buffer.from([section + 1]))
    }
  }

  async close(): Promise<void> {
    this.#isClosing = true
    try {
      await this.#flush().finally(() => this.#level.store())
    } finally {
      await this.#ring?.close()
      await this.#mark.close()
      await this.#db.close()
    }
  }

  /** In pieces, all from one iterator, for the reason that `level-view.ts` gives. */
  async *#keys(gte: Buffer, lt: Buffer): AsyncGenerator<readonly Buffer[], void, void> {
    try {
      const iterator = this.#db.keys({ gte, lt, fillCache: false })
      try {
        for (;;) {
          const keys = await iterator.nextv(CLEARED_KEYS)
          if (keys.length === 0) return
          yield keys
        }
      } finally {
        await iterator.close()
      }
    } catch (error) {
      throw diskFailed(this.#directory, 'read', error)
    }
  }

  #add(rows: readonly Row[]): void {
    this.#beyondTables = undefined
    for (const row of rows) {
      const { key } = row
      this.#waiting.push(row.type === 'put' ? { type: 'put', key, value: seal(key, row.value) } : row)
      this.#waitingBytes += row.type === 'put' ? key.length + row.value.length : key.length
    }
  }

  /** Writes what waits; settles when everything handed over so far is on disk. */
  #flush(): Promise<void> {
    const rows = this.#waiting
    if (rows.length === 0) return this.#written
    this.#waiting = []
    this.#writtenBytes += this.#waitingBytes
    this.#waitingBytes = 0
    // One batch at a time. One that failed fails all behind it, so that nothing is kept beyond a gap.
    const isNext = this.#syncedCount === this.#count
    const count = ++this.#count
    const writing = isNext ? this.#send(rows, count) : this.#written.then(() => this.#send(rows, count))
    this.#written = writing
    // Whoever asked hears of a failure; the chain itself must not count as unhandled.
    writing.catch(ignore)
    return writing
  }

  async #send(rows: readonly Row[], count: number): Promise<void> {
    const beganMs = performance.now()
    const ring = this.#ring
    const bytes = bytesInRing(rows)
    try {
      if (this.#level.failure !== undefined) throw this.#level.failure
      if (ring === undefined || bytes > RING_BATCH_BYTES_MAX) {
        await this.#level.write(rows, count)
      } else {
        if (!ring.hasRoomFor(bytes)) await this.#changeHalves(ring)
        await ring.write(rows, count)
        this.#level.gather(rows, count)
      }
    } catch (error) {
      throw diskFailed(this.#directory, 'write to', error)
    }
    this.#syncedCount = count
    this.#mark.note(count, performance.now() - beganMs)
  }

  /** LevelDB takes the full half while the other is written. If it falls behind by a whole half, writes wait for it. */
  async #changeHalves(ring: RingFile): Promise<void> {
    await this.#otherHalfStored
    this.#otherHalfStored = this.#level.store()
    ring.changeHalves()
  }
}

function ignore(): void {}

/** Takes sealed rows, and passes them on as `Disk.scan` says. */
function unsealing(directory: string, take: (row: RowSpan) => void, offer: TakeRows<number> | undefined): TakeRows {
  return (rows, from, to) => {
    let unsealedTo = from
    for (let at = from; at < to; at += 1) {
      if (at >= unsealedTo) unsealedTo = unsealShort(rows, at, to)
      if (offer !== undefined && at < unsealedTo) at = offer(rows, at, unsealedTo)
      if (at === to || rows.sectionOf(at) === Section.format) continue
      const row = rows.span(at)
      if (at === unsealedTo) unsealLong(directory, row)
      take(row)
    }
  }
}

/** Decompresses a row of events only for whoever asks: a start needs the indexes of all events, but only the latest events themselves. */
function unsealLong(directory: string, row: RowSpan): void {
  const found = headOf(row.key(), row.value())
  if (found === undefined) {
    row.setValue(unsealOrFail(directory, row.key(), row.value()))
    return
  }
  const [key, sealed] = [Buffer.from(row.key()), Buffer.from(row.value())]
  row.setHead(found.head, { length: found.length, read: () => unsealOrFail(directory, key, sealed) })
}
