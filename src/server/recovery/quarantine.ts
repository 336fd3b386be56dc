/**
 * Damaged data are put aside in the data directory, never deleted at once.
 *
 * Owns: the folder `damaged/`, with one folder for each time, and how many there may be: a disk that fails again and again must not fill
 * itself. What a member of a cluster puts aside the others have, so the oldest goes when there are too many. A member that was alone may hold
 * the only copy, so its owner has to say what may go.
 */
import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { MemberError } from '../errors.ts'

/** Where the database is in a data directory. */
const DATABASE = 'db'
const ASIDE = 'damaged'
/** Folders kept in `damaged/`. */
const ASIDE_MAX = 3

/**
 * Moves the database of `directory` to `damaged/`, and leaves an empty folder in its place. Where there is none, nothing is moved.
 *
 * @param wallMs now; names the folder.
 * @param isOnlyCopy nobody else has what the files hold.
 * @returns where the files are now; undefined when there were none.
 * @throws MemberError MUSTER_DAMAGED_DATA_KEPT: there are too many, and none may be deleted.
 */
export async function quarantine(directory: string, wallMs: number, isOnlyCopy = false): Promise<string | undefined> {
  const database = join(directory, DATABASE)
  const aside = join(directory, ASIDE)
  const names = await readdir(database).catch(ifMissing)
  let moved: string | undefined
  if (names.length > 0) {
    await mkdir(aside, { recursive: true, mode: 0o700 })
    const earlier = (await readdir(aside)).sort()
    if (isOnlyCopy && earlier.length >= ASIDE_MAX) {
      const sentence = `"${aside}" holds the damaged data of ${earlier.length} times already: delete what is not needed, and start again`
      throw new MemberError('MUSTER_DAMAGED_DATA_KEPT', sentence)
    }
    const surplus = earlier.slice(0, Math.max(0, earlier.length + 1 - ASIDE_MAX))
    for (const name of surplus) await rm(join(aside, name), { recursive: true, force: true })
    moved = join(aside, new Date(wallMs).toISOString().replaceAll(':', '-'))
    await rename(database, moved)
  }
  await mkdir(database, { recursive: true, mode: 0o700 })
  return moved
}

function ifMissing(error: NodeJS.ErrnoException): readonly string[] {
  if (error.code === 'ENOENT') return []
  throw error
}
