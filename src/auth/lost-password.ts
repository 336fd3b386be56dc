/**
 * Lets the owner of a member's data directory reset a lost root password.
 *
 * `muster user passwd root --data-dir` writes a request file with the new password's hash, never the password. This module defines that
 * file, its expiry and the resulting change. The member picks the file up in `server/recovery/`.
 */

import { ROOT } from './access.ts'
import { type AuthDecision, acceptChange, refuseInStore } from './decision.ts'
import { hashPassword } from './password.ts'
import { type AuthRecords, putUser } from './records.ts'

/** The request file, in the data directory next to the database. */
export const RESET_REQUEST_FILE = 'root-password.json'
/** A request expires after this long, so that a forgotten file cannot restore an old password. */
export const RESET_REQUEST_MS_MAX = 3_600_000

/** The content of the request file. */
export interface PasswordResetRequest {
  /** The hash of the new root password. */
  readonly hash: string
  /** The wall-clock time at which the reset was requested. */
  readonly askedMs: number
}

/** Hashes `password` and returns the content of the request file. */
export function formatResetRequest(password: string, nowMs: number): Promise<string> {
  return new Promise((resolve, reject) => {
    hashPassword(Buffer.from(password), (error, hash) => {
      if (error === null) resolve(`${JSON.stringify({ hash, askedMs: nowMs } satisfies PasswordResetRequest)}\n`)
      else reject(error)
    })
  })
}

/** Parses a request file. Returns undefined if it is malformed or has expired. */
export function parseResetRequest(text: string, nowMs: number): PasswordResetRequest | undefined {
  try {
    const { hash, askedMs: requestedAtMs } = JSON.parse(text) as Partial<PasswordResetRequest>
    if (typeof hash !== 'string' || !hash.startsWith('$scrypt$') || typeof requestedAtMs !== 'number') return undefined
    return Math.abs(nowMs - requestedAtMs) <= RESET_REQUEST_MS_MAX ? { hash, askedMs: requestedAtMs } : undefined
  } catch {
    return undefined
  }
}

/** Sets root's password hash. Creates the root user if damage or an import has left none, since there is no other way to create it. */
export function decideRootPasswordReset(records: AuthRecords, hash: string): AuthDecision {
  const old = records.user(ROOT)
  if (old?.hash === hash) return refuseInStore(409, 'auth: root has this password already')
  const user = { user: ROOT, hash, roles: old?.roles ?? [ROOT] }
  return acceptChange(200, [putUser(user)], { user })
}
