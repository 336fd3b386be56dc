/**
 * A LevelDB that takes large, synced batches.
 *
 * Owns: its settings, and the one batch that is used again and again. Leaves to others: reading it (`read.ts`).
 */
import { join } from 'node:path'
import type { ClassicLevel } from 'classic-level'
import { type DatabaseOptions, Level } from 'level'
import { syncFolder } from '../../platform/sync-folder.ts'
import { ANY_KEY, dataDamaged, diskFailed, isMissing } from '../errors.ts'
import type { Table } from '../files.ts'
import { sizeOfFiles } from '../usage.ts'
import { checkCopy, copyLevel } from './copy.ts'
import { MANIFEST, namesIn, type Place } from './verify.ts'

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

/** Of the write buffer: by so much LevelDB's `LOG` and `MANIFEST` may grow. */
const RECORDS_PART = 1 / 8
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

/** See `Files.openTable`. @param writeBufferSize How much LevelDB gathers before it writes a table. */
export async function openTable(place: Place, original: Place | undefined, writeBufferSize: number): Promise<Table> {
  let db: LevelDb | undefined
  try {
    const journalRows = original === undefined ? [] : await copyLevel(original, place)
    db = levelAt(place, { createIfMissing: original === undefined, writeBufferSize })
    await db.open()
    await checkCopy(place, db, journalRows)
    // LevelDB does not sync the name of its new `CURRENT`. For a new table, the first batch does.
    if (original !== undefined) await syncFolder(join(place.directory, place.folder))
    const names = (await namesIn(place)).filter((name) => name === 'LOG' || MANIFEST.test(name))
    const paths = names.map((name) => join(place.directory, place.folder, name))
    return new LevelTable(place, db, { paths, bytesMax: (await sizeOfFiles(paths)) + writeBufferSize * RECORDS_PART })
  } catch (error) {
    await db?.close()
    throw failure(place, error)
  }
}

/** Memory still has what a missing file held, so that is damage to be repaired. */
function failure({ directory, folder }: Place, error: unknown): Error {
  if (!isMissing(error)) return diskFailed(directory, 'write to', error)
  return dataDamaged(directory, { file: folder, what: 'files of it are missing', missing: ANY_KEY }, error)
}

/** The files in which LevelDB notes what it does. */
interface Records {
  readonly paths: readonly string[]
  readonly bytesMax: number
}

class LevelTable implements Table {
  isWorn = false
  readonly #place: Place
  readonly #db: LevelDb
  readonly #records: Records
  #batch: ReusableBatch
  #batchBytes = 0
  #journalRows = 0

  constructor(place: Place, db: LevelDb, records: Records) {
    this.#place = place
    this.#db = db
    this.#records = records
    this.#batch = this.#newBatch()
  }

  get(key: Buffer): Promise<Buffer | undefined> {
    return this.#db.get(key).catch((error: unknown) => Promise.reject(failure(this.#place, error)))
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
      this.isWorn = (await sizeOfFiles(this.#records.paths)) > this.#records.bytesMax
      if (this.#journalRows < JOURNAL_ROWS_MAX) return
      this.#journalRows = 0
      // Merging an empty range writes the table, and nothing else.
      await this.#db.compactRange(FIRST_KEY, FIRST_KEY)
    } catch (error) {
      throw failure(this.#place, error)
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
