/**
 * Opens a member's data directory: checks that it belongs to muster, locks it, and migrates an older format to the current one.
 *
 * The folder `db` is itself a LevelDB, as it was in every release. It now holds a single row, the format version. So all releases take the
 * same lock, and an older release reports that a newer one wrote the data. The storage (`storage.ts`) is in the subfolder `store`. Older
 * formats are read in `formats/`.
 */

import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { assertNotYarnPnp } from '../platform/plug-n-play.ts'
import { syncFolder } from '../platform/sync-folder.ts'
import { StoreError } from '../store/errors.ts'
import {
  ANY_KEY_MAY_BE_LOST,
  dataDamaged,
  fileUnreadable,
  isDamage,
  isDiskFull,
  isLocked,
  openFailed,
} from './errors.ts'
import type { LegacyDatabase } from './formats/migration.ts'
import { appendRow, type DbSummary, LOCKING_FOLDER, summarizeDb, whileLocked } from './formats/old-database.ts'
import { applyRepair } from './formats/repair.ts'
import { freeSpaceForStart } from './garbage.ts'
import { createLevelDb, type LevelDb } from './leveldb/checkpoint-db.ts'
import { type CheckedFiles, CURRENT, checkFiles, type DbLocation, namesIn } from './leveldb/verify.ts'
import { systemFiles } from './system-files.ts'
import { readSyncMark, SYNC_MARK_FILE } from './wal/sync-mark.ts'

/**
 * 1: rows in LevelDB. 2: adds checksums and a write-ahead ring file. 3: our own log, with LevelDB as its checkpoint. 4: adds deadline rows.
 */
const FORMAT_VERSION = 4
/** Data in this format or later need no migration. Only the version number is updated. */
const FORMAT_WITH_STORAGE = 3
export const FORMAT_KEY: Buffer = Buffer.from('f')

const FORMAT_VALUE = Buffer.from([0, 0, 0, FORMAT_VERSION])
const FOLDER = 'db'
export const STORE_FOLDER = join(FOLDER, 'store')
/** A restore builds its database here, and removes the folder only if it succeeds. */
export const RESTORE_FOLDER = 'restoring'
/** A new storage is built here, and becomes valid when the format row is written. */
const STAGING_FOLDER = `${STORE_FOLDER}.new`

/** Files that a fresh volume or a desktop environment may leave in an otherwise empty directory. */
const IGNORED_FILE = /^(lost\+found|\..*)$/
/** The files of `db` itself, except its lock file. The last two belong to format 2. */
const DB_FILE = /^(CURRENT|LOG(\.old)?|MANIFEST-\d+|\d+\.(ldb|sst|log|dbtmp)|RING|SYNCED)$/

/** Creates a storage in `folder`, which is relative to the data directory. The storage is filled from the old database, if there is one. */
export type CreateStorage = (folder: string, old: LegacyDatabase | undefined) => Promise<void>

/**
 * Locks `directory`, and creates it (accessible to this user only) if it does not exist. `STORE_FOLDER` exists afterwards.
 *
 * @returns the LevelDB handle that holds the lock until it is closed.
 * @throws StoreError with one sentence for the user; see `Database.open`.
 */
export async function lockDirectory(directory: string, createStorage: CreateStorage): Promise<LevelDb> {
  assertNotYarnPnp()
  await prepareDirectory(directory)
  const location = { directory, folder: FOLDER }
  const hasFolder = async (folder: string): Promise<boolean> => (await namesIn(location)).includes(basename(folder))
  const lock = async (): Promise<LevelDb> =>
    ((await hasFolder(STORE_FOLDER)) ? await openCurrent(location) : await createOrMigrate(location, createStorage)) ??
    recreateDb(location)
  try {
    return await lock().catch(async (error: unknown) => {
      // LevelDB has to write a few small files before it opens and holds its lock.
      if (!isDiskFull(error)) throw error
      if (await hasFolder(STORE_FOLDER))
        await freeSpaceForStart(systemFiles(directory, STORE_FOLDER), () => checkLock(location))
      else if (await hasFolder(STAGING_FOLDER)) await checkLock(location).then(() => discardStaged(location))
      else throw error
      return lock()
    })
  } catch (error) {
    throw openFailed(directory, error)
  }
}

/**
 * Returns undefined if `db` must be recreated, because it is damaged or still has old rows or an old version. The storage does not depend
 * on `db`.
 */
async function openCurrent(location: DbLocation): Promise<LevelDb | undefined> {
  const checked = await checkDbFiles(location, true).catch((error: unknown) => {
    if (!isDamage(error)) throw error
  })
  if (checked === undefined || checked.isNew || checked.repairs.length > 0) return undefined
  const found = await summarizeDb(location)
  const version = versionOf(location, found)
  if (version !== undefined && version < FORMAT_WITH_STORAGE) {
    throw new StoreError(
      'MUSTER_DATA_DIR_UNUSABLE',
      `cannot open the data in "${location.directory}": ${FOLDER} holds data of format ${version}, and ${STORE_FOLDER} holds others. An old copy ` +
        'was put over newer data, or an older muster has run here. Put one complete copy into an empty directory',
    )
  }
  const isCurrent = version === FORMAT_VERSION && found.rowCount === 1
  return isCurrent ? openDbIf(location, false, (db) => db.has(FORMAT_KEY)) : undefined
}

/** Like `openCurrent`, for a directory that has no storage yet. */
async function createOrMigrate(location: DbLocation, createStorage: CreateStorage): Promise<LevelDb | undefined> {
  const { directory } = location
  const folder = join(directory, FOLDER)
  const syncMark = await readSyncMark(folder).catch((error: unknown) => {
    throw fileUnreadable(directory, join(FOLDER, SYNC_MARK_FILE), error)
  })
  const { isNew, repairs } = await checkDbFiles(location, syncMark === undefined)
  if (isNew && syncMark !== undefined && syncMark.count > 0) {
    throw dataDamaged(directory, {
      file: FOLDER,
      what: `it is empty, and had ${syncMark.count} writes`,
      missing: ANY_KEY_MAY_BE_LOST,
    })
  }
  if (!isNew || repairs.length > 0) await checkLock(location)
  for (const repair of repairs) await applyRepair(folder, repair)
  if (!isNew && (await whileLocked(location, () => migrateIfNeeded(location, createStorage)))) return undefined
  return openDbIf(location, isNew, async (db) => {
    await stageStorage(
      location,
      () => createStorage(STAGING_FOLDER, undefined),
      () => putFormat(db),
    )
    await promoteStaged(location)
    return true
  })
}

/** Migrates `db`, or completes an interrupted migration. Returns false if `db` has no rows. */
async function migrateIfNeeded(location: DbLocation, createStorage: CreateStorage): Promise<boolean> {
  const found = await summarizeDb(location)
  const version = versionOf(location, found)
  if (version === undefined) return false
  if (version < FORMAT_WITH_STORAGE) {
    await stageStorage(
      location,
      () => createStorage(STAGING_FOLDER, { ...found, location, version }),
      () => appendRow(location, FORMAT_KEY, FORMAT_VALUE),
    )
  } else if (!(await namesIn(location)).includes(basename(STAGING_FOLDER))) {
    throw dataDamaged(location.directory, { file: STORE_FOLDER, what: 'it is missing', missing: ANY_KEY_MAY_BE_LOST })
  }
  await promoteStaged(location)
  return true
}

async function stageStorage(
  location: DbLocation,
  create: () => Promise<void>,
  writeFormat: () => Promise<void>,
): Promise<void> {
  const { directory, folder } = location
  const staging = join(directory, STAGING_FOLDER)
  await rm(staging, { recursive: true, force: true })
  await mkdir(staging, { mode: 0o700 })
  try {
    await create()
    await Promise.all([syncFolder(join(directory, folder)), syncFolder(directory)])
    // From here on older releases refuse the directory, so nothing can be added to the old rows any more.
    await writeFormat()
  } catch (error) {
    // The older release may need the disk space. Ignore cleanup errors, since the original error explains the failure.
    await discardStaged(location).catch(() => {})
    throw error
  }
}

async function promoteStaged({ directory, folder }: DbLocation): Promise<void> {
  await rename(join(directory, STAGING_FOLDER), join(directory, STORE_FOLDER))
  await syncFolder(join(directory, folder))
}

/** Deletes the staged storage, unless the format row has already made it valid. */
async function discardStaged(location: DbLocation): Promise<void> {
  if ((versionOf(location, await summarizeDb(location)) ?? 0) >= FORMAT_WITH_STORAGE) return
  await rm(join(location.directory, STAGING_FOLDER), { recursive: true, force: true })
}

/** Replaces `db` with a LevelDB that holds only the format row. */
async function recreateDb(location: DbLocation): Promise<LevelDb> {
  const folder = join(location.directory, location.folder)
  await checkLock(location)
  const names = (await readdir(folder)).filter((name) => DB_FILE.test(name) || name === LOCKING_FOLDER)
  // Delete CURRENT first: without the journal that has the format row, the remaining files could be mistaken for older data.
  for (const name of [CURRENT, ...names]) await rm(join(folder, name), { recursive: true, force: true })
  return (await openDbIf(location, true, (db) => putFormat(db).then(() => true))) as LevelDb
}

/** Opens `db`, and closes it again unless `use` returns true. */
async function openDbIf(
  location: DbLocation,
  isNew: boolean,
  use: (db: LevelDb) => Promise<boolean>,
): Promise<LevelDb | undefined> {
  const db = createLevelDb(location, { createIfMissing: isNew })
  let keepOpen = false
  try {
    await db.open()
    keepOpen = await use(db)
    return keepOpen ? db : undefined
  } finally {
    if (!keepOpen) await db.close()
  }
}

/** Returns undefined if the database has no rows. */
function versionOf({ directory }: DbLocation, { metaRows, rowCount }: DbSummary): number | undefined {
  const format = metaRows.get(FORMAT_KEY.toString('latin1'))
  if (format === undefined) {
    if (rowCount > 0) throw foreignDirectoryError(directory, [FOLDER])
    return undefined
  }
  const version = format.length === 4 ? format.readUInt32BE() : Number.NaN
  if (version >= 1 && version <= FORMAT_VERSION) return version
  throw new StoreError(
    'MUSTER_DATA_FORMAT_NEWER',
    `cannot read "${directory}": its data has format ${version}, this release knows ${FORMAT_VERSION}; a newer muster wrote it`,
  )
}

function putFormat(db: LevelDb): Promise<void> {
  return db.put(FORMAT_KEY, FORMAT_VALUE, { sync: true })
}

async function prepareDirectory(directory: string): Promise<void> {
  let found: string[]
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 })
    found = await readdir(directory)
    if (found.some((name) => !IGNORED_FILE.test(name)) && !found.includes(FOLDER))
      throw foreignDirectoryError(directory, found)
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

function foreignDirectoryError(directory: string, found: readonly string[]): StoreError {
  const etcd = found.includes('member') ? ', it looks like a data directory of etcd' : ''
  return new StoreError(
    'MUSTER_DATA_DIR_FOREIGN',
    `cannot use "${directory}" as data directory: it is not empty and muster did not make it${etcd}`,
  )
}

/** Checks the files of `db`. If another process has them open, they can change during the check and appear damaged. */
async function checkDbFiles(location: DbLocation, allowTornEnd: boolean): Promise<CheckedFiles> {
  const check = (): Promise<CheckedFiles> => checkFiles(location, allowTornEnd)
  try {
    return await check()
  } catch (error) {
    if (!isDamage(error)) throw error
    await checkLock(location)
    // That process may have ended while the files were read.
    return check()
  }
}

/** @throws StoreError MUSTER_DATA_DIR_LOCKED when another process has the database open. */
async function checkLock(location: DbLocation): Promise<void> {
  // LevelDB takes its lock first. It then always fails on one of these two options, so it never opens the database.
  const db = createLevelDb(location, { createIfMissing: false, errorIfExists: true })
  const error = await db.open().then(
    () => undefined,
    (reason: unknown) => reason,
  )
  await db.close()
  if (isLocked(error)) throw openFailed(location.directory, error)
}
