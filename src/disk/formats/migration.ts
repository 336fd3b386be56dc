/**
 * From format 1 to format 2: every row gets its checksum.
 *
 * Owns: doing it in batches of bounded size, each of which says how far it got, so that a crash in the middle goes on there. The first one
 * also says that the format is 2: an older release refuses from then on. Leaves to others: everything else in the directory.
 */
import { FORMAT_KEY, FORMAT_VERSION, keyAfter, Section } from '../../store/rows.ts'
import type { LevelDb } from '../level-types.ts'
import { seal } from '../row-checksum.ts'

/** The last key that has its checksum, while others have none. */
export const MIGRATED_KEY: Buffer = Buffer.from([Section.format, 0x6d])

const BATCH_ROWS_MAX = 1000
/** A batch holds one row more than fits at most. */
const BATCH_BYTES_MAX = 1024 * 1024
/** Behind the keys of every section. */
const END = Buffer.from([0xff])

/** Seals what is not sealed yet; a new database is done at once. */
export async function migrate(db: LevelDb): Promise<void> {
  const migrated = await db.get(MIGRATED_KEY)
  for (let from = migrated === undefined ? Buffer.alloc(0) : keyAfter(migrated); ; ) {
    const iterator = db.iterator({ gte: from, lt: END, fillCache: false, highWaterMarkBytes: BATCH_BYTES_MAX })
    const entries = await iterator.nextv(BATCH_ROWS_MAX)
    await iterator.close()
    const last = entries.at(-1)
    const batch = db.batch().put(FORMAT_KEY, formatValue())
    for (const [key, value] of entries) if (key[0] !== Section.format) batch.put(key, seal(key, value))
    if (last === undefined) batch.del(MIGRATED_KEY)
    else batch.put(MIGRATED_KEY, last[0])
    await batch.write({ sync: true })
    if (last === undefined) return
    from = keyAfter(last[0])
  }
}

function formatValue(): Buffer {
  const value = Buffer.alloc(4)
  value.writeUInt32BE(FORMAT_VERSION)
  return value
}
