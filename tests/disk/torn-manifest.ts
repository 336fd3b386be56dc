/**
 * Tears a MANIFEST the way a kill during a compaction does. LevelDB writes a record that spans blocks with one system call for each block, so
 * the file may end at a block boundary inside the record.
 */
import { appendFile, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { BLOCK_BYTES, encodeLogRecord, readLogFile } from '../../src/disk/leveldb/log-file.ts'

/** Appends the first blocks of a long record to the MANIFEST of the LevelDB in `folder`, unless it ends in a torn record already. */
export async function tearManifest(folder: string): Promise<void> {
  const path = join(folder, (await readFile(join(folder, 'CURRENT'), 'utf8')).trim())
  const bytes = await readFile(path)
  if (readLogFile(bytes).tornAt !== undefined) return
  const record = encodeLogRecord(Buffer.alloc(3 * BLOCK_BYTES, 'k'), bytes.length)
  await appendFile(path, record.subarray(0, 2 * BLOCK_BYTES - (bytes.length % BLOCK_BYTES)))
}
