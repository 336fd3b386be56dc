/**
 * The data directory of a member, up to a storage of the present format that this process alone may use.
 *
 * Owns: whether the directory is ours, the lock, the format, and the switch from an older one. Leaves to others: what is in the storage
 * (`storage.ts`), reading older formats (`formats/`).
 *
 * The folder `db` is itself a LevelDB, as it was in every release. Now it holds one row, the number of the format. So all releases take the
 * same lock, and an older one says that a newer one wrote the data. The storage is the folder `store` in it.
 */

import { existsSync } from 'node:fs'
import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { refusePlugNPlay } from '../platform/plug-n-play.ts'
import { syncFolder } from '../platform/sync-folder.ts'
import { StoreError } from '../store/errors.ts'
import { ANY_KEY, dataDamaged, fileUnreadable, isDamage, isLocked, openFailed } from './errors.ts'
import type { OldDatabase } from './formats/migration.ts'
import { mend } from './formats/repair.ts'
import { type LevelDb, levelAt } from './leveldb/level-table.ts'
import { type CheckedFiles, checkFiles, type Place } from './leveldb/verify.ts'
import { MARK_FILE, readMark } from './wal/sync-mark.ts'

/** History: 1, rows in LevelDB. 2, with checksums, behind a ring. 3, a log of our own, and LevelDB as its checkpoint. */
const FORMAT_VERSION = 3
export const FORMAT_KEY: Buffer = Buffer.from('f')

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
  try {
    const db = existsSync(join(directory, STORE_FOLDER)) ? await openCurrent(place) : await bringUp(place, makeStore)
    return db ?? (await renew(place))
  } catch (error) {
    throw openFailed(directory, error)
  }
}

/** Undefined: `db` has to be made anew, since it is damaged or still has its old rows. The storage does not depend on it. */
async function openCurrent(place: Place): Promise<LevelDb | undefined> {
  const checked = await look(place, true).catch((error: unknown) => {
    if (!isDamage(error)) throw error
  })
  if (checked === undefined || checked.isNew || checked.mendings.length > 0) return undefined
  return keptIf(place, false, async (db) => {
    const version = await versionOf(place, db)
    if (version === undefined || version === FORMAT_VERSION) return version !== undefined && (await isBare(db))
    throw new StoreError(
      'MUSTER_DATA_DIR_UNUSABLE',
      `cannot open the data in "${place.directory}": ${FOLDER} holds data of format ${version}, and ${STORE_FOLDER} holds others. An old copy ` +
        'was put over newer data, or an older muster has run here. Put one complete copy into an empty directory',
    )
  })
}

/** As `openCurrent`, where there is no storage yet. */
async function bringUp(place: Place, makeStore: MakeStore): Promise<LevelDb | undefined> {
  const { directory } = place
  const [folder, unfinished] = [join(directory, FOLDER), join(directory, UNFINISHED)]
  const noted = await readMark(folder).catch((error: unknown) => {
    throw fileUnreadable(directory, join(FOLDER, MARK_FILE), error)
  })
  const { isNew, mendings } = await look(place, noted === undefined)
  if (isNew && noted !== undefined && noted.count > 0) {
    throw dataDamaged(directory, { file: FOLDER, what: `it is empty, and had ${noted.count} writes`, missing: ANY_KEY })
  }
  if (mendings.length > 0) await checkLock(place)
  for (const mending of mendings) await mend(folder, mending)
  return keptIf(place, isNew, async (db) => {
    const version = await versionOf(place, db)
    if (version !== FORMAT_VERSION) {
      await rm(unfinished, { recursive: true, force: true })
      await mkdir(unfinished, { mode: 0o700 })
      await makeStore(UNFINISHED, version === undefined ? undefined : { place, db, version })
      await Promise.all([syncFolder(folder), syncFolder(directory)])
      // From here on older releases refuse the directory, so nothing can be added to the old rows any more.
      await putFormat(db)
    } else if (!existsSync(unfinished)) {
      throw dataDamaged(directory, { file: STORE_FOLDER, what: 'it is missing', missing: ANY_KEY })
    }
    await rename(unfinished, join(directory, STORE_FOLDER))
    await syncFolder(folder)
    return isBare(db)
  })
}

/** Replaces `db` by one that holds the row of the format and nothing else. */
async function renew(place: Place): Promise<LevelDb> {
  const folder = join(place.directory, place.folder)
  await checkLock(place)
  const names = (await readdir(folder)).filter((name) => OWN_FILE.test(name))
  for (const name of names) await rm(join(folder, name), { recursive: true, force: true })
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
async function versionOf({ directory }: Place, db: LevelDb): Promise<number | undefined> {
  const format = await db.get(FORMAT_KEY)
  if (format === undefined) {
    if ((await db.keys({ limit: 1 }).all()).length > 0) throw foreign(directory, [FOLDER])
    return undefined
  }
  const version = format.length === 4 ? format.readUInt32BE() : Number.NaN
  if (version >= 1 && version <= FORMAT_VERSION) return version
  throw new StoreError(
    'MUSTER_DATA_FORMAT_NEWER',
    `cannot read "${directory}": its data has format ${version}, this release knows ${FORMAT_VERSION}; a newer muster wrote it`,
  )
}

async function isBare(db: LevelDb): Promise<boolean> {
  return (await db.keys({ limit: 2 }).all()).length === 1
}

function putFormat(db: LevelDb): Promise<void> {
  const value = Buffer.alloc(4)
  value.writeUInt32BE(FORMAT_VERSION)
  return db.put(FORMAT_KEY, value, { sync: true })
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
