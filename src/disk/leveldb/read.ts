/**
 * Every row of a LevelDB, read from its files without LevelDB.
 *
 * Owns: which files count, and which flaws do not keep the rows from being read. LevelDB would change the files as it opens them, and drop
 * damaged records without a word. Leaves to others: merging (`scan.ts`), and whether the rows are all there (`../checkpoint/read.ts`).
 */
import { basename, join, relative } from 'node:path'
import type { Damage } from '../../store/errors.ts'
import type { RowsVisitor } from '../../store/saving/row-block.ts'
import type { Row } from '../../store/saving/rows.ts'
import { ANY_KEY, dataDamaged, fileUnreadable, LAST_WRITES } from '../errors.ts'
import type { Pace } from '../files.ts'
import { FieldError } from './fields.ts'
import { findGap, rowsOfBatch } from './journals.ts'
import { scanTables } from './scan.ts'
import {
  CURRENT,
  fileName,
  MANIFEST,
  namesIn,
  type Place,
  readCurrent,
  readJournals,
  readManifestFile,
  runsOf,
} from './verify.ts'

/**
 * See `Files.readTable`. The `file` of the flaw begins with the name of the folder.
 *
 * @param later rows that are laid over all others.
 */
export async function readLevel(
  place: Place,
  take: RowsVisitor,
  pace?: Pace,
  later: readonly Row[] = [],
): Promise<Damage | undefined> {
  const { directory, folder } = place
  let flaw: Damage | undefined
  const note = (name: string, what: string): void => {
    flaw ??= { file: join(basename(folder), name), what, missing: LAST_WRITES }
  }
  const names = await namesIn(place)
  let name = await readCurrent(place, names)
  if (name === undefined || !names.includes(name)) {
    const what = 'it is missing, or names no file that is there'
    note(CURRENT, what)
    name = names
      .filter((each) => MANIFEST.test(each))
      .toSorted()
      .at(-1)
    if (name === undefined) throw dataDamaged(directory, { file: join(folder, CURRENT), what, missing: ANY_KEY })
  }
  const { manifest, tornAt } = await readManifestFile(place, name)
  if (tornAt !== undefined) note(name, `it ends in the middle of a record, at byte ${tornAt}`)
  const journals = await readJournals(place, manifest, names)
  const first = fileName(manifest.logNumber, 'log')
  if (manifest.logNumber > 0 && journals[0]?.name !== first) note(first, 'it is missing')
  const gap = findGap(journals, { lastSequence: manifest.lastSequence, mayLackEnds: false })
  if (gap !== undefined) note(gap.name, gap.what)
  try {
    const newer: Row[] = journals.flatMap(({ records }) => records.flatMap(rowsOfBatch)).concat(later)
    await scanTables(runsOf(place, manifest, names), take, { newer, pace })
  } catch (error) {
    const file = error instanceof Error && 'path' in error ? relative(directory, String(error.path)) : folder
    if (error instanceof FieldError)
      throw dataDamaged(directory, { file, what: error.message, missing: ANY_KEY }, error)
    throw fileUnreadable(directory, file, error)
  }
  return flaw
}
