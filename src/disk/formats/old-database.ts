/**
 * The LevelDB `db` while it may hold the only copy of data in an older format.
 *
 * Owns: locking it, looking into it, and adding one row, all without letting LevelDB open it. LevelDB deletes a journal that it fails to
 * read. Leaves to others: its data (`migration.ts`), the order of the steps (`../data-directory.ts`).
 */
import assert from 'node:assert'
import { link, mkdir, open, rm, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { lacksLinks } from '../leveldb/copy.ts'
import { levelAt } from '../leveldb/level-table.ts'
import { encodeLogRecord } from '../leveldb/log-file.ts'
import { readLevel } from '../leveldb/read.ts'
import { filesOf, type Place, readJournals } from '../leveldb/verify.ts'

/** In `db`: an empty LevelDB whose `LOCK` is the same file as that of `db`. */
export const LOCKING_FOLDER = 'locking'
/** The rows that say how to read the others begin with `f` or `g`. */
const HEAD_SECTIONS: ReadonlySet<number> = new Set([0x66, 0x67])
/** No format has more of them. Further ones are not kept. */
const HEAD_ROWS_MAX = 16

export interface Survey {
  readonly rowCount: number
  /** By their keys, as latin1. */
  readonly headRows: ReadonlyMap<string, Buffer>
}

export async function survey(place: Place): Promise<Survey> {
  const headRows = new Map<string, Buffer>()
  let rowCount = 0
  await readLevel(place, (rows, from, to) => {
    rowCount += to - from
    for (let at = from; at < to && headRows.size < HEAD_ROWS_MAX; at += 1) {
      if (!HEAD_SECTIONS.has(rows.sectionOf(at))) continue
      const row = rows.span(at)
      headRows.set(row.key().toString('latin1'), Buffer.from(row.value()))
    }
  })
  return { rowCount, headRows }
}

/** Keeps every release out during `work`. The caller has found the lock free a moment ago, which has to do where there are no links at all. */
export async function whileLocked<T>({ directory, folder }: Place, work: () => Promise<T>): Promise<T> {
  const path = join(directory, folder, LOCKING_FOLDER)
  const [lock, alias] = [join(directory, folder, 'LOCK'), join(path, 'LOCK')]
  await rm(path, { recursive: true, force: true })
  await mkdir(path, { mode: 0o700 })
  await link(lock, alias)
    .catch(() => symlink(join('..', 'LOCK'), alias))
    .catch((error: unknown) => (lacksLinks(error) ? undefined : Promise.reject(error)))
  const db = levelAt({ directory, folder: join(folder, LOCKING_FOLDER) }, {})
  try {
    await db.open()
    return await work()
  } finally {
    await db.close()
    await rm(path, { recursive: true, force: true })
  }
}

/** Adds a short row to the last journal, synced. If a crash tears it, it does not count. */
export async function appendRow(place: Place, key: Buffer, value: Buffer): Promise<void> {
  const { manifest, needed } = await filesOf(place)
  const journals = await readJournals(place, manifest, needed)
  const journal = journals.at(-1)
  assert(journal !== undefined && key.length + value.length < 128, 'there is a journal, and lengths take one byte')
  const last = journals.flatMap(({ records }) => records).at(-1)
  const head = Buffer.alloc(12)
  head.writeBigUInt64LE(
    last ? last.readBigUInt64LE(0) + BigInt(last.readUInt32LE(8)) : BigInt(manifest.lastSequence + 1),
  )
  head.writeUInt32LE(1, 8)
  const batch = Buffer.concat([head, Buffer.from([1, key.length]), key, Buffer.from([value.length]), value])
  const file = await open(join(place.directory, place.folder, journal.name), 'r+')
  try {
    const length = journal.tornAt ?? (await file.stat()).size
    const bytes = encodeLogRecord(batch, length)
    await file.truncate(length)
    for (let at = 0; at < bytes.length; )
      at += (await file.write(bytes, at, bytes.length - at, length + at)).bytesWritten
    await file.sync()
  } finally {
    await file.close()
  }
}
