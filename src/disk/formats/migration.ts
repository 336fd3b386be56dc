/**
 * From format 1 or 2 to the present one.
 *
 * Owns: reading all that an old LevelDB and its ring hold into a new storage, and believing it only if it is all there. The old rows stay
 * as they are, so this may be cut short anywhere. Leaves to others: the switch between the two (`../data-directory.ts`).
 */
import { AssertionError } from 'node:assert'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Disk } from '../../replica/disk.ts'
import { saveState } from '../../replica/saving/save-state.ts'
import { HISTORY_LIMITS_DEFAULT } from '../../store/options.ts'
import type { RowsVisitor } from '../../store/saving/row-block.ts'
import { RowImporter } from '../../store/saving/row-importer.ts'
import type { Row, StateRow } from '../../store/saving/rows.ts'
import { ANY_KEY, dataDamaged, fileUnreadable, LAST_WRITES } from '../errors.ts'
import { readLevel } from '../leveldb/read.ts'
import type { Place } from '../leveldb/verify.ts'
import { MARK_FILE, readMark } from '../wal/sync-mark.ts'
import type { Survey } from './old-database.ts'
import {
  COUNT_KEY,
  countIn,
  FORMAT_SECTION,
  GENERATION_KEY,
  MIGRATED_KEY,
  openerOf,
  RAFT_SECTION,
  stateKeyOf,
} from './old-rows.ts'
import { readRaftRows } from './raft-rows.ts'
import { RING_FILE, readSectors } from './ring.ts'

/** The member applies its own limits when it has started. */
const WHOLE_HISTORY = {
  ...HISTORY_LIMITS_DEFAULT,
  eventsMax: Number.MAX_SAFE_INTEGER,
  eventsBytesMax: Number.MAX_SAFE_INTEGER,
}

export interface OldDatabase extends Survey {
  readonly place: Place
  readonly version: number
}

/**
 * @param progress hears how many rows were read, and about their share of all.
 * @throws StoreError MUSTER_DATA_DAMAGED or MUSTER_DISK_FAILED.
 */
export async function migrate(
  old: OldDatabase,
  disk: Disk,
  progress?: (rows: number, share: number) => void,
): Promise<void> {
  const { place, version, rowCount } = old
  const damaged = (what: string, cause?: unknown): Error =>
    dataDamaged(place.directory, { file: place.folder, what, missing: ANY_KEY }, cause)
  const ring = version === 2 ? await rowsOfRing(old) : []
  const headRow = (key: Buffer): Buffer | undefined => {
    const newer = ring.findLast((row) => row.key.equals(key))
    if (newer === undefined) return old.headRows.get(key.toString('latin1'))
    return newer.type === 'put' ? newer.value : undefined
  }
  const opener = openerOf(version, headRow(MIGRATED_KEY))
  const open = (key: Buffer, stored: Buffer): Buffer => {
    const value = opener(key, stored)
    if (value !== undefined) return value
    throw damaged(`the row ${JSON.stringify(key.toString('latin1', 0, 100))} is not what was written`)
  }
  const pointer = headRow(GENERATION_KEY)
  const generation = pointer === undefined ? 1 : open(GENERATION_KEY, pointer).readUInt32BE()
  const staging = disk.stage(false)
  const intake = new RowImporter(staging, { history: WHOLE_HISTORY })
  const raftRows: StateRow[] = []
  const read: StateRow[] = []
  let count = 0
  const keep: RowsVisitor = (rows, from, to) => {
    for (let at = from; at < to; at += 1)
      read.push([Buffer.from(rows.span(at).key()), Buffer.from(rows.span(at).value())])
  }
  const takeIn = async (): Promise<void> => {
    count += read.length
    for (const [key, stored] of read.splice(0)) {
      if (key[0] === FORMAT_SECTION) continue
      // Every row is checked: one whose key has changed would otherwise be left out without a word.
      const value = open(key, stored)
      const stateKey = stateKeyOf(key, generation)
      if (key[0] === RAFT_SECTION) raftRows.push([key, value])
      else if (stateKey !== undefined && intake.add(stateKey, value)) await intake.flush()
    }
    progress?.(count, Math.min(1, count / rowCount))
  }
  try {
    await readLevel(place, keep, takeIn, ring)
    await takeIn()
    const { raft, facts } = readRaftRows(raftRows)
    if (raft !== undefined) return await saveState(disk, { raft, store: await intake.finish() }, facts, staging)
    staging.discard()
    await disk.write({ metadata: facts }, true)
  } catch (error) {
    // Each row may be as it was written, and others be gone.
    throw error instanceof AssertionError ? damaged(error.message, error) : error
  }
}

/** Of the batches that only the ring has. */
async function rowsOfRing({ place: { directory, folder }, headRows }: OldDatabase): Promise<readonly Row[]> {
  const damaged = (file: string, what: string): Error =>
    dataDamaged(directory, { file: join(folder, file), what, missing: LAST_WRITES })
  const noted = await readMark(join(directory, folder))
  if (noted === undefined) {
    throw damaged(MARK_FILE, 'it is missing or damaged, so nobody can tell whether the last writes are there')
  }
  const stored = countIn(headRows.get(COUNT_KEY.toString('latin1')))
  if (stored === undefined) throw damaged('', 'the count of its writes has changed')
  const ring = await readFile(join(directory, folder, RING_FILE)).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return Buffer.alloc(0)
    throw fileUnreadable(directory, join(folder, RING_FILE), error)
  })
  const { batches, countMax } = readSectors(ring, stored)
  const unbroken = batches.filter((batch, at) => batch.count === stored + 1 + at)
  const count = stored + unbroken.length
  // Each batch was synced before the next began, so a power cut can only have torn the last.
  const known = Math.max(noted.count, countMax - 1)
  if (known > count) throw damaged('', `it ends with write ${count}, and write ${known} was on the disk`)
  return unbroken.flatMap(({ rows }) => rows)
}
