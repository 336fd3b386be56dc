/**
 * The data directory of a member, up to a storage of the present format that this process alone may use.
 *
 * Owns: whether the directory is ours, the lock, the format, and the switch from an older one. Leaves to others: what is in the storage
 * (`storage.ts`), reading older formats (`formats/`).
 *
 * The folder `db` is itself a LevelDB, as it was in every release. Now it holds one row, the number of the format. So all releases take the
 * same lock, and an older one says that a newer one wrote the data. The storage is the folder `store` in it.
 */

import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { refusePlugNPlay } from '../platform/plug-n-play.ts'
import { syncFolder } from '../platform/sync-folder.ts'
import { StoreError } from '../store/errors.ts'
import { ANY_KEY, dataDamaged, fileUnreadable, isDamage, isDiskFull, isLocked, openFailed } from './errors.ts'
import type { OldDatabase } from './formats/migration.ts'
import { appendRow, LOCKING_FOLDER, type Survey, survey, whileLocked } from './formats/old-database.ts'
import { mend } from './formats/repair.ts'
import { makeRoomToStart } from './garbage.ts'
import { type LevelDb, levelAt } from './leveldb/level-table.ts'
import { type CheckedFiles, CURRENT, checkFiles, namesIn, type Place } from './leveldb/verify.ts'
import { systemFiles } from './system-files.ts'
import { MARK_FILE, readMark } from './wal/sync-mark.ts'

/** 1: rows in LevelDB. 2: with checksums, behind a ring. 3: a log of our own, and LevelDB as its checkpoint. 4: with rows of deadlines. */
const FORMAT_VERSION = 4
/** Data from this format on are read as they are, and only get the new number. */
const FORMAT_WITH_STORAGE = 3
export const FORMAT_KEY: Buffer = Buffer.from('f')

const FORMAT_VALUE = Buffer.from([0, 0, 0, FORMAT_VERSION])
const FOLDER = 'db'
export const STORE_FOLDER = join(FOLDER, 'store')
/** Where the storage is until the row of the format says that it counts. */
const UNFINISHED = `${STORE_FOLDER}.new`

/** What a fresh volume or a desktop may leave in an empty directory. */
const HARMLESS = /^(lost\+found|\..*)$/
/** The files of `db` itself, but for its lock. The last two are those of format 2. */
const OWN_FILE = /^(CURRENT|LOG(\.old)?|MANIFEST-\d+|\d+\.(ldb|sst|log|dbtmp)|RING|SYNCED)$/

/** Makes a storage in `folder`, from `directory` on: of the old database, or an empty one. */
export type MakeStore = (folder: string, old: OldDatabase | undefined) => Promise<void>

/**
 * Takes the lock on `directory`, which is made (for this user only) when it does not exist. `STORE_FOLDER` is there afterwards.
 *
 * @returns what holds the lock until it is closed.
 * @throws StoreError with one sentence for the user; see `Database.open`.
 */
export async function lockDirectory(directory: string, makeStore: MakeStore): Promise<LevelDb> {
  refusePlugNPlay()
  await prepareDirectory(directory)
  const place = { directory, folder: FOLDER }
  const has = async (folder: string): Promise<boolean> => (await namesIn(place)).includes(basename(folder))
  const lock = async (): Promise<LevelDb> =>
    ((await has(STORE_FOLDER)) ? await openCurrent(place) : await bringUp(place, makeStore)) ?? renew(place)
  try {
    return await lock().catch(async (error: unknown) => {
      // LevelDB writes a few small files before it lets anybody keep its lock.
      if (!isDiskFull(error)) throw error
      if (await has(STORE_FOLDER)) await makeRoomToStart(systemFiles(directory, STORE_FOLDER), () => checkLock(place))
      else if (await has(UNFINISHED)) await checkLock(place).then(() => discardUnfinished(place))
      else throw error
      return lock()
    })
  } catch (error) {
    throw openFailed(directory, error)
  }
}

/** Undefined: `db` has to be made anew, since it is damaged, or still has its old rows or its old number. The storage does not depend on it. */
async function openCurrent(place: Place): Promise<LevelDb | undefined> {
  const checked = await look(place, true).catch((error: unknown) => {
    if (!isDamage(error)) throw error
  })
  if (checked === undefined || checked.isNew || checked.mendings.length > 0) return undefined
  const found = await survey(place)
  const version = versionOf(place, found)
  if (version !== undefined && version < FORMAT_WITH_STORAGE) {
    throw new StoreError(
      'MUSTER_DATA_DIR_UNUSABLE',
      `cannot open the data in "${place.directory}": ${FOLDER} holds data of format ${version}, and ${STORE_FOLDER} holds others. An old copy ` +
        'was put over newer data, or an older muster has run here. Put one complete copy into an empty directory',
    )
  }
  const isCurrent = version === FORMAT_VERSION && found.rowCount === 1
  return isCurrent ? keptIf(place, false, (db) => db.has(FORMAT_KEY)) : undefined
}

/** As `openCurrent`, where there is no storage yet. */
async function bringUp(place: Place, makeStore: MakeStore): Promise<LevelDb | undefined> {
  const { directory } = place
  const folder = join(directory, FOLDER)
  const noted = await readMark(folder).catch((error: unknown) => {
    throw fileUnreadable(directory, join(FOLDER, MARK_FILE), error)
  })
  const { isNew, mendings } = await look(place, noted === undefined)
  if (isNew && noted !== undefined && noted.count > 0) {
    throw dataDamaged(directory, { file: FOLDER, what: `it is empty, and had ${noted.count} writes`, missing: ANY_KEY })
  }
  if (!isNew || mendings.length > 0) await checkLock(place)
  for (const mending of mendings) await mend(folder, mending)
  if (!isNew && (await whileLocked(place, () => convert(place, makeStore)))) return undefined
  return keptIf(place, isNew, async (db) => {
    await build(
      place,
      () => makeStore(UNFINISHED, undefined),
      () => putFormat(db),
    )
    await finish(place)
    return true
  })
}

/** Migrates `db`, or ends a migration that was cut short. False: it has no rows. */
async function convert(place: Place, makeStore: MakeStore): Promise<boolean> {
  const found = await survey(place)
  const version = versionOf(place, found)
  if (version === undefined) return false
  if (version < FORMAT_WITH_STORAGE) {
    await build(
      place,
      () => makeStore(UNFINISHED, { ...found, place, version }),
      () => appendRow(place, FORMAT_KEY, FORMAT_VALUE),
    )
  } else if (!(await namesIn(place)).includes(basename(UNFINISHED))) {
    throw dataDamaged(place.directory, { file: STORE_FOLDER, what: 'it is missing', missing: ANY_KEY })
  }
  await finish(place)
  return true
}

async function build(place: Place, make: () => Promise<void>, writeFormat: () => Promise<void>): Promise<void> {
  const { directory, folder } = place
  const unfinished = join(directory, UNFINISHED)
  await rm(unfinished, { recursive: true, force: true })
  await mkdir(unfinished, { mode: 0o700 })
  try {
    await make()
    await Promise.all([syncFolder(join(directory, folder)), syncFolder(directory)])
    // From here on older releases refuse the directory, so nothing can be added to the old rows any more.
    await writeFormat()
  } catch (error) {
    // The older release may need the room. The first error is the one that says why.
    await discardUnfinished(place).catch(() => {})
    throw error
  }
}

async function finish({ directory, folder }: Place): Promise<void> {
  await rename(join(directory, UNFINISHED), join(directory, STORE_FOLDER))
  await syncFolder(join(directory, folder))
}

/** Unless the row of the format says that it counts. */
async function discardUnfinished(place: Place): Promise<void> {
  if ((versionOf(place, await survey(place)) ?? 0) >= FORMAT_WITH_STORAGE) return
  await rm(join(place.directory, UNFINISHED), { recursive: true, force: true })
}

/** Replaces `db` by one that holds the row of the format and nothing else. */
async function renew(place: Place): Promise<LevelDb> {
  const folder = join(place.directory, place.folder)
  await checkLock(place)
  const names = (await readdir(folder)).filter((name) => OWN_FILE.test(name) || name === LOCKING_FOLDER)
  // This one first: without the journal that has the row of the format, the rest could pass for older data.
  for (const name of [CURRENT, ...names]) await rm(join(folder, name), { recursive: true, force: true })
  return (await keptIf(place, true, (db) => putFormat(db).then(() => true))) as LevelDb
}

/** Opens `db`, and closes it again unless `use` answers true. */
async function keptIf(
  place: Place,
  isNew: boolean,
  use: (db: LevelDb) => Promise<boolean>,
): Promise<LevelDb | undefined> {
  const db = levelAt(place, { createIfMissing: isNew })
  let isKept = false
  try {
    await db.open()
    isKept = await use(db)
    return isKept ? db : undefined
  } finally {
    if (!isKept) await db.close()
  }
}

/** Undefined: it has no rows. */
function versionOf({ directory }: Place, { headRows, rowCount }: Survey): number | undefined {
  const format = headRows.get(FORMAT_KEY.toString('latin1'))
  if (format === undefined) {
    if (rowCount > 0) throw foreign(directory, [FOLDER])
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
  const check = (): Promise<CheckedFiles> => checkFiles(place, mayLackEnds)
  try {
    return await check()
  } catch (error) {
    if (!isDamage(error)) throw error
    await checkLock(place)
    // That process may have ended while the files were read.
    return check()
  }
}

/** @throws StoreError MUSTER_DATA_DIR_LOCKED when another process has the database open. */
async function checkLock(place: Place): Promise<void> {
  // LevelDB takes its lock first, and then finds one of these two conditions broken, whatever there is.
  const db = levelAt(place, { createIfMissing: false, errorIfExists: true })
  const error = await db.open().then(
    () => undefined,
    (reason: unknown) => reason,
  )
  await db.close()
  if (isLocked(error)) throw openFailed(place.directory, error)
}
