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
import { Intake } from '../../store/saving/intake.ts'
import type { StateRow } from '../../store/saving/rows.ts'
import { ANY_KEY, dataDamaged, fileUnreadable, LAST_WRITES } from '../errors.ts'
import type { LevelDb } from '../leveldb/level-table.ts'
import type { Place } from '../leveldb/verify.ts'
import { MARK_FILE, readMark } from '../wal/sync-mark.ts'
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

const READ_ROWS = 1000
/** The member applies its own limits when it has started. */
const WHOLE_HISTORY = {
  ...HISTORY_LIMITS_DEFAULT,
  eventsMax: Number.MAX_SAFE_INTEGER,
  eventsBytesMax: Number.MAX_SAFE_INTEGER,
}

export interface OldDatabase {
  readonly place: Place
  readonly db: LevelDb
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
  const { place, db, version } = old
  const damaged = (what: string, cause?: unknown): Error =>
    dataDamaged(place.directory, { file: place.folder, what, missing: ANY_KEY }, cause)
  if (version === 2) await takeInRing(old)
  const opener = openerOf(version, await db.get(MIGRATED_KEY))
  const open = (key: Buffer, stored: Buffer): Buffer => {
    const value = opener(key, stored)
    if (value !== undefined) return value
    throw damaged(`the row ${JSON.stringify(key.toString('latin1', 0, 100))} is not what was written`)
  }
  const pointer = await db.get(GENERATION_KEY)
  const generation = pointer === undefined ? 1 : open(GENERATION_KEY, pointer).readUInt32BE()
  const staging = disk.stage(false)
  const intake = new Intake(staging, { history: WHOLE_HISTORY })
  const raftRows: StateRow[] = []
  const bytesBefore = (key: Buffer): Promise<number> => db.approximateSize(Buffer.from([0]), key)
  const allBytes = await bytesBefore(Buffer.from([0xff]))
  const iterator = db.iterator({ fillCache: false, highWaterMarkBytes: 1024 * 1024 })
  try {
    let count = 0
    for (let rows = await iterator.nextv(READ_ROWS); rows.length > 0; rows = await iterator.nextv(READ_ROWS)) {
      for (const [key, stored] of rows) {
        if (key[0] === FORMAT_SECTION) continue
        // Every row is checked: one whose key has changed would otherwise be left out without a word.
        const value = open(key, stored)
        const stateKey = stateKeyOf(key, generation)
        if (key[0] === RAFT_SECTION) raftRows.push([key, value])
        else if (stateKey !== undefined && intake.add(stateKey, value)) await intake.flush()
      }
      count += rows.length
      progress?.(count, allBytes && (await bytesBefore((rows.at(-1) as [Buffer, Buffer])[0])) / allBytes)
    }
    const { raft, facts } = readRaftRows(raftRows)
    if (raft !== undefined) return await saveState(disk, { raft, store: await intake.finish() }, facts, staging)
    staging.discard()
    await disk.write({ facts }, true)
  } catch (error) {
    // Each row may be as it was written, and others be gone.
    throw error instanceof AssertionError ? damaged(error.message, error) : error
  } finally {
    await iterator.close()
  }
}

/** Hands LevelDB the batches that only the ring has, as the old release would at its next start. Doing that twice does no harm. */
async function takeInRing({ place: { directory, folder }, db }: OldDatabase): Promise<void> {
  const damaged = (file: string, what: string): Error =>
    dataDamaged(directory, { file: join(folder, file), what, missing: LAST_WRITES })
  const noted = await readMark(join(directory, folder))
  if (noted === undefined) {
    throw damaged(MARK_FILE, 'it is missing or damaged, so nobody can tell whether the last writes are there')
  }
  const stored = countIn(await db.get(COUNT_KEY))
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
  await db.batch(
    unbroken.flatMap(({ rows }) => rows),
    { sync: true },
  )
}
