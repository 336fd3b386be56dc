/** The folder in which this user's agents keep their control sockets, and the pids of their programs. */
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'
import { firstEnv, musterEnv } from './endpoints.ts'

/** Prefers the session's runtime directory, which other users cannot write to. The user may have no entry in /etc/passwd. */
export function runtimeFolder(): string {
  const session = firstEnv('XDG_RUNTIME_DIR')
  return (
    musterEnv('RUNTIME_DIR') ??
    (session === undefined ? join(tmpdir(), `muster-${process.getuid?.()}`) : join(session, 'muster'))
  )
}
