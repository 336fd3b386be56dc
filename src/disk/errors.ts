/**
 * Classifies file and LevelDB errors, and turns them into one-sentence errors about the data directory for the user.
 *
 * It distinguishes damaged data from other failures. Detecting damage and recovering from it happen elsewhere.
 */

import { relative } from 'node:path'
import { messageOf } from '../platform/coded-error.ts'
import { type Damage, StoreError } from '../store/errors.ts'

/** The possible data loss from damage to tables or to the list of files. */
export const ANY_KEY_MAY_BE_LOST = 'any keys may be missing or have old values'
/** The possible data loss from damage to the end of the data. */
export const LAST_WRITES_LOST = 'the last writes, votes and acknowledgements may be missing'

/** Errors caused by this process or machine, which do not indicate damage. Any other read error is attributed to the disk. */
const ENVIRONMENT_ERROR_CODES: ReadonlySet<unknown> = new Set(['EACCES', 'EPERM', 'EMFILE', 'ENFILE', 'ENOMEM'])

/** Matches LevelDB's message for a failed file operation. The groups are the path, the file name and the operating system's message. */
const LEVELDB_IO_ERROR = /^IO error: (.*?([^/]+)): ([^:]+)$/s
/** The LevelDB files that hold data. LevelDB recreates its LOCK and LOG files. */
const DATA_FILE = /^(CURRENT|MANIFEST-\d+|\d+\.(ldb|sst|log))$/
/** The damage that each operating system message indicates for a data file. */
const DAMAGE_BY_OS_MESSAGE: Readonly<Record<string, string>> = {
  'No such file or directory': 'it is missing',
  'Is a directory': 'it is a folder',
  // Tables are memory-mapped, and mapping an empty file fails.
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

/** An error handler for readers that treat a missing or damaged file as empty. */
export function emptyIfDamaged(error: unknown): Buffer {
  if (isDamage(error)) return Buffer.alloc(0)
  throw error
}

/**
 * The error for an unreadable database file. `file` is relative to the data directory. Errors that are not from a system call are returned
 * unchanged.
 */
export function fileUnreadable(directory: string, file: string, error: unknown): Error {
  if (error instanceof Error && !('syscall' in error)) return error
  const code = error instanceof Error && 'code' in error ? error.code : undefined
  if (code === 'EACCES' || code === 'EPERM') return permissionError(directory, `${directory}/${file}`, error)
  if (isEnvironmentError(error)) return unusableError(directory, error)
  const what =
    code === 'ENOENT'
      ? 'it is missing'
      : code === 'EISDIR'
        ? 'it is a folder'
        : `it cannot be read: ${messageOf(error)}`
  return dataDamaged(directory, { file, what, missing: ANY_KEY_MAY_BE_LOST }, error)
}

/** The error for a failure to open LevelDB. */
export function openFailed(directory: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error
  const inner = unwrapCause(error)
  if (isLocked(inner)) {
    return new StoreError(
      'MUSTER_DATA_DIR_LOCKED',
      `cannot open "${directory}": another process has it open; stop that one, or give this one another data directory`,
      { cause: error },
    )
  }
  const { code, path } = inner as NodeJS.ErrnoException
  const [, levelPath, , osMessage] = LEVELDB_IO_ERROR.exec(messageOf(inner)) ?? []
  const isForbidden = code === 'EACCES' || osMessage === 'Permission denied'
  if (isForbidden) return permissionError(directory, path ?? levelPath ?? directory, error)
  return toDamageError(directory, error) ?? unusableError(directory, error)
}

/** The error for a failed operation on the data directory. `what` is a verb with its preposition, such as "write to". */
export function diskFailed(directory: string, what: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error
  const damage = toDamageError(directory, error)
  if (damage !== undefined) return damage
  return new StoreError('MUSTER_DISK_FAILED', `cannot ${what} the data directory: ${messageOf(unwrapCause(error))}`, {
    cause: error,
  })
}

/** Whether LevelDB refused because another process, or this one, has the database open. */
export function isLocked(error: unknown): boolean {
  const inner = unwrapCause(error)
  return inner instanceof Error && 'code' in inner && inner.code === 'LEVEL_LOCKED'
}

/** Whether a Node.js or LevelDB error reports a missing file or folder. */
export function isMissing(error: unknown): boolean {
  return /no such file or directory|not a directory|does not exist \(create_if_missing/i.test(
    messageOf(unwrapCause(error)),
  )
}

/** Whether a Node.js or LevelDB error reports a full disk or an exceeded quota. */
export function isDiskFull(error: unknown): boolean {
  return /no space left|quota exceeded/i.test(`${messageOf(error)} ${messageOf(unwrapCause(error))}`)
}

/** Whether a read failed for a reason that does not indicate damage, such as permissions or too many open files. */
export function isEnvironmentError(error: unknown): boolean {
  return error instanceof Error && 'code' in error && ENVIRONMENT_ERROR_CODES.has(error.code)
}

function unusableError(directory: string, error: unknown): StoreError {
  return new StoreError(
    'MUSTER_DATA_DIR_UNUSABLE',
    `cannot open the data in "${directory}": ${messageOf(unwrapCause(error))}`,
    { cause: error },
  )
}

/** The most likely cause is that another user ran the member in this directory before. */
function permissionError(directory: string, path: string, error: unknown): StoreError {
  const advice =
    'start musterd as the user who owns the data directory, or make this one the owner of all that is in it'
  return new StoreError(
    'MUSTER_DATA_DIR_UNUSABLE',
    `cannot open the data in "${directory}": this user may not use ${path}; ${advice}`,
    { cause: error },
  )
}

/** Converts a LevelDB error that reports corrupt or missing data. Returns undefined for other errors. */
function toDamageError(directory: string, error: unknown): StoreError | undefined {
  const inner = unwrapCause(error)
  const message = messageOf(inner)
  const [, path = '', name = '', osMessage = ''] = LEVELDB_IO_ERROR.exec(message) ?? []
  const what = DAMAGE_BY_OS_MESSAGE[osMessage]
  if (what !== undefined && DATA_FILE.test(name)) {
    return dataDamaged(directory, { file: relative(directory, path), what, missing: ANY_KEY_MAY_BE_LOST }, error)
  }
  const isCorrupt = inner instanceof Error && 'code' in inner && inner.code === 'LEVEL_CORRUPTION'
  return isCorrupt
    ? dataDamaged(directory, { file: 'db', what: message, missing: ANY_KEY_MAY_BE_LOST }, error)
    : undefined
}

/** Returns LevelDB's own error if its library has wrapped it. */
function unwrapCause(error: unknown): unknown {
  return error instanceof Error && error.cause instanceof Error ? error.cause : error
}
