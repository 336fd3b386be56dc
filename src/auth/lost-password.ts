/**
 * The way back in for whoever owns the data directory of a member when the password of root is lost.
 *
 * Owns: the file in which `muster user passwd root --data-dir` asks for a new one, for how long that counts, what comes of it. The file
 * holds a hash, never the password. Leaves to others: writing the file (bin/), taking it on (server/recovery/), replication (administration).
 */
import { change, type Decision, refuseLate } from './decision.ts'
import { hashPassword } from './password.ts'
import { type AuthRecords, putUser, ROOT } from './records.ts'

/** Stands beside the database. */
export const REQUEST_FILE = 'root-password.json'
/** A request that nobody has taken on for so long is void: a forgotten one must not bring an old password back. Milliseconds. */
export const REQUEST_MS_MAX = 3_600_000

/** What the file says. */
export interface PasswordRequest {
  readonly hash: string
  /** Wall time. */
  readonly askedMs: number
}

/** The text of a request for `password`. */
export function requestText(password: string, nowMs: number): Promise<string> {
  return new Promise((done, failed) => {
    hashPassword(Buffer.from(password), (error, hash) => {
      if (error === null) done(`${JSON.stringify({ hash, askedMs: nowMs } satisfies PasswordRequest)}\n`)
      else failed(error)
    })
  })
}

/** Reads such a text. Undefined: it is none, or it does not count any more. */
export function readRequest(text: string, nowMs: number): PasswordRequest | undefined {
  try {
    const { hash, askedMs } = JSON.parse(text) as Partial<PasswordRequest>
    if (typeof hash !== 'string' || !hash.startsWith('$scrypt$') || typeof askedMs !== 'number') return undefined
    return Math.abs(nowMs - askedMs) <= REQUEST_MS_MAX ? { hash, askedMs } : undefined
  } catch {
    return undefined
  }
}

/** Gives root that hash; makes the user where damage or an import has left none, since nobody else could. */
export function decideRootHash(records: AuthRecords, hash: string): Decision {
  const old = records.user(ROOT)
  if (old?.hash === hash) return refuseLate(409, 'auth: root has this password already')
  const user = { user: ROOT, hash, roles: old?.roles ?? [ROOT] }
  return change(200, [putUser(user)], { user })
}
