/**
 * A data directory with nothing in it, where something else says that this member has run before.
 *
 * Owns: noticing that, and the sentence with the folder and the probable cause: a wrong path. Files of variables with line ends of Windows
 * or with quotes made folders whose names end in what nobody sees, and releases that took those for a part of the name used them.
 */
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { StoreError } from '../../store/errors.ts'
import { MemberError } from '../errors.ts'

/** What ends up around a name by mistake. */
const AROUND = /^[\s\p{Cc}"']+|[\s\p{Cc}"']+$/gu

/**
 * Call before anything is written to a folder without data.
 *
 * @throws StoreError MUSTER_DATA_DIR_UNUSABLE: the data are next door, in a folder that looks as if it had the same name.
 */
export async function checkSimilarFolders(directory: string): Promise<void> {
  const folder = dirname(directory)
  const name = basename(directory)
  const wanted = name.replace(AROUND, '')
  // A parent that cannot be read is somebody else's trouble.
  const names = await readdir(folder).catch(() => [])
  const twin = names.find((other) => {
    if (other === name || other.replace(AROUND, '') !== wanted) return false
    return existsSync(join(folder, other, 'db')) || existsSync(join(folder, other, 'member'))
  })
  if (twin === undefined) return
  throw new StoreError(
    'MUSTER_DATA_DIR_UNUSABLE',
    `cannot use "${directory}" as data directory: it holds nothing, and "${twin}" beside it holds data. A quote or the line end of a ` +
      `file from Windows was taken for a part of the name. Rename that folder to "${name}", or remove it to start without data`,
  )
}

/** The same error, with the folder in which nothing was found, where it comes of that. */
export function withFolder(error: unknown, directory: string, memberFolder?: string): unknown {
  if (!(error instanceof MemberError) || error.code !== 'MUSTER_JOIN_FAILED') return error
  const sentence = `${error.message}. The cluster was asked because "${directory}" holds no data: if this member has run before, the path of its data directory is wrong`
  const ways = `. If the members have changed, run muster init and copy ${memberFolder} again. If all have lost their data, use muster snapshot restore --config-file`
  return new MemberError(error.code, memberFolder === undefined ? sentence : sentence + ways, error)
}
