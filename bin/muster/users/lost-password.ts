/**
 * `muster user passwd root --data-dir DIR`: resets root's password without the old one, for an operator with access to a member's data
 * directory.
 *
 * It writes a request file into that directory and waits for the member to pick it up. The member makes the change through the cluster. The
 * file's format is in `src/auth/lost-password.ts`.
 */

import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import process from 'node:process'
import { formatResetRequest, RESET_REQUEST_FILE } from '../../../src/auth/lost-password.ts'
import { pause } from '../../../src/platform/backoff.ts'
import { messageOf } from '../../../src/platform/coded-error.ts'
import { replaceFile } from '../../../src/platform/replace-file.ts'
import { printLine } from '../cli/output.ts'
import { promptPassword } from '../cli/password.ts'
import { CommandFailed, ETCDCTL_EXIT } from '../etcdctl/failures.ts'

/** A running member checks for the request every second. The command does not wait for a stopped member. */
const PICKUP_TIMEOUT_MS = 5_000
const POLL_INTERVAL_MS = 100

/** @throws CommandFailed when the request cannot be written. */
export async function replaceLostPassword(user: string, directory: string): Promise<void> {
  if (user !== 'root')
    throw new CommandFailed(ETCDCTL_EXIT.error, 'Only root gets a password by --data-dir; root can change all others')
  if (!existsSync(join(directory, 'db'))) {
    const message = `"${directory}" holds no data of a member: name the directory of its --data-dir, by default NAME.etcd`
    throw new CommandFailed(ETCDCTL_EXIT.error, message)
  }
  const password = await promptPassword('New password: ', process.stdout)
  if (password === '') throw new CommandFailed(ETCDCTL_EXIT.error, 'The password is empty: nothing was changed')
  const file = join(directory, RESET_REQUEST_FILE)
  try {
    await writeAsOwnerOf(directory, file, await formatResetRequest(password, Date.now()))
  } catch (error) {
    const reason = messageOf(error)
    throw new CommandFailed(
      ETCDCTL_EXIT.error,
      `${reason}: run this as the user that musterd runs as, or as the system's root`,
    )
  }
  const endMs = performance.now() + PICKUP_TIMEOUT_MS
  while (existsSync(file) && performance.now() < endMs) await pause(POLL_INTERVAL_MS)
  if (existsSync(file)) {
    printLine('No member has taken it on yet: root gets this password when one starts on that directory within an hour')
  } else printLine('Password updated')
}

/** Writes atomically and gives the file to the directory's owner, so that the member can read it whichever user runs this command. */
async function writeAsOwnerOf(directory: string, file: string, text: string): Promise<void> {
  const { uid, gid } = await stat(directory)
  await replaceFile(file, text, { isInternal: true, permissions: { mode: 0o600, uid, gid } })
}
