/**
 * The rows of a LevelDB at one moment.
 *
 * Owns: the snapshot and its iterators. A read that goes on behind the last one uses the same iterator. Even a closed iterator keeps its last
 * rows until a full garbage collection, which then frees all of them at once: after a million rows that held the loop for 400 ms.
 */
import { setImmediate as inNextPass } from 'node:timers/promises'
import type { DiskEntry, DiskView, EntriesOptions } from '../store/ports.ts'
import { keyAfter } from '../store/rows.ts'
import { diskFailed } from './errors.ts'
import type { LevelDb } from './level-types.ts'
import { unsealOrFail } from './row-checksum.ts'

const ENTRIES_BYTES_DEFAULT = 1024 * 1024

type Snapshot = ReturnType<LevelDb['snapshot']>

/** Where a read has stopped. */
interface Cursor {
  readonly iterator: { nextv(size: number): Promise<DiskEntry[]>; close(): Promise<void> }
  readonly lt: Buffer
  readonly bytesMax: number
  /** Where the next read begins, if it goes on. */
  gte: Buffer
  /** Sealed rows that LevelDB has handed over, and that no read had room for yet. */
  left: readonly DiskEntry[]
}

export class LevelView implements DiskView {
  readonly #directory: string
  readonly #db: LevelDb
  readonly #snapshot: Promise<Snapshot>
  /** Of the last read. Undefined while a read uses it. */
  #resting: Cursor | undefined
  #isClosed = false

  /** @param stored the view shows the moment at which this resolves. */
  constructor(directory: string, db: LevelDb, stored: Promise<void>) {
    this.#directory = directory
    this.#db = db
    this.#snapshot = stored.then(() => db.snapshot())
    // The first read reports a failure, if there is a read.
    this.#snapshot.catch(ignore)
  }

  async entries(gte: Buffer, lt: Buffer, options: EntriesOptions): Promise<DiskEntry[]> {
    const { limit, bytesMax = ENTRIES_BYTES_DEFAULT, reverse = false } = options
    let toClose: Cursor | undefined
    try {
      const snapshot = await this.#snapshot
      const resumed = reverse ? undefined : this.#resume(gte, lt, bytesMax)
      const cursor = resumed ?? this.#begin(snapshot, gte, lt, bytesMax, reverse)
      toClose = cursor
      const entries = await this.#read(cursor, limit)
      if (entries.length > 0 && !reverse && !this.#isClosed) [toClose, this.#resting] = [this.#resting, cursor]
      return entries
    } catch (error) {
      throw diskFailed(this.#directory, 'read', error)
    } finally {
      await toClose?.iterator.close()
    }
  }

  async close(): Promise<void> {
    const resting = this.#resting
    this.#isClosed = true
    this.#resting = undefined
    await Promise.all([resting?.iterator.close(), this.#snapshot.then((snapshot) => snapshot.close(), ignore)])
  }

  #resume(gte: Buffer, lt: Buffer, bytesMax: number): Cursor | undefined {
    const cursor = this.#resting
    if (cursor?.bytesMax !== bytesMax || !cursor.gte.equals(gte) || !cursor.lt.equals(lt)) return undefined
    this.#resting = undefined
    return cursor
  }

  #begin(snapshot: Snapshot, gte: Buffer, lt: Buffer, bytesMax: number, reverse: boolean): Cursor {
    const iterator = this.#db.iterator({ gte, lt, reverse, snapshot, fillCache: false, highWaterMarkBytes: bytesMax })
    return { iterator, lt, bytesMax, gte, left: [] }
  }

  async #read(cursor: Cursor, limit: number): Promise<DiskEntry[]> {
    // One answer of LevelDB can decompress to many megabytes. Without a pause, a reader would get through all of them in one pass of the loop.
    const rows = await (cursor.left.length > 0 ? inNextPass(cursor.left) : cursor.iterator.nextv(limit))
    const entries: DiskEntry[] = []
    let bytes = 0
    for (const [key, sealed] of rows) {
      const value = unsealOrFail(this.#directory, key, sealed)
      entries.push([key, value])
      // LevelDB has counted compressed bytes.
      bytes += key.length + value.length
      if (bytes >= cursor.bytesMax || entries.length === limit) break
    }
    cursor.left = rows.slice(entries.length)
    const last = entries.at(-1)
    if (last !== undefined) cursor.gte = keyAfter(last[0])
    return entries
  }
}

function ignore(): void {}
