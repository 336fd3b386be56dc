/**
 * Copies a closed LevelDB so that LevelDB can open the copy instead of the original, and verifies the copy afterwards.
 *
 * If LevelDB cannot read a journal on open, it continues without the journal and deletes it. It never modifies an existing file, so the
 * copy consists of hard links and takes no space.
 */
import { copyFile, link, open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Row } from '../../store/saving/rows.ts'
import { dataDamaged, isDamage, LAST_WRITES_LOST } from '../errors.ts'
import { findGap, rowsOfBatch } from './journals.ts'
import { type DbLocation, filesOf, readJournals } from './verify.ts'

/** The error codes of file systems without hard links. */
const LINKS_UNSUPPORTED_CODES: ReadonlySet<unknown> = new Set([
  'EPERM',
  'ENOTSUP',
  'ENOSYS',
  'EXDEV',
  'EMLINK',
  'EISDIR',
])
const CHECKED_ROWS = 256

interface ReadableDb {
  getMany(keys: Buffer[], options: { readonly fillCache: boolean }): Promise<(Buffer | undefined)[]>
}

export function isLinkUnsupported(error: unknown): boolean {
  return LINKS_UNSUPPORTED_CODES.has((error as NodeJS.ErrnoException).code)
}

/** @returns the rows that are only in the journals, one for each key. */
export async function copyLevelDb(from: DbLocation, to: DbLocation): Promise<readonly Row[]> {
  const { manifest, needed } = await filesOf(from)
  for (const name of needed)
    await linkOrCopy(join(from.directory, from.folder, name), join(to.directory, to.folder, name))
  const journals = await readJournals(to, manifest, needed)
  const gap = findGap(journals, { lastSequence: manifest.lastSequence, allowTornEnd: false })
  if (gap !== undefined) {
    throw dataDamaged(from.directory, { file: join(from.folder, gap.name), what: gap.what, missing: LAST_WRITES_LOST })
  }
  const rows = journals.flatMap(({ records }) => records.flatMap(rowsOfBatch))
  return [...new Map(rows.map((row) => [row.key.toString('latin1'), row])).values()]
}

/** @throws StoreError MUSTER_DATA_DAMAGED unless the open copy has these rows. */
export async function checkCopy(
  { directory, folder }: DbLocation,
  db: ReadableDb,
  rows: readonly Row[],
): Promise<void> {
  for (let from = 0; from < rows.length; from += CHECKED_ROWS) {
    const batch = rows.slice(from, from + CHECKED_ROWS)
    const found = await db.getMany(
      batch.map(({ key }) => key),
      { fillCache: false },
    )
    if (batch.every((row, at) => (row.type === 'put' ? found[at]?.equals(row.value) : found[at] === undefined)))
      continue
    throw dataDamaged(directory, {
      file: folder,
      what: 'LevelDB did not read all of its journal',
      missing: LAST_WRITES_LOST,
    })
  }
}

/** See `Files.removeObsoleteDbFiles`. */
export async function removeObsoleteFiles(location: DbLocation): Promise<void> {
  // Without `CURRENT`, the live files cannot be determined.
  const found = await filesOf(location).catch((error: unknown) => (isDamage(error) ? undefined : Promise.reject(error)))
  for (const name of found?.obsolete ?? []) await rm(join(location.directory, location.folder, name), { force: true })
}

async function linkOrCopy(from: string, to: string): Promise<void> {
  try {
    return await link(from, to)
  } catch (error) {
    if (!isLinkUnsupported(error)) throw error
  }
  await copyFile(from, to)
  const file = await open(to, 'r+')
  await file.sync().finally(() => file.close())
}
