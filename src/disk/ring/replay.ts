/**
 * What the ring holds that LevelDB did not get before the process ended.
 *
 * Owns: telling a last batch that a power cut tore from batches that are missing or have changed. Changes nothing. Leaves to others: writing
 * the rows, and comparing their count with the mark, which also finds a ring that is gone or is an old copy (`../data-directory.ts`).
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Row } from '../../store/rows.ts'
import { dataDamaged, fileUnreadable, LAST_WRITES } from '../errors.ts'
import type { Place } from '../leveldb/verify.ts'
import { RING_BYTES, RING_FILE } from './ring-file.ts'
import { readSectors, type Sectors } from './sectors.ts'

export interface Replay {
  /** Sealed, in the order in which they were written. */
  readonly rows: readonly Row[]
  /** Of the last batch that is whole, here or in LevelDB. */
  readonly count: number
  /** The same, or one more if a batch was torn. That count is used up: pieces of two batches must never pass for one. */
  readonly usedCount: number
}

/**
 * Looks for damage before LevelDB opens, which changes its files.
 *
 * @throws StoreError MUSTER_DATA_DAMAGED or MUSTER_DATA_DIR_UNUSABLE.
 */
export async function checkRing(place: Place): Promise<void> {
  await readRing(place, Number.POSITIVE_INFINITY)
}

/**
 * Reads the ring anew, once LevelDB holds its lock: until then another process may have written it.
 *
 * @param storedCount of the last batch that LevelDB has.
 * @throws as `checkRing` does.
 */
export async function readReplay(place: Place, storedCount: number): Promise<Replay> {
  const { batches, countMax } = await readRing(place, storedCount)
  const unbroken = batches.filter((batch, at) => batch.count === storedCount + 1 + at)
  const count = storedCount + unbroken.length
  // Each batch was synced before the next began, so a power cut can only have torn the last.
  if (countMax > count + 1) {
    const what = `write ${count + 1} is missing, and write ${countMax} is there`
    throw dataDamaged(place.directory, { file: place.folder, what, missing: LAST_WRITES })
  }
  return { rows: unbroken.flatMap(({ rows }) => rows), count, usedCount: Math.max(count, countMax) }
}

async function readRing({ directory, folder }: Place, after: number): Promise<Sectors> {
  const file = join(folder, RING_FILE)
  const damaged = (what: string): Error => dataDamaged(directory, { file, what, missing: LAST_WRITES })
  const bytes = await readFile(join(directory, file)).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw fileUnreadable(directory, file, error)
  })
  if (bytes === undefined) return { batches: [], countMax: 0, damagedAt: [] }
  if (bytes.length !== RING_BYTES) throw damaged(`it has ${bytes.length} bytes instead of ${RING_BYTES}`)
  const sectors = readSectors(bytes, after)
  const [at] = sectors.damagedAt
  if (at !== undefined) throw damaged(`the sector at byte ${at} is not what was written`)
  return sectors
}
