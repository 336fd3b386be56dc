/**
 * A LevelDB that takes large, synced batches.
 *
 * Owns: its settings, and the one batch that is used again and again. Leaves to others: reading it (`read.ts`).
 */
import { join } from 'node:path'
import type { ClassicLevel } from 'classic-level'
import { type DatabaseOptions, Level } from 'level'
import { syncFolder } from '../../platform/sync-folder.ts'
import { ANY_KEY, dataDamaged, diskFailed } from '../errors.ts'
import type { Table } from '../files.ts'
import { roomOf } from '../usage.ts'
import { CURRENT, namesIn, type Place, readCurrent } from './verify.ts'

/** What `Level` is on Node.js. Its own type has only what browsers have too, and so no `compactRange`. */
export type LevelDb = ClassicLevel<Buffer, Buffer>

/**
 * `_write` is private, which is why `classic-level` is pinned. After the public `write` a batch cannot be used again, and keeps its megabytes
 * until a full garbage collection. That costs over a tenth in the benchmark's row `memory`.
 */
type ReusableBatch = ReturnType<LevelDb['batch']> & { _write(options: { readonly sync: boolean }): Promise<void> }

/**
 * Tables that LevelDB keeps at hand. It maps so many into memory and closes their files at once; with more it would keep files open,
 * and the reserve of `server/start/open-files.ts` counts on it that it does not.
 */
const TABLES_MAX = 1000

/** How much LevelDB gathers before it writes a table. It keeps several such tables, and on a small disk these must not be all there is. */
const WRITE_BUFFER_BYTES_MAX = 32 * 1024 * 1024
const WRITE_BUFFER_BYTES_MIN = 256 * 1024
/** Of the disk. */
const WRITE_BUFFER_PART = 1 / 64
/** A start has to sort the rows that are in no table, so LevelDB is made to write one after so many. */
const JOURNAL_ROWS_MAX = 16 * 1024
/** A batch keeps its memory for the next use. After a larger one it is given up. */
const KEPT_BATCH_BYTES_MAX = 64 * 1024 * 1024

/** In front of every key, and behind. */
const FIRST_KEY = Buffer.from([0])
const LAST_KEY = Buffer.from([0xff])

/** Not open yet. */
export function levelAt({ directory, folder }: Place, options: DatabaseOptions<Buffer, Buffer>): LevelDb {
  const fixed = { keyEncoding: 'buffer', valueEncoding: 'buffer', maxOpenFiles: TABLES_MAX }
  return new Level<Buffer, Buffer>(join(directory, folder), { ...fixed, ...options }) as LevelDb
}

export async function openTable(place: Place, isNew: boolean): Promise<Table> {
  const { directory } = place
  const part = Math.floor(((await roomOf(directory))?.allBytes ?? Number.POSITIVE_INFINITY) * WRITE_BUFFER_PART)
  const writeBufferSize = Math.max(WRITE_BUFFER_BYTES_MIN, Math.min(WRITE_BUFFER_BYTES_MAX, part))
  const db = levelAt(place, { createIfMissing: isNew, writeBufferSize })
  try {
    await db.open()
  } catch (error) {
    if (!isNew) await checkCurrent(place)
    throw error
  }
  return new LevelTable(place, db)
}

/** LevelDB's own errors do not say that this is damage. */
async function checkCurrent(place: Place): Promise<void> {
  const names = await namesIn(place)
  const name = await readCurrent(place, names)
  if (name !== undefined && names.includes(name)) return
  const what = 'it is missing, or names no file that is there'
  throw dataDamaged(place.directory, { file: join(place.folder, CURRENT), what, missing: ANY_KEY })
}

class LevelTable implements Table {
  readonly #place: Place
  readonly #db: LevelDb
  #batch: ReusableBatch
  #batchBytes = 0
  #journalRows = 0

  constructor(place: Place, db: LevelDb) {
    this.#place = place
    this.#db = db
    this.#batch = this.#newBatch()
  }

  put(key: Buffer, value: Buffer): void {
    // The public methods throw once the database is closed. `write` reports that as a failure of the disk.
    if (this.#db.status === 'open') this.#batch.put(key, value)
    this.#batchBytes += key.length + value.length
    this.#journalRows += 1
  }

  del(key: Buffer): void {
    if (this.#db.status === 'open') this.#batch.del(key)
    this.#batchBytes += key.length
    this.#journalRows += 1
  }

  async write(): Promise<void> {
    const { directory, folder } = this.#place
    try {
      // The private method leaves this check to its caller, and would crash the process.
      if (this.#db.status !== 'open') throw new Error('the database is not open')
      await this.#batch._write({ sync: true })
      // LevelDB does not sync the name of a new journal.
      await syncFolder(join(directory, folder))
      if (this.#batchBytes > KEPT_BATCH_BYTES_MAX) {
        await this.#batch.close()
        this.#batch = this.#newBatch()
      } else this.#batch.clear()
      this.#batchBytes = 0
      if (this.#journalRows < JOURNAL_ROWS_MAX) return
      this.#journalRows = 0
      // Merging an empty range writes the table, and nothing else.
      await this.#db.compactRange(FIRST_KEY, FIRST_KEY)
    } catch (error) {
      throw diskFailed(directory, 'write to', error)
    }
  }

  compact(): Promise<void> {
    return this.#db.compactRange(FIRST_KEY, LAST_KEY)
  }

  hold(): () => Promise<void> {
    // As long as there is an iterator, LevelDB deletes none of the tables that it would read.
    const iterator = this.#db.keys()
    return () => iterator.close()
  }

  close(): Promise<void> {
    return this.#db.close()
  }

  #newBatch(): ReusableBatch {
    return this.#db.batch() as ReusableBatch
  }
}
