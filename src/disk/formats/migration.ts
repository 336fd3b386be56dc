/**
 * Migrates data from format 1 or 2 to the current format.
 *
 * It reads the old LevelDB and its ring file into a new storage, and accepts the result only if nothing is missing. The old rows are not
 * modified, so the migration may be interrupted at any point. `../data-directory.ts` switches to the new storage.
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
import { ANY_KEY_MAY_BE_LOST, dataDamaged, fileUnreadable, LAST_WRITES_LOST } from '../errors.ts'
import { readLevelDb } from '../leveldb/read.ts'
import type { DbLocation } from '../leveldb/verify.ts'
import { readSyncMark, SYNC_MARK_FILE } from '../wal/sync-mark.ts'
import type { DbSummary } from './old-database.ts'
import {
  COUNT_KEY,
  FORMAT_SECTION,
  GENERATION_KEY,
  MIGRATED_KEY,
  parseWriteCount,
  RAFT_SECTION,
  rowDecoderFor,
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

export interface LegacyDatabase extends DbSummary {
  readonly location: DbLocation
  /** The version of the data format. */
  readonly version: number
}

/**
 * @param progress Receives the number of rows read and their approximate fraction of the total.
 * @throws StoreError MUSTER_DATA_DAMAGED or MUSTER_DISK_FAILED.
 */
export async function migrate(
  old: LegacyDatabase,
  disk: Disk,
  progress?: (rows: number, fraction: number) => void,
): Promise<void> {
  const { location, version, rowCount } = old
  const damaged = (what: string, cause?: unknown): Error =>
    dataDamaged(location.directory, { file: location.folder, what, missing: ANY_KEY_MAY_BE_LOST }, cause)
  const ring = version === 2 ? await rowsOfRing(old) : []
  const latestMetaRow = (key: Buffer): Buffer | undefined => {
    const newer = ring.findLast((row) => row.key.equals(key))
    if (newer === undefined) return old.metaRows.get(key.toString('latin1'))
    return newer.type === 'put' ? newer.value : undefined
  }
  const decodeRow = rowDecoderFor(version, latestMetaRow(MIGRATED_KEY))
  const decodeOrThrow = (key: Buffer, stored: Buffer): Buffer => {
    const value = decodeRow(key, stored)
    if (value !== undefined) return value
    throw damaged(`the row ${JSON.stringify(key.toString('latin1', 0, 100))} is not what was written`)
  }
  const generationRow = latestMetaRow(GENERATION_KEY)
  const generation = generationRow === undefined ? 1 : decodeOrThrow(GENERATION_KEY, generationRow).readUInt32BE()
  const staging = disk.stage(false)
  const importer = new RowImporter(staging, { history: WHOLE_HISTORY })
  const raftRows: StateRow[] = []
  const pendingRows: StateRow[] = []
  let count = 0
  const collectRows: RowsVisitor = (rows, from, to) => {
    for (let at = from; at < to; at += 1)
      pendingRows.push([Buffer.from(rows.span(at).key()), Buffer.from(rows.span(at).value())])
  }
  const processRows = async (): Promise<void> => {
    count += pendingRows.length
    for (const [key, stored] of pendingRows.splice(0)) {
      if (key[0] === FORMAT_SECTION) continue
      // Verify every row. Otherwise a row with a corrupted key would be skipped silently.
      const value = decodeOrThrow(key, stored)
      const stateKey = stateKeyOf(key, generation)
      if (key[0] === RAFT_SECTION) raftRows.push([key, value])
      else if (stateKey !== undefined && importer.add(stateKey, value)) await importer.flush()
    }
    progress?.(count, Math.min(1, count / rowCount))
  }
  try {
    await readLevelDb(location, collectRows, processRows, ring)
    await processRows()
    const { raft, metadata } = readRaftRows(raftRows)
    if (raft !== undefined) return await saveState(disk, { raft, store: await importer.finish() }, metadata, staging)
    staging.discard()
    await disk.write({ metadata }, true)
  } catch (error) {
    // Every row that was read may be valid while other rows are missing.
    throw error instanceof AssertionError ? damaged(error.message, error) : error
  }
}

/** The rows of the batches that are in the ring file but not yet in LevelDB. */
async function rowsOfRing({ location: { directory, folder }, metaRows }: LegacyDatabase): Promise<readonly Row[]> {
  const damaged = (file: string, what: string): Error =>
    dataDamaged(directory, { file: join(folder, file), what, missing: LAST_WRITES_LOST })
  const syncMark = await readSyncMark(join(directory, folder))
  if (syncMark === undefined) {
    throw damaged(SYNC_MARK_FILE, 'it is missing or damaged, so nobody can tell whether the last writes are there')
  }
  const stored = parseWriteCount(metaRows.get(COUNT_KEY.toString('latin1')))
  if (stored === undefined) throw damaged('', 'the count of its writes has changed')
  const ring = await readFile(join(directory, folder, RING_FILE)).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return Buffer.alloc(0)
    throw fileUnreadable(directory, join(folder, RING_FILE), error)
  })
  const { batches, sequenceMax } = readSectors(ring, stored)
  const consecutive = batches.filter((batch, at) => batch.sequence === stored + 1 + at)
  const count = stored + consecutive.length
  // Each batch was synced before the next began, so a power cut can only have torn the last.
  const syncedCount = Math.max(syncMark.count, sequenceMax - 1)
  if (syncedCount > count) throw damaged('', `it ends with write ${count}, and write ${syncedCount} was on the disk`)
  return consecutive.flatMap(({ rows }) => rows)
}
