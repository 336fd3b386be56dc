/** Runs code as an unprivileged user, for tests of file permissions, which do not apply to root. */
import { execFileSync } from 'node:child_process'

const NOBODY = 65_534

/** Runs `work` as a user who owns `folder` and is not root. That holds for the whole process, so nothing else may be under way. */
export async function asPlainUser<T>(folder: string, work: () => Promise<T>): Promise<T> {
  if (process.geteuid?.() !== 0) return work()
  execFileSync('chown', ['-R', String(NOBODY), folder])
  process.seteuid?.(NOBODY)
  try {
    return await work()
  } finally {
    process.seteuid?.(0)
  }
}
