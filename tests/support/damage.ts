/**
 * Corrupts the data directory of a stopped member in a way that every start detects.
 *
 * Random corruption is in `random-damage.ts`.
 */
import { readdir, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { STORE_FOLDER } from '../../src/disk/data-directory.ts'

/** Cuts every file that holds rows of the checkpoint to nothing: its tables, and its journals. */
export async function emptyTables(dataDir: string): Promise<void> {
  const folder = join(dataDir, STORE_FOLDER)
  const tables = (await readdir(folder, { recursive: true })).filter((name) => /^keys-\d+.\d+\.(ldb|log)$/.test(name))
  if (tables.length === 0) throw new Error(`${folder} holds no checkpoint`)
  for (const name of tables) await truncate(join(folder, name), 0)
}
