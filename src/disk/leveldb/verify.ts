/**
 * Finds the live files of a closed LevelDB, verifies them, and lists the repairs needed before it is opened. Modifies nothing.
 *
 * LevelDB itself drops damaged journal records and trusts damaged blocks. If `CURRENT` is missing, it creates a new database and deletes
 * every table. `../formats/repair.ts` applies the repairs. This module cannot detect whether the last writes are missing.
 */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ANY_KEY_MAY_BE_LOST, dataDamaged, fileUnreadable, isDamage, LAST_WRITES_LOST } from '../errors.ts'
import { compareInternalKeys } from './block.ts'
import { FieldError } from './fields.ts'
import { findGap } from './journals.ts'
import { type LevelLogFile, readLogFile } from './log-file.ts'
import { type Manifest, readManifest, type TablePosition } from './manifest.ts'
import type { TableFile } from './sorted-run.ts'
import { checkTable } from './table.ts'

export const MANIFEST = /^MANIFEST-\d+$/
const JOURNAL = /^\d+\.log$/
const TABLE = /^\d+\.(ldb|sst)$/
/** The file that names the current MANIFEST. */
export const CURRENT = 'CURRENT'

/** A repair to make before LevelDB opens the files, because LevelDB cannot handle the problem itself. */
export type DbRepair =
  /** `CURRENT` is missing or damaged, and exactly one MANIFEST matches the other files. */
  | { readonly kind: 'writeCurrent'; readonly manifest: string }
  /** A crash tore the last record of the MANIFEST. */
  | { readonly kind: 'truncateManifest'; readonly manifest: string; readonly at: number }
  /** The process ended while the database was being created, and nothing was ever written to it. */
  | { readonly kind: 'deleteCurrent' }

export interface CheckedFiles {
  /** There is no database yet. */
  readonly isNew: boolean
  readonly repairs: readonly DbRepair[]
}

/** The location of a LevelDB. */
export interface DbLocation {
  readonly directory: string
  /** Relative to `directory`. */
  readonly folder: string
}

/**
 * Verifies every file that LevelDB would read.
 *
 * @param allowTornEnd See `JournalRules`.
 * @throws StoreError MUSTER_DATA_DAMAGED with the file; MUSTER_DATA_DIR_UNUSABLE.
 */
export async function checkFiles(location: DbLocation, allowTornEnd: boolean): Promise<CheckedFiles> {
  const names = await namesIn(location)
  const manifests = names.filter((name) => MANIFEST.test(name))
  const current = await readCurrent(location, names)
  const hasCurrentManifest = current !== undefined && manifests.includes(current)
  if (
    !names.some((name) => TABLE.test(name)) &&
    (await areEmpty(
      location,
      names.filter((name) => JOURNAL.test(name)),
    ))
  ) {
    const isInitialized = hasCurrentManifest && (await isManifestReadable(location, current))
    if (!isInitialized) return { isNew: true, repairs: names.includes(CURRENT) ? [{ kind: 'deleteCurrent' }] : [] }
  }
  if (hasCurrentManifest)
    return { isNew: false, repairs: await checkManifestAndFiles(location, current, names, allowTornEnd) }

  const candidates: (readonly DbRepair[])[] = []
  for (const manifest of manifests) {
    try {
      candidates.push([
        { kind: 'writeCurrent', manifest },
        ...(await checkManifestAndFiles(location, manifest, names, allowTornEnd)),
      ])
    } catch (error) {
      if (!isDamage(error)) throw error
    }
  }
  const [repairs] = candidates
  if (repairs !== undefined && candidates.length === 1) return { isNew: false, repairs }
  if (current !== undefined)
    throw damagedError(location, current, 'it is missing, and no other can stand in for it', ANY_KEY_MAY_BE_LOST)
  const which = manifests.length === 0 ? 'there is no MANIFEST' : 'no single MANIFEST fits the other files'
  const what = names.includes(CURRENT) ? 'it names no file' : 'it is missing'
  throw damagedError(location, CURRENT, `${what}, and ${which}`, ANY_KEY_MAY_BE_LOST)
}

/** The names of the files that a database needs, and of its obsolete tables and journals. */
export async function filesOf(
  location: DbLocation,
): Promise<{ readonly manifest: Manifest; readonly needed: readonly string[]; readonly obsolete: readonly string[] }> {
  const names = await namesIn(location)
  const current = await readCurrent(location, names)
  if (current === undefined)
    throw damagedError(location, CURRENT, 'it is missing, or names no file', ANY_KEY_MAY_BE_LOST)
  const { manifest } = await readManifestFile(location, current)
  const journals = names.filter((name) => JOURNAL.test(name) && numberOf(name) >= manifest.logNumber)
  const needed = new Set([CURRENT, current, ...tablesOf(manifest, names).keys(), ...journals])
  const obsolete = names.filter((name) => (TABLE.test(name) || JOURNAL.test(name)) && !needed.has(name))
  return { manifest, needed: [...needed], obsolete }
}

/** Groups the tables of a MANIFEST into sorted runs: one for each level 0 table, and one for each deeper level. */
export function runsOf(
  location: DbLocation,
  manifest: Manifest,
  names: readonly string[],
): readonly (readonly TableFile[])[] {
  const files = [...tablesOf(manifest, names)].map(([name, size]) => {
    const { level, smallestKey } = manifest.positions.get(numberOf(name)) as TablePosition
    return { path: pathOf(location, name), size, level, smallestKey }
  })
  // Smallest keys are distinct, except for versions of one key, of which the newest sorts first.
  files.sort((a, b) => compareInternalKeys(a.smallestKey, b.smallestKey))
  return [...Map.groupBy(files, (file) => (file.level === 0 ? file : file.level)).values()]
}

/** The journals that a MANIFEST still needs, in their order. */
export async function readJournals(
  location: DbLocation,
  { logNumber }: Manifest,
  names: readonly string[],
): Promise<readonly (LevelLogFile & { readonly name: string })[]> {
  const journals = names.filter((each) => JOURNAL.test(each) && numberOf(each) >= logNumber)
  const read: (LevelLogFile & { readonly name: string })[] = []
  for (const name of journals.sort((a, b) => numberOf(a) - numberOf(b))) {
    read.push({ name, ...readLogFile(await readWhole(location, name)) })
  }
  return read
}

/** Verifies one MANIFEST and all files that it refers to. */
async function checkManifestAndFiles(
  location: DbLocation,
  name: string,
  names: readonly string[],
  allowTornEnd: boolean,
): Promise<readonly DbRepair[]> {
  const { manifest, tornAt } = await readManifestFile(location, name)
  for (const [table, size] of tablesOf(manifest, names)) await checkTableFile(location, table, size)
  const read = await readJournals(location, manifest, names)
  // LevelDB creates a journal before it names it in the MANIFEST.
  const first = fileName(manifest.logNumber, 'log')
  if (manifest.logNumber > 0 && read[0]?.name !== first)
    throw damagedError(location, first, 'it is missing', LAST_WRITES_LOST)
  const gap = findGap(read, { lastSequence: manifest.lastSequence, allowTornEnd })
  if (gap !== undefined) throw damagedError(location, gap.name, gap.what, LAST_WRITES_LOST)
  return tornAt === undefined ? [] : [{ kind: 'truncateManifest', manifest: name, at: tornAt }]
}

/** @throws StoreError MUSTER_DATA_DAMAGED, also if the file is missing. */
async function checkTableFile(location: DbLocation, name: string, size: number): Promise<void> {
  const problem = await checkTable(pathOf(location, name), size).catch((error: unknown) => {
    throw fileUnreadable(location.directory, join(location.folder, name), error)
  })
  if (problem !== undefined) throw damagedError(location, name, problem, ANY_KEY_MAY_BE_LOST)
}

export async function readManifestFile(
  location: DbLocation,
  name: string,
): Promise<{ readonly manifest: Manifest; readonly tornAt: number | undefined }> {
  const { records, tornAt, damagedAt } = readLogFile(await readWhole(location, name))
  if (damagedAt !== undefined) {
    throw damagedError(location, name, `the record at byte ${damagedAt} is not what was written`, ANY_KEY_MAY_BE_LOST)
  }
  try {
    return { manifest: readManifest(records), tornAt }
  } catch (error) {
    if (error instanceof FieldError) throw damagedError(location, name, error.message, ANY_KEY_MAY_BE_LOST)
    throw error
  }
}

/** The size of each table in the MANIFEST by file name, including tables whose files are missing. */
function tablesOf({ tables }: Manifest, names: readonly string[]): ReadonlyMap<string, number> {
  const existing = new Map(names.filter((name) => TABLE.test(name)).map((name) => [numberOf(name), name]))
  return new Map([...tables].map(([number, size]) => [existing.get(number) ?? fileName(number, 'ldb'), size]))
}

/** The name of the current MANIFEST, or undefined if `CURRENT` is missing or invalid. */
export async function readCurrent(location: DbLocation, names: readonly string[]): Promise<string | undefined> {
  if (!names.includes(CURRENT)) return undefined
  const text = (await readWhole(location, CURRENT)).toString('latin1')
  const name = text.slice(0, -1)
  return text.endsWith('\n') && MANIFEST.test(name) ? name : undefined
}

async function isManifestReadable(location: DbLocation, manifest: string): Promise<boolean> {
  return readManifestFile(location, manifest).then(
    () => true,
    (error: unknown) => {
      if (isDamage(error)) return false
      throw error
    },
  )
}

async function areEmpty(location: DbLocation, names: readonly string[]): Promise<boolean> {
  for (const name of names) if ((await readWhole(location, name)).length > 0) return false
  return true
}

export async function namesIn(location: DbLocation): Promise<readonly string[]> {
  return readdir(pathOf(location, '')).catch((error: unknown) => {
    throw fileUnreadable(location.directory, location.folder, error)
  })
}

async function readWhole(location: DbLocation, name: string): Promise<Buffer> {
  return readFile(pathOf(location, name)).catch((error: unknown) => {
    throw fileUnreadable(location.directory, join(location.folder, name), error)
  })
}

function damagedError(location: DbLocation, name: string, what: string, missing: string): Error {
  return dataDamaged(location.directory, { file: join(location.folder, name), what, missing })
}

function pathOf({ directory, folder }: DbLocation, name: string): string {
  return join(directory, folder, name)
}

export function fileName(number: number, kind: 'ldb' | 'log'): string {
  return `${String(number).padStart(6, '0')}.${kind}`
}

function numberOf(name: string): number {
  return Number.parseInt(name, 10)
}
