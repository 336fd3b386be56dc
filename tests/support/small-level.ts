/** Opens a LevelDB with the smallest buffers that it accepts, so that a little data fills many tables on many levels. */
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import type { LevelDb } from '../../src/disk/leveldb/checkpoint-db.ts'

/** Opens the database in the folder `db` of `directory`, as a member has it, and makes it when there is none. */
export async function openSmallLevel(directory: string): Promise<LevelDb> {
  const sizes = { writeBufferSize: 64 * 1024, maxFileSize: 1024 * 1024, blockSize: 1024 }
  const encodings = { keyEncoding: 'buffer', valueEncoding: 'buffer' }
  const db = new ClassicLevel<Buffer, Buffer>(join(directory, 'db'), { ...encodings, ...sizes })
  await db.open()
  return db
}
