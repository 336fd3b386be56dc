/**
 * Reads every row of a LevelDB directly from its files.
 *
 * LevelDB itself would modify the files on open, and silently drop damaged records. This module finds the live files, and reports damage
 * that does not prevent reading. `scan.ts` merges the tables, and `../checkpoint/read.ts` checks that no rows are missing.
 */
import { basename, join, relative } from 'node:path'
import type { Damage } from '../../store/errors.ts'
import type { RowsVisitor } from '../../store/saving/row-block.ts'
import type { Row } from '../../store/saving/rows.ts'
import { ANY_KEY_MAY_BE_LOST, dataDamaged, fileUnreadable, LAST_WRITES_LOST } from '../errors.ts'
import type { Throttle } from '../files.ts'
import { FieldError } from './fields.ts'
import { findGap, rowsOfBatch } from './journals.ts'
import { scanTables } from './scan.ts'
import {
  CURRENT,
  type DbLocation,
  fileName,
  MANIFEST,
  namesIn,
  readCurrent,
  readJournals,
  readManifestFile,
  runsOf,
} from './verify.ts'

/**
 * See `Files.readDb`. The `file` of the returned damage begins with the folder's name.
 *
 * @param overridingRows Rows that override all others.
 */
export async function readLevelDb(
  location: DbLocation,
  visit: RowsVisitor,
  throttle?: Throttle,
  overridingRows: readonly Row[] = [],
): Promise<Damage | undefined> {
  const { directory, folder } = location
  let fileDamage: Damage | undefined
  const recordDamage = (name: string, what: string): void => {
    fileDamage ??= { file: join(basename(folder), name), what, missing: LAST_WRITES_LOST }
  }
  const names = await namesIn(location)
  let name = await readCurrent(location, names)
  if (name === undefined || !names.includes(name)) {
    const what = 'it is missing, or names no file that is there'
    recordDamage(CURRENT, what)
    name = names
      .filter((each) => MANIFEST.test(each))
      .toSorted()
      .at(-1)
    if (name === undefined)
      throw dataDamaged(directory, { file: join(folder, CURRENT), what, missing: ANY_KEY_MAY_BE_LOST })
  }
  const { manifest, tornAt } = await readManifestFile(location, name)
  if (tornAt !== undefined) recordDamage(name, `it ends in the middle of a record, at byte ${tornAt}`)
  const journals = await readJournals(location, manifest, names)
  const first = fileName(manifest.logNumber, 'log')
  if (manifest.logNumber > 0 && journals[0]?.name !== first) recordDamage(first, 'it is missing')
  const gap = findGap(journals, { lastSequence: manifest.lastSequence, allowTornEnd: false })
  if (gap !== undefined) recordDamage(gap.name, gap.what)
  try {
    const newer: Row[] = journals.flatMap(({ records }) => records.flatMap(rowsOfBatch)).concat(overridingRows)
    await scanTables(runsOf(location, manifest, names), visit, { newer, throttle })
  } catch (error) {
    const file = error instanceof Error && 'path' in error ? relative(directory, String(error.path)) : folder
    if (error instanceof FieldError)
      throw dataDamaged(directory, { file, what: error.message, missing: ANY_KEY_MAY_BE_LOST }, error)
    throw fileUnreadable(directory, file, error)
  }
  return fileDamage
}
