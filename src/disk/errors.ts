/**
 * What went wrong with the data directory, in one sentence for the user.
 *
 * Owns: telling damage from other troubles with files and LevelDB, and the sentences. Leaves to others: finding damage, and what to do about
 * it, which depends on the other members.
 */

import { relative } from 'node:path'
import { messageOf } from '../platform/coded-error.ts'
import { type Damage, StoreError } from '../store/errors.ts'

/** What damage to tables, or to the list of files, may cost. */
export const ANY_KEY = 'any keys may be missing or have old values'
/** What damage to the end of the data may cost. */
export const LAST_WRITES = 'the last writes, votes and acknowledgements may be missing'

/** Troubles of this process or machine, which say nothing of the data. What else keeps a file from being read comes from the disk. */
const NOT_OF_THE_DISK: ReadonlySet<unknown> = new Set(['EACCES', 'EPERM', 'EMFILE', 'ENFILE', 'ENOMEM'])

/** What LevelDB says of a file that the system did not give it: the path, the name at its end, and the system's words. */
const FILE_TROUBLE = /^IO error: (.*?([^/]+)): ([^:]+)$/s
/** Those of its files without which there are no data. It makes its lock and its log anew. */
const HOLDS_DATA = /^(CURRENT|MANIFEST-\d+|\d+\.(ldb|sst|log))$/
/** What such words say of a file that holds data. */
const DAMAGE: Readonly<Record<string, string>> = {
  'No such file or directory': 'it is missing',
  'Is a directory': 'it is a folder',
  // Tables are mapped into memory, and an empty one cannot be.
  'Invalid argument': 'it is empty',
}

/** The data in `directory` are not what was written. */
export function dataDamaged(directory: string, damage: Damage, cause?: unknown): StoreError {
  const { file, what, missing } = damage
  return new StoreError(
    'MUSTER_DATA_DAMAGED',
    `cannot read the data in "${directory}": it is damaged (${file}: ${what}; ${missing})`,
    { cause, damage },
  )
}

export function isDamage(error: unknown): error is StoreError {
  return error instanceof StoreError && error.code === 'MUSTER_DATA_DAMAGED'
}

/** For a reader to whom a file that is gone is one without sound bytes. */
export function emptyIfDamaged(error: unknown): Buffer {
  if (isDamage(error)) return Buffer.alloc(0)
  throw error
}

/** A file of the database, `file` from the data directory on, cannot be read. What did not come from the system is left as it is. */
export function fileUnreadable(directory: string, file: string, error: unknown): Error {
  if (error instanceof Error && !('syscall' in error)) return error
  const code = error instanceof Error && 'code' in error ? error.code : undefined
  if (code === 'EACCES' || code === 'EPERM') return forbidden(directory, `${directory}/${file}`, error)
  if (isOfProcess(error)) return unusable(directory, error)
  const what =
    code === 'ENOENT'
      ? 'it is missing'
      : code === 'EISDIR'
        ? 'it is a folder'
        : `it cannot be read: ${messageOf(error)}`
  return dataDamaged(directory, { file, what, missing: ANY_KEY }, error)
}

/** LevelDB did not open the database. */
export function openFailed(directory: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error
  const inner = innermost(error)
  if (isLocked(inner)) {
    return new StoreError(
      'MUSTER_DATA_DIR_LOCKED',
      `cannot open "${directory}": another process has it open; stop that one, or give this one another data directory`,
      { cause: error },
    )
  }
  const { code, path } = inner as NodeJS.ErrnoException
  const [, levelPath, , words] = FILE_TROUBLE.exec(messageOf(inner)) ?? []
  const isForbidden = code === 'EACCES' || words === 'Permission denied'
  if (isForbidden) return forbidden(directory, path ?? levelPath ?? directory, error)
  return damageIn(directory, error) ?? unusable(directory, error)
}

/** LevelDB did not do `what`, a verb with its preposition, with the data directory. */
export function diskFailed(directory: string, what: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error
  const damage = damageIn(directory, error)
  if (damage !== undefined) return damage
  return new StoreError('MUSTER_DISK_FAILED', `cannot ${what} the data directory: ${messageOf(innermost(error))}`, {
    cause: error,
  })
}

/** Whether LevelDB refused because another process, or this one, has the database open. */
export function isLocked(error: unknown): boolean {
  const inner = innermost(error)
  return inner instanceof Error && 'code' in inner && inner.code === 'LEVEL_LOCKED'
}

/** Whether a file or folder was not there, in the words of Node.js or of LevelDB. */
export function isMissing(error: unknown): boolean {
  return /no such file or directory|not a directory|does not exist \(create_if_missing/i.test(
    messageOf(innermost(error)),
  )
}

/** The same for a full disk, or a user's quota. */
export function isDiskFull(error: unknown): boolean {
  return /no space left|quota exceeded/i.test(`${messageOf(error)} ${messageOf(innermost(error))}`)
}

/** Whether a file could not be read for a reason that says nothing of the data. */
export function isOfProcess(error: unknown): boolean {
  return error instanceof Error && 'code' in error && NOT_OF_THE_DISK.has(error.code)
}

function unusable(directory: string, error: unknown): StoreError {
  return new StoreError(
    'MUSTER_DATA_DIR_UNUSABLE',
    `cannot open the data in "${directory}": ${messageOf(innermost(error))}`,
    { cause: error },
  )
}

/** Most likely somebody else has started it here before. */
function forbidden(directory: string, path: string, error: unknown): StoreError {
  const way = 'start musterd as the user who owns the data directory, or make this one the owner of all that is in it'
  return new StoreError(
    'MUSTER_DATA_DIR_UNUSABLE',
    `cannot open the data in "${directory}": this user may not use ${path}; ${way}`,
    { cause: error },
  )
}

/** What LevelDB said, if it says that data are damaged or gone. */
function damageIn(directory: string, error: unknown): StoreError | undefined {
  const inner = innermost(error)
  const said = messageOf(inner)
  const [, path = '', name = '', words = ''] = FILE_TROUBLE.exec(said) ?? []
  const what = DAMAGE[words]
  if (what !== undefined && HOLDS_DATA.test(name)) {
    return dataDamaged(directory, { file: relative(directory, path), what, missing: ANY_KEY }, error)
  }
  const isCorrupt = inner instanceof Error && 'code' in inner && inner.code === 'LEVEL_CORRUPTION'
  return isCorrupt ? dataDamaged(directory, { file: 'db', what: said, missing: ANY_KEY }, error) : undefined
}

/** What LevelDB itself said, where its library has wrapped that. */
function innermost(error: unknown): unknown {
  return error instanceof Error && error.cause instanceof Error ? error.cause : error
}
