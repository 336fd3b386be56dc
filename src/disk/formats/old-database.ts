/**
 * Locks and inspects the LevelDB `db`, and appends a row to it, all without letting LevelDB open it.
 *
 * `db` may hold the only copy of data in an older format, and LevelDB deletes a journal that it fails to read.
 */
import assert from 'node:assert'
import { link, mkdir, open, rm, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { createLevelDb } from '../leveldb/checkpoint-db.ts'
import { isLinkUnsupported } from '../leveldb/copy.ts'
import { encodeLogRecord } from '../leveldb/log-file.ts'
import { readLevelDb } from '../leveldb/read.ts'
import { type DbLocation, filesOf, readJournals } from '../leveldb/verify.ts'

/** In `db`: an empty LevelDB whose `LOCK` is the same file as that of `db`. */
export const LOCKING_FOLDER = 'locking'
/** The metadata rows, which describe how to read the other rows, have keys that begin with `f` or `g`. */
const META_SECTIONS: ReadonlySet<number> = new Set([0x66, 0x67])
/** No format has more metadata rows than this. Further rows are ignored. */
const META_ROWS_MAX = 16

export interface DbSummary {
  readonly rowCount: number
  /** The metadata rows by key, decoded as latin1. */
  readonly metaRows: ReadonlyMap<string, Buffer>
}

export async function summarizeDb(location: DbLocation): Promise<DbSummary> {
  const metaRows = new Map<string, Buffer>()
  let rowCount = 0
  await readLevelDb(location, (rows, from, to) => {
    rowCount += to - from
    for (let at = from; at < to && metaRows.size < META_ROWS_MAX; at += 1) {
      if (!META_SECTIONS.has(rows.sectionOf(at))) continue
      const row = rows.span(at)
      metaRows.set(row.key().toString('latin1'), Buffer.from(row.value()))
    }
  })
  return { rowCount, metaRows }
}

/**
 * Holds the lock of `db` during `work`, which keeps every release out. On a file system without links, it relies on the caller's recent
 * check that the lock was free.
 */
export async function whileLocked<T>({ directory, folder }: DbLocation, work: () => Promise<T>): Promise<T> {
  const path = join(directory, folder, LOCKING_FOLDER)
  const lock = join(directory, folder, 'LOCK')
  const alias = join(path, 'LOCK')
  await rm(path, { recursive: true, force: true })
  await mkdir(path, { mode: 0o700 })
  await link(lock, alias)
    .catch(() => symlink(join('..', 'LOCK'), alias))
    .catch((error: unknown) => (isLinkUnsupported(error) ? undefined : Promise.reject(error)))
  const db = createLevelDb({ directory, folder: join(folder, LOCKING_FOLDER) }, {})
  try {
    await db.open()
    return await work()
  } finally {
    await db.close()
    await rm(path, { recursive: true, force: true })
  }
}

/** Appends a short row to the last journal and syncs it. If a crash tears the record, the row is ignored. */
export async function appendRow(location: DbLocation, key: Buffer, value: Buffer): Promise<void> {
  const { manifest, needed } = await filesOf(location)
  const journals = await readJournals(location, manifest, needed)
  const journal = journals.at(-1)
  assert(
    journal !== undefined && key.length + value.length < 128,
    'a journal must exist, and the row must be under 128 bytes',
  )
  const last = journals.flatMap(({ records }) => records).at(-1)
  const header = Buffer.alloc(12)
  header.writeBigUInt64LE(
    last ? last.readBigUInt64LE(0) + BigInt(last.readUInt32LE(8)) : BigInt(manifest.lastSequence + 1),
  )
  header.writeUInt32LE(1, 8)
  const batch = Buffer.concat([header, Buffer.from([1, key.length]), key, Buffer.from([value.length]), value])
  const file = await open(join(location.directory, location.folder, journal.name), 'r+')
  try {
    const length = journal.tornAt ?? (await file.stat()).size
    const bytes = encodeLogRecord(batch, length)
    await file.truncate(length)
    for (let at = 0; at < bytes.length;)
      at += (await file.write(bytes, at, bytes.length - at, length + at)).bytesWritten
    await file.sync()
  } finally {
    await file.close()
  }
}
