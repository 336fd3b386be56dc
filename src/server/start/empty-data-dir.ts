/**
 * Explains an empty data directory when there are signs that this member has run before. The probable cause is a wrong path.
 *
 * Earlier releases took quotes and Windows line endings in env files as part of the path, and so created directories whose names end in
 * invisible characters.
 */
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { RESTORE_FOLDER } from '../../disk/data-directory.ts'
import { StoreError } from '../../store/errors.ts'
import { MemberError } from '../errors.ts'

/** Whitespace, control characters and quotes that end up around a name by mistake. */
const STRAY_CHARACTERS = /^[\s\p{Cc}"']+|[\s\p{Cc}"']+$/gu

/**
 * Call before anything is written to a directory without data.
 *
 * @throws StoreError MUSTER_DATA_DIR_UNUSABLE if the data are in a sibling directory whose name differs only by stray characters.
 */
export async function checkLookalikeDirectories(directory: string): Promise<void> {
  const parent = dirname(directory)
  const name = basename(directory)
  const cleanName = name.replace(STRAY_CHARACTERS, '')
  // An unreadable parent directory is not this check's concern.
  const names = await readdir(parent).catch(() => [])
  const lookalike = names.find((other) => {
    if (other === name || other.replace(STRAY_CHARACTERS, '') !== cleanName) return false
    return existsSync(join(parent, other, 'db')) || existsSync(join(parent, other, 'member'))
  })
  if (lookalike === undefined) return
  throw new StoreError(
    'MUSTER_DATA_DIR_UNUSABLE',
    `cannot use "${directory}" as data directory: it holds nothing, and "${lookalike}" beside it holds data. A quote or the line end of a ` +
      `file from Windows was taken for a part of the name. Rename that folder to "${name}", or remove it to start without data`,
  )
}

/** @throws MemberError MUSTER_RESTORE_UNFINISHED */
export function checkNoUnfinishedRestore(directory: string): void {
  const leftover = join(directory, RESTORE_FOLDER)
  if (!existsSync(leftover)) return
  throw new MemberError(
    'MUSTER_RESTORE_UNFINISHED',
    `a restore into "${directory}" has failed or still runs. Repeat muster snapshot restore until it succeeds. To start without the backup, remove ${leftover}`,
  )
}

/** Adds to a join failure the hint that the data directory was empty. Returns other errors unchanged. */
export function withDataDirHint(error: unknown, directory: string, memberFolder?: string): unknown {
  if (!(error instanceof MemberError) || error.code !== 'MUSTER_JOIN_FAILED') return error
  const message = `${error.message}. The cluster was asked because "${directory}" holds no data: if this member has run before, the path of its data directory is wrong`
  const advice = `. If the members have changed, run muster init and copy ${memberFolder} again. If all have lost their data, use muster snapshot restore --config-file`
  return new MemberError(error.code, memberFolder === undefined ? message : message + advice, error)
}
