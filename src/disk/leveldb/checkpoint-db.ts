/**
 * Writes a checkpoint's LevelDB in large, synced batches, reusing one batch object. Reading is in `read.ts`.
 */
import { join } from 'node:path'
import type { ClassicLevel } from 'classic-level'
import { type DatabaseOptions, Level } from 'level'
import { syncFolder } from '../../platform/sync-folder.ts'
import { ANY_KEY_MAY_BE_LOST, dataDamaged, diskFailed, isMissing } from '../errors.ts'
import type { CheckpointDb } from '../files.ts'
import { sizeOfFiles } from '../usage.ts'
import { checkCopy, copyLevelDb } from './copy.ts'
import { type DbLocation, MANIFEST, namesIn } from './verify.ts'

/** The actual class of `Level` on Node.js. The declared type has only the methods that browsers support, so it lacks `compactRange`. */
export type LevelDb = ClassicLevel<Buffer, Buffer>

/**
 * `_write` is private, which is why `classic-level` is pinned. After the public `write`, a batch cannot be reused and keeps its megabytes
 * until a full garbage collection. That costs over 10% in the `memory` benchmark.
 */
type ReusableBatch = ReturnType<LevelDb['batch']> & { _write(options: { readonly sync: boolean }): Promise<void> }

/**
 * The size of LevelDB's table cache. Up to this many tables are memory-mapped and their files closed immediately. With more, LevelDB would
 * keep files open, which the descriptor reserve in `server/start/open-files.ts` does not allow for.
 */
const TABLES_MAX = 1000

/** How much LevelDB's LOG and MANIFEST files may grow, as a fraction of the write buffer. */
const META_FILES_FRACTION = 1 / 8
/** Startup has to sort the rows that are not yet in a table, so LevelDB is made to flush a table after this many rows. */
const JOURNAL_ROWS_MAX = 16 * 1024
/** A batch keeps its memory for reuse. After a write larger than this, the batch is discarded. */
const KEPT_BATCH_BYTES_MAX = 64 * 1024 * 1024

/** Keys that sort before and after all real keys. */
const FIRST_KEY = Buffer.from([0])
const LAST_KEY = Buffer.from([0xff])

/** The returned database is not open yet. */
export function createLevelDb({ directory, folder }: DbLocation, options: DatabaseOptions<Buffer, Buffer>): LevelDb {
  const fixed = { keyEncoding: 'buffer', valueEncoding: 'buffer', maxOpenFiles: TABLES_MAX }
  return new Level<Buffer, Buffer>(join(directory, folder), { ...fixed, ...options }) as LevelDb
}

/** See `Files.openDb`. @param writeBufferSize How much LevelDB buffers before it writes a table. */
export async function openCheckpointDb(
  location: DbLocation,
  original: DbLocation | undefined,
  writeBufferSize: number,
): Promise<CheckpointDb> {
  let db: LevelDb | undefined
  try {
    const journalRows = original === undefined ? [] : await copyLevelDb(original, location)
    db = createLevelDb(location, { createIfMissing: original === undefined, writeBufferSize })
    await db.open()
    await checkCopy(location, db, journalRows)
    // LevelDB does not sync the directory entry of its new `CURRENT`. For a new database, the first batch does that.
    if (original !== undefined) await syncFolder(join(location.directory, location.folder))
    const names = (await namesIn(location)).filter((name) => name === 'LOG' || MANIFEST.test(name))
    const paths = names.map((name) => join(location.directory, location.folder, name))
    return new LevelCheckpointDb(location, db, {
      paths,
      bytesMax: (await sizeOfFiles(paths)) + writeBufferSize * META_FILES_FRACTION,
    })
  } catch (error) {
    await db?.close()
    throw toWriteError(location, error)
  }
}

/** A missing file is reported as damage, since memory still has its content and it can be repaired. */
function toWriteError({ directory, folder }: DbLocation, error: unknown): Error {
  if (!isMissing(error)) return diskFailed(directory, 'write to', error)
  return dataDamaged(directory, { file: folder, what: 'files of it are missing', missing: ANY_KEY_MAY_BE_LOST }, error)
}

/** LevelDB's LOG and MANIFEST files, and the total size at which the database should be reopened. */
interface MetaFiles {
  readonly paths: readonly string[]
  readonly bytesMax: number
}

class LevelCheckpointDb implements CheckpointDb {
  needsReopen = false
  readonly #location: DbLocation
  readonly #db: LevelDb
  readonly #metaFiles: MetaFiles
  #batch: ReusableBatch
  #batchBytes = 0
  #journalRows = 0

  constructor(location: DbLocation, db: LevelDb, metaFiles: MetaFiles) {
    this.#location = location
    this.#db = db
    this.#metaFiles = metaFiles
    this.#batch = this.#newBatch()
  }

  get(key: Buffer): Promise<Buffer | undefined> {
    return this.#db.get(key).catch((error: unknown) => Promise.reject(toWriteError(this.#location, error)))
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
    const { directory, folder } = this.#location
    try {
      // The private method leaves this check to its caller, and would crash the process.
      if (this.#db.status !== 'open') throw new Error('the database is not open')
      await this.#batch._write({ sync: true })
      // LevelDB does not sync the directory entry of a new journal.
      await syncFolder(join(directory, folder))
      if (this.#batchBytes > KEPT_BATCH_BYTES_MAX) {
        await this.#batch.close()
        this.#batch = this.#newBatch()
      } else this.#batch.clear()
      this.#batchBytes = 0
      this.needsReopen = (await sizeOfFiles(this.#metaFiles.paths)) > this.#metaFiles.bytesMax
      if (this.#journalRows < JOURNAL_ROWS_MAX) return
      this.#journalRows = 0
      // Compacting an empty range only flushes the memtable.
      await this.#db.compactRange(FIRST_KEY, FIRST_KEY)
    } catch (error) {
      throw toWriteError(this.#location, error)
    }
  }

  compact(): Promise<void> {
    return this.#db.compactRange(FIRST_KEY, LAST_KEY)
  }

  pinFiles(): () => Promise<void> {
    // While an iterator is open, LevelDB deletes none of the tables that it would read.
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
