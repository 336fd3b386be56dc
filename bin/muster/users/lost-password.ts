/**
 * `muster user passwd root --data-dir DIR`: a new password for root without the old one, for whoever owns the data of a member.
 *
 * Owns: writing the request beside the data, and waiting for a member to take it on. Leaves to others: what it says
 * (`src/auth/lost-password.ts`), making the change (the member, through its cluster).
 */

import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import process from 'node:process'
import { formatResetRequest, REQUEST_FILE } from '../../../src/auth/lost-password.ts'
import { pause } from '../../../src/platform/backoff.ts'
import { messageOf } from '../../../src/platform/coded-error.ts'
import { replaceFile } from '../../../src/platform/replace-file.ts'
import { printLine } from '../cli/output.ts'
import { askPassword } from '../cli/password.ts'
import { CommandFailed, STATUS } from '../etcdctl/failures.ts'

/** A member that runs looks every second; one that does not is not waited for. Milliseconds. */
const TAKEN_MS_MAX = 5_000
const LOOK_MS = 100

/** @throws CommandFailed when the request cannot be written. */
export async function replaceLostPassword(user: string, directory: string): Promise<void> {
  if (user !== 'root')
    throw new CommandFailed(STATUS.wrong, 'Only root gets a password by --data-dir; root can change all others')
  if (!existsSync(join(directory, 'db'))) {
    const sentence = `"${directory}" holds no data of a member: name the directory of its --data-dir, by default NAME.etcd`
    throw new CommandFailed(STATUS.wrong, sentence)
  }
  const password = await askPassword('New password: ', process.stdout)
  if (password === '') throw new CommandFailed(STATUS.wrong, 'The password is empty: nothing was changed')
  const file = join(directory, REQUEST_FILE)
  try {
    await writeFor(directory, file, await formatResetRequest(password, Date.now()))
  } catch (error) {
    const why = messageOf(error)
    throw new CommandFailed(STATUS.wrong, `${why}: run this as the user that musterd runs as, or as the system's root`)
  }
  const endMs = performance.now() + TAKEN_MS_MAX
  while (existsSync(file) && performance.now() < endMs) await pause(LOOK_MS)
  if (existsSync(file)) {
    printLine('No member has taken it on yet: root gets this password when one starts on that directory within an hour')
  } else printLine('Password updated')
}

/** Whole or not at all, and readable for the member, whoever runs this. */
async function writeFor(directory: string, file: string, text: string): Promise<void> {
  const { uid, gid } = await stat(directory)
  await replaceFile(file, text, { isInternal: true, permissions: { mode: 0o600, uid, gid } })
}
