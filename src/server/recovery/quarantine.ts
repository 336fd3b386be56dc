/**
 * Moves damaged data to `damaged/` in the data directory instead of deleting them, with one subdirectory for each incident.
 *
 * The number of subdirectories is limited, so that a disk that fails repeatedly does not fill up. In a cluster the other members have the
 * data, so the oldest is deleted. A lone member may hold the only copy, so the operator must choose what to delete.
 */
import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { MemberError } from '../errors.ts'

const DATABASE_DIR = 'db'
const QUARANTINE_DIR = 'damaged'
/** The maximum number of subdirectories in `damaged/`. */
const QUARANTINED_MAX = 3

/**
 * Moves the database of `directory` to `damaged/`, if there is one, and leaves an empty directory in its place.
 *
 * @param wallMs the current time, which names the subdirectory.
 * @param isOnlyCopy no other member has these data.
 * @returns the new path of the files, or undefined if there were none.
 * @throws MemberError MUSTER_DAMAGED_DATA_KEPT if the quarantine is full and nothing may be deleted.
 */
export async function quarantine(directory: string, wallMs: number, isOnlyCopy = false): Promise<string | undefined> {
  const database = join(directory, DATABASE_DIR)
  const quarantineDir = join(directory, QUARANTINE_DIR)
  const names = await readdir(database).catch(ifMissing)
  let moved: string | undefined
  if (names.length > 0) {
    await mkdir(quarantineDir, { recursive: true, mode: 0o700 })
    const earlier = (await readdir(quarantineDir)).sort()
    if (isOnlyCopy && earlier.length >= QUARANTINED_MAX) {
      const message = `"${quarantineDir}" holds the damaged data of ${earlier.length} times already: delete what is not needed, and start again`
      throw new MemberError('MUSTER_DAMAGED_DATA_KEPT', message)
    }
    const surplus = earlier.slice(0, Math.max(0, earlier.length + 1 - QUARANTINED_MAX))
    for (const name of surplus) await rm(join(quarantineDir, name), { recursive: true, force: true })
    moved = join(quarantineDir, new Date(wallMs).toISOString().replaceAll(':', '-'))
    await rename(database, moved)
  }
  await mkdir(database, { recursive: true, mode: 0o700 })
  return moved
}

function ifMissing(error: NodeJS.ErrnoException): readonly string[] {
  if (error.code === 'ENOENT') return []
  throw error
}
