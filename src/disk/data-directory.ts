/**
 * The data directory of a member, up to an open LevelDB whose rows may be believed.
 *
 * Owns: whether the directory is ours, the order of the checks, the format and its row, the count of writes. Leaves to others: the files
 * (`leveldb/`, `ring/`), rows of an older format (`formats/migration.ts`), reading and writing (`database.ts`).
 */
import { mkdir, readdir, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { StoreError } from '../store/errors.ts'
import { FORMAT_KEY, FORMAT_VERSION, type Row } from '../store/rows.ts'
import { ANY_KEY, dataDamaged, fileUnreadable, isLocked, LAST_WRITES, openFailed } from './errors.ts'
import { MIGRATED_KEY, migrate } from './formats/migration.ts'
import type { LevelDb } from './level-types.ts'
import { COUNT_KEY, countIn, LevelWriter } from './level-writer.ts'
import { mend } from './leveldb/repair.ts'
import { type CheckedFiles, checkFiles, type Place } from './leveldb/verify.ts'
import { checkRing, readReplay } from './ring/replay.ts'
import { RingFile } from './ring/ring-file.ts'
import { MARK_FILE, type Noted, readMark, SyncMark } from './sync-mark.ts'

/** Where LevelDB's files are in the data directory. */
const FOLDER = 'db'

/** What a fresh volume or a desktop may leave in an empty directory. */
const HARMLESS = /^(lost\+found|\..*)$/

/**
 * Tables that LevelDB keeps at hand. It maps so many into memory and closes their files at once; with more it would keep files open,
 * and the reserve of `server/start/open-files.ts` counts on it that it does not.
 */
const TABLES_MAX = 1000

const WRITE_BUFFER_BYTES_MAX = 4 * 1024 * 1024
const WRITE_BUFFER_BYTES_MIN = 256 * 1024
/** Of the disk. */
const WRITE_BUFFER_PART = 1 / 64

/** A database that was checked. */
export interface OpenedData {
  readonly db: LevelDb
  readonly mark: SyncMark
  /** Undefined: this system cannot use one. */
  readonly ring: RingFile | undefined
  /** How many synced writes it holds. */
  readonly count: number
  /** What was put right, one sentence each. */
  readonly notices: readonly string[]
  /**
   * LevelDB moves everything from journals into tables as it opens them. These sealed rows came from the ring after that. Undefined: other
   * rows were written too.
   */
  readonly beyondTables: readonly Row[] | undefined
}

/** Where the files of the database in `directory` are. */
export function placeOf(directory: string): Place {
  return { directory, folder: FOLDER }
}

/**
 * Checks and opens the database in `directory`, which is made (for this user only) when it does not exist.
 *
 * @throws StoreError with one sentence for the user; see `Database.open`.
 */
export async function openData(directory: string, meanwhile?: () => void): Promise<OpenedData> {
  await prepareDirectory(directory)
  const folder = join(directory, FOLDER)
  const noted = await readMark(folder).catch((error: unknown) => {
    throw fileUnreadable(directory, join(FOLDER, MARK_FILE), error)
  })
  const { isNew, mendings } = await look(placeOf(directory), noted === undefined)
  if (isNew && noted !== undefined && noted.count > 0) throw gone(directory, noted)
  const notices: string[] = []
  if (mendings.length > 0) await checkLock(directory)
  for (const mending of mendings) {
    const notice = await mend(folder, mending)
    if (notice !== undefined) notices.push(notice)
  }
  const db = levelIn(directory, { createIfMissing: isNew, writeBufferSize: await writeBufferBytes(directory) })
  let mark: SyncMark | undefined
  try {
    if (meanwhile !== undefined) setImmediate(meanwhile)
    await db.open()
    const isReady = await checkFormat(directory, db, noted)
    mark = await SyncMark.open(folder, noted)
    if (!isReady) await migrate(db)
    const storedCount = await readCount(directory, db)
    const replay = await readReplay(placeOf(directory), storedCount)
    if (noted !== undefined && replay.count < noted.count) throw gone(directory, noted, replay.count)
    if (replay.usedCount > storedCount) await new LevelWriter(directory, db).write(replay.rows, replay.usedCount)
    const ring = await RingFile.open(folder)
    return { db, mark, ring, count: replay.usedCount, notices, beyondTables: isReady ? replay.rows : undefined }
  } catch (error) {
    await mark?.close()
    await db.close()
    throw openFailed(directory, error)
  }
}

function levelIn(directory: string, options: object): LevelDb {
  return new Level<Buffer, Buffer>(join(directory, FOLDER), {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
    maxOpenFiles: TABLES_MAX,
    ...options,
  }) as LevelDb
}

/** How much LevelDB gathers before it writes a table. It keeps several such tables, and on a small disk these must not be all there is. */
async function writeBufferBytes(directory: string): Promise<number> {
  const { blocks, bsize } = await statfs(directory)
  return Math.max(
    WRITE_BUFFER_BYTES_MIN,
    Math.min(WRITE_BUFFER_BYTES_MAX, Math.floor(blocks * bsize * WRITE_BUFFER_PART)),
  )
}

async function prepareDirectory(directory: string): Promise<void> {
  let found: string[]
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 })
    found = await readdir(directory)
    if (found.some((name) => !HARMLESS.test(name)) && !found.includes(FOLDER)) throw foreign(directory, found)
    await mkdir(join(directory, FOLDER), { recursive: true, mode: 0o700 })
  } catch (error) {
    if (error instanceof StoreError) throw error
    const { code, path, message } = error as NodeJS.ErrnoException
    const why = code === 'EEXIST' ? `${path} is a file` : message
    throw new StoreError('MUSTER_DATA_DIR_UNUSABLE', `cannot use "${directory}" as data directory: ${why}`, {
      cause: error,
    })
  }
}

function foreign(directory: string, found: readonly string[]): StoreError {
  const etcd = found.includes('member') ? ', it looks like a data directory of etcd' : ''
  return new StoreError(
    'MUSTER_DATA_DIR_FOREIGN',
    `cannot use "${directory}" as data directory: it is not empty and muster did not make it${etcd}`,
  )
}

/** Checks the files. Where another process has them open they change meanwhile, and look damaged. */
async function look(place: Place, mayLackEnds: boolean): Promise<CheckedFiles> {
  const check = (): Promise<CheckedFiles> => checkRing(place).then(() => checkFiles(place, mayLackEnds))
  try {
    return await check()
  } catch (error) {
    if (!(error instanceof StoreError) || error.code !== 'MUSTER_DATA_DAMAGED') throw error
    await checkLock(place.directory)
    // That process may have ended while the files were read.
    return check()
  }
}

/** @throws StoreError MUSTER_DATA_DIR_LOCKED when another process has the database open. */
async function checkLock(directory: string): Promise<void> {
  // LevelDB takes its lock first, and then finds one of these two conditions broken, whatever there is.
  const db = levelIn(directory, { createIfMissing: false, errorIfExists: true })
  const error = await db.open().then(
    () => undefined,
    (reason: unknown) => reason,
  )
  await db.close()
  if (isLocked(error)) throw openFailed(directory, error)
}

/** @returns whether all rows have the present format. False for a new database, which has yet to say that it has. */
async function checkFormat(directory: string, db: LevelDb, noted: Noted | undefined): Promise<boolean> {
  const format = await db.get(FORMAT_KEY)
  if (format === undefined) {
    const [row] = await db.keys({ limit: 1 }).all()
    if (row !== undefined) throw foreign(directory, [FOLDER])
    return false
  }
  const version = format.length === 4 ? format.readUInt32BE() : Number.NaN
  if (!(version >= 1 && version <= FORMAT_VERSION)) {
    throw new StoreError(
      'MUSTER_DATA_FORMAT_NEWER',
      `cannot read "${directory}": its data has format ${version}, this release knows ${FORMAT_VERSION}; a newer muster wrote it`,
    )
  }
  if (version < FORMAT_VERSION) return false
  // The mark is made before the first row of this format is written.
  if (noted === undefined) {
    const what = 'it is missing or damaged, so nobody can tell whether the last writes are there'
    throw dataDamaged(directory, { file: join(FOLDER, MARK_FILE), what, missing: LAST_WRITES })
  }
  return (await db.get(MIGRATED_KEY)) === undefined
}

async function readCount(directory: string, db: LevelDb): Promise<number> {
  const row = await db.get(COUNT_KEY)
  const count = row === undefined ? 0 : countIn(row)
  if (count !== undefined) return count
  throw dataDamaged(directory, { file: FOLDER, what: 'the count of its writes has changed', missing: LAST_WRITES })
}

/** The database ends before the mark. */
function gone(directory: string, noted: Noted, count = 0): StoreError {
  const what = `it ends with write ${count}, and write ${noted.count} was on the disk`
  return dataDamaged(directory, { file: FOLDER, what, missing: count === 0 ? ANY_KEY : LAST_WRITES })
}
