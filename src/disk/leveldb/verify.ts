/**
 * The files of a closed LevelDB: which of them count, and whether they are what was written.
 *
 * Owns: reading them all, and what is to be mended first. LevelDB itself drops records of a journal that are damaged, takes what a
 * damaged block says for true, and founds a new database where `CURRENT` is missing, deleting every table. Changes nothing. Leaves to
 * others: the formats (the files beside this one), the lock, mending (`../formats/repair.ts`), whether the last writes are there.
 */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ANY_KEY, dataDamaged, fileUnreadable, isDamage, LAST_WRITES } from '../errors.ts'
import { compareRows } from './block.ts'
import { FieldError } from './fields.ts'
import { findGap } from './journals.ts'
import { type LogFile, readLogFile } from './log-file.ts'
import { type Manifest, readManifest, type TablePlace } from './manifest.ts'
import type { TableFile } from './run.ts'
import { checkTable } from './table.ts'

export const MANIFEST = /^MANIFEST-\d+$/
const JOURNAL = /^\d+\.log$/
const TABLE = /^\d+\.(ldb|sst)$/
/** Names the MANIFEST that counts. */
export const CURRENT = 'CURRENT'

/** What to do before LevelDB opens the files. It does not cope with these by itself. */
export type Mending =
  /** `CURRENT` is missing or damaged, and one MANIFEST alone fits the other files. */
  | { readonly kind: 'name'; readonly manifest: string }
  /** A crash tore the last record of the MANIFEST. */
  | { readonly kind: 'cut'; readonly manifest: string; readonly at: number }
  /** The database was being founded when the process ended, and nothing was ever written to it. */
  | { readonly kind: 'forget' }

export interface CheckedFiles {
  /** There is no database yet. */
  readonly isNew: boolean
  readonly mendings: readonly Mending[]
}

/** Where the files are. */
export interface Place {
  readonly directory: string
  /** In `directory`. */
  readonly folder: string
}

/**
 * Reads everything that LevelDB would go by.
 *
 * @param mayLackEnds see `JournalRules`.
 * @throws StoreError MUSTER_DATA_DAMAGED with the file; MUSTER_DATA_DIR_UNUSABLE.
 */
export async function checkFiles(place: Place, mayLackEnds: boolean): Promise<CheckedFiles> {
  const names = await namesIn(place)
  const manifests = names.filter((name) => MANIFEST.test(name))
  const current = await readCurrent(place, names)
  const isNamed = current !== undefined && manifests.includes(current)
  if (
    !names.some((name) => TABLE.test(name)) &&
    (await areEmpty(
      place,
      names.filter((name) => JOURNAL.test(name)),
    ))
  ) {
    const isFounded = isNamed && (await readsWell(place, current))
    if (!isFounded) return { isNew: true, mendings: names.includes(CURRENT) ? [{ kind: 'forget' }] : [] }
  }
  if (isNamed) return { isNew: false, mendings: await checkFrom(place, current, names, mayLackEnds) }

  const fits: (readonly Mending[])[] = []
  for (const manifest of manifests) {
    try {
      fits.push([{ kind: 'name', manifest }, ...(await checkFrom(place, manifest, names, mayLackEnds))])
    } catch (error) {
      if (!isDamage(error)) throw error
    }
  }
  const [mendings] = fits
  if (mendings !== undefined && fits.length === 1) return { isNew: false, mendings }
  if (current !== undefined) throw damaged(place, current, 'it is missing, and no other can stand in for it', ANY_KEY)
  const which = manifests.length === 0 ? 'there is no MANIFEST' : 'no single MANIFEST fits the other files'
  const what = names.includes(CURRENT) ? 'it names no file' : 'it is missing'
  throw damaged(place, CURRENT, `${what}, and ${which}`, ANY_KEY)
}

/** The names that a database needs, and those of tables and journals that it does not. */
export async function filesOf(
  place: Place,
): Promise<{ readonly manifest: Manifest; readonly needed: readonly string[]; readonly others: readonly string[] }> {
  const names = await namesIn(place)
  const current = await readCurrent(place, names)
  if (current === undefined) throw damaged(place, CURRENT, 'it is missing, or names no file', ANY_KEY)
  const { manifest } = await readManifestFile(place, current)
  const journals = names.filter((name) => JOURNAL.test(name) && numberOf(name) >= manifest.logNumber)
  const needed = new Set([CURRENT, current, ...tablesOf(manifest, names).keys(), ...journals])
  const others = names.filter((name) => (TABLE.test(name) || JOURNAL.test(name)) && !needed.has(name))
  return { manifest, needed: [...needed], others }
}

/** The tables of a MANIFEST as runs: the keys of one table follow those of the one before. */
export function runsOf(place: Place, manifest: Manifest, names: readonly string[]): readonly (readonly TableFile[])[] {
  const files = [...tablesOf(manifest, names)].map(([name, size]) => {
    const { level, least } = manifest.places.get(numberOf(name)) as TablePlace
    return { path: pathOf(place, name), size, level, least }
  })
  // All begin with other keys but for versions of one key, the newest of which comes first.
  files.sort((a, b) => compareRows(a.least, b.least))
  return [...Map.groupBy(files, (file) => (file.level === 0 ? file : file.level)).values()]
}

/** The journals that a MANIFEST still needs, in their order. */
export async function readJournals(
  place: Place,
  { logNumber }: Manifest,
  names: readonly string[],
): Promise<readonly (LogFile & { readonly name: string })[]> {
  const journals = names.filter((each) => JOURNAL.test(each) && numberOf(each) >= logNumber)
  const read: (LogFile & { readonly name: string })[] = []
  for (const name of journals.sort((a, b) => numberOf(a) - numberOf(b))) {
    read.push({ name, ...readLogFile(await readWhole(place, name)) })
  }
  return read
}

/** Everything that one MANIFEST leads to. */
async function checkFrom(
  place: Place,
  name: string,
  names: readonly string[],
  mayLackEnds: boolean,
): Promise<readonly Mending[]> {
  const { manifest, tornAt } = await readManifestFile(place, name)
  for (const [table, size] of tablesOf(manifest, names)) await checkTableFile(place, table, size)
  const read = await readJournals(place, manifest, names)
  // LevelDB makes the journal first, and names it in the MANIFEST then.
  const first = fileName(manifest.logNumber, 'log')
  if (manifest.logNumber > 0 && read[0]?.name !== first) throw damaged(place, first, 'it is missing', LAST_WRITES)
  const gap = findGap(read, { lastSequence: manifest.lastSequence, mayLackEnds })
  if (gap !== undefined) throw damaged(place, gap.name, gap.what, LAST_WRITES)
  return tornAt === undefined ? [] : [{ kind: 'cut', manifest: name, at: tornAt }]
}

/** @throws StoreError MUSTER_DATA_DAMAGED, also when the file is gone. */
async function checkTableFile(place: Place, name: string, size: number): Promise<void> {
  const wrong = await checkTable(pathOf(place, name), size).catch((error: unknown) => {
    throw fileUnreadable(place.directory, join(place.folder, name), error)
  })
  if (wrong !== undefined) throw damaged(place, name, wrong, ANY_KEY)
}

export async function readManifestFile(
  place: Place,
  name: string,
): Promise<{ readonly manifest: Manifest; readonly tornAt: number | undefined }> {
  const { records, tornAt, damagedAt } = readLogFile(await readWhole(place, name))
  if (damagedAt !== undefined) {
    throw damaged(place, name, `the record at byte ${damagedAt} is not what was written`, ANY_KEY)
  }
  try {
    return { manifest: readManifest(records), tornAt }
  } catch (error) {
    if (error instanceof FieldError) throw damaged(place, name, error.message, ANY_KEY)
    throw error
  }
}

/** Files of the tables by name, also of those that are missing, with the sizes that the MANIFEST knows. */
function tablesOf({ tables }: Manifest, names: readonly string[]): ReadonlyMap<string, number> {
  const there = new Map(names.filter((name) => TABLE.test(name)).map((name) => [numberOf(name), name]))
  return new Map([...tables].map(([number, size]) => [there.get(number) ?? fileName(number, 'ldb'), size]))
}

/** The MANIFEST that counts; undefined when there is no `CURRENT`, or it names none. */
export async function readCurrent(place: Place, names: readonly string[]): Promise<string | undefined> {
  if (!names.includes(CURRENT)) return undefined
  const text = (await readWhole(place, CURRENT)).toString('latin1')
  const name = text.slice(0, -1)
  return text.endsWith('\n') && MANIFEST.test(name) ? name : undefined
}

async function readsWell(place: Place, manifest: string): Promise<boolean> {
  return readManifestFile(place, manifest).then(
    () => true,
    (error: unknown) => {
      if (isDamage(error)) return false
      throw error
    },
  )
}

async function areEmpty(place: Place, names: readonly string[]): Promise<boolean> {
  for (const name of names) if ((await readWhole(place, name)).length > 0) return false
  return true
}

export async function namesIn(place: Place): Promise<readonly string[]> {
  return readdir(pathOf(place, '')).catch((error: unknown) => {
    throw fileUnreadable(place.directory, place.folder, error)
  })
}

async function readWhole(place: Place, name: string): Promise<Buffer> {
  return readFile(pathOf(place, name)).catch((error: unknown) => {
    throw fileUnreadable(place.directory, join(place.folder, name), error)
  })
}

function damaged(place: Place, name: string, what: string, missing: string): Error {
  return dataDamaged(place.directory, { file: join(place.folder, name), what, missing })
}

function pathOf({ directory, folder }: Place, name: string): string {
  return join(directory, folder, name)
}

export function fileName(number: number, kind: 'ldb' | 'log'): string {
  return `${String(number).padStart(6, '0')}.${kind}`
}

function numberOf(name: string): number {
  return Number.parseInt(name, 10)
}
