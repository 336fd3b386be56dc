/**
 * A copy of a closed LevelDB, for LevelDB to open in place of the original.
 *
 * Owns: making it, and checking it afterwards. If LevelDB cannot read a journal as it opens, it goes on without it and deletes it. It never
 * writes to a file that it finds, so the copy is made of hard links, and takes no room.
 */
import { copyFile, link, open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Row } from '../../store/saving/rows.ts'
import { dataDamaged, isDamage, LAST_WRITES } from '../errors.ts'
import { findGap, rowsOfBatch } from './journals.ts'
import { filesOf, type Place, readJournals } from './verify.ts'

/** What file systems without hard links answer. */
const NO_LINKS: ReadonlySet<unknown> = new Set(['EPERM', 'ENOTSUP', 'ENOSYS', 'EXDEV', 'EMLINK', 'EISDIR'])
const CHECKED_ROWS = 256

interface Readable {
  getMany(keys: Buffer[], options: { readonly fillCache: boolean }): Promise<(Buffer | undefined)[]>
}

export function lacksLinks(error: unknown): boolean {
  return NO_LINKS.has((error as NodeJS.ErrnoException).code)
}

/** @returns the rows that only its journals have, each key once. */
export async function copyLevel(from: Place, to: Place): Promise<readonly Row[]> {
  const { manifest, needed } = await filesOf(from)
  for (const name of needed)
    await linkOrCopy(join(from.directory, from.folder, name), join(to.directory, to.folder, name))
  const journals = await readJournals(to, manifest, needed)
  const gap = findGap(journals, { lastSequence: manifest.lastSequence, mayLackEnds: false })
  if (gap !== undefined) {
    throw dataDamaged(from.directory, { file: join(from.folder, gap.name), what: gap.what, missing: LAST_WRITES })
  }
  const rows = journals.flatMap(({ records }) => records.flatMap(rowsOfBatch))
  return [...new Map(rows.map((row) => [row.key.toString('latin1'), row])).values()]
}

/** @throws StoreError MUSTER_DATA_DAMAGED unless the open copy has these rows. */
export async function checkCopy({ directory, folder }: Place, db: Readable, rows: readonly Row[]): Promise<void> {
  for (let from = 0; from < rows.length; from += CHECKED_ROWS) {
    const some = rows.slice(from, from + CHECKED_ROWS)
    const found = await db.getMany(
      some.map(({ key }) => key),
      { fillCache: false },
    )
    if (some.every((row, at) => (row.type === 'put' ? found[at]?.equals(row.value) : found[at] === undefined))) continue
    throw dataDamaged(directory, {
      file: folder,
      what: 'LevelDB did not read all of its journal',
      missing: LAST_WRITES,
    })
  }
}

/** See `Files.trimTable`. */
export async function trimLevel(place: Place): Promise<void> {
  // Without `CURRENT` nobody knows which files count.
  const found = await filesOf(place).catch((error: unknown) => (isDamage(error) ? undefined : Promise.reject(error)))
  for (const name of found?.others ?? []) await rm(join(place.directory, place.folder, name), { force: true })
}

async function linkOrCopy(from: string, to: string): Promise<void> {
  try {
    return await link(from, to)
  } catch (error) {
    if (!lacksLinks(error)) throw error
  }
  await copyFile(from, to)
  const file = await open(to, 'r+')
  await file.sync().finally(() => file.close())
}
