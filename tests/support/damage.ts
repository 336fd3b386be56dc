/**
 * Damage to the data directory of a member that does not run.
 *
 * Owns: damage that every start finds. Leaves to others: random damage (`tests/e2e/`).
 */
import { readdir, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { Database } from '../../src/disk/database.ts'

/** Cuts every table of the database to nothing. */
export async function emptyTables(dataDir: string): Promise<void> {
  // Opening moves what the journal holds into a table.
  await (await Database.open(dataDir)).close()
  const folder = join(dataDir, 'db')
  const tables = (await readdir(folder)).filter((name) => name.endsWith('.ldb'))
  if (tables.length === 0) throw new Error(`${folder} holds no table`)
  for (const name of tables) await truncate(join(folder, name), 0)
}
