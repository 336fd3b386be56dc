/**
 * Tokens: finding one in a header, whom it stands for, and what adding and revoking come to.
 *
 * Owns: the bounds, and that no token outlives its user. Leaves to others: the text (token-text), replication (administration).
 */
import { TOKEN_PATTERN } from '../api.ts'
import type { AuthPut } from '../store/commands/command.ts'
import { parseBasic } from './basic.ts'
import { change, type Decision, refuse } from './decision.ts'
import { type AuthRecords, putToken, ROOT, type Token } from './records.ts'
import { hashOf, idOf } from './token-text.ts'

/** With so many, the next one takes the place of all that have expired. If none has, it is refused. */
export const TOKENS_MAX = 50_000

const BEARER = /^bearer /i
/** Of `Basic` with a colon and a token. Most logins with a password are shorter, and need not be decoded. */
const BASIC_CHARS_MIN = 82

/** A token that a request brings. It may be unknown. */
export interface Claim {
  readonly id: string
  readonly hash: string
  /** The name beside it in a Basic login; empty where there is none. */
  readonly user: string
}

/** @param header `Authorization`. Undefined: it holds no token. */
export function claimIn(header: string): Claim | undefined {
  if (BEARER.test(header)) return claimOf(header.slice('bearer '.length), '')
  const login = header.length < BASIC_CHARS_MIN ? undefined : parseBasic(header)
  return login && claimOf(login.password.toString('latin1'), login.user)
}

function claimOf(text: string, user: string): Claim | undefined {
  if (!TOKEN_PATTERN.test(text)) return undefined
  const hash = hashOf(text)
  return { id: idOf(hash), hash, user }
}

/** The token, or why it does not count. Hashes need no comparison in constant time: knowing one does not lead to its token. */
export function tokenOf(
  records: AuthRecords,
  claim: Claim,
  nowMs: number,
): Token | 'unknown' | 'expired' | 'of another user' {
  const token = records.token(claim.id)
  if (token?.hash !== claim.hash) return 'unknown'
  if (claim.user !== '' && claim.user !== token.user) return 'of another user'
  return hasExpired(token, nowMs) ? 'expired' : token
}

export function hasExpired({ expiresMs }: Token, nowMs: number): boolean {
  return expiresMs !== undefined && expiresMs <= nowMs
}

export function decideTokenAdd(records: AuthRecords, token: Token): Decision {
  if (records.user(token.user) === undefined) return refuse(404, `there is no user "${token.user}": add it first`)
  if (records.token(token.id) !== undefined) return refuse(409, 'another token has the same id: try again')
  if (records.count('tokens') < TOKENS_MAX) return change(201, [putToken(token)], undefined)
  const expired = records.tokens().filter((old) => hasExpired(old, token.createdMs))
  if (expired.length === 0) return refuse(403, `there are ${TOKENS_MAX} tokens, which is the limit: revoke some`)
  return change(201, [...expired.map(revoking), putToken(token)], undefined)
}

export function decideTokenRevoke(records: AuthRecords, id: string, nowMs: number): Decision {
  const token = records.token(id)
  if (token === undefined) return refuse(404, 'there is no token with this id')
  const isUsable = (one: Token): boolean => one.user === ROOT && !hasExpired(one, nowMs)
  if (isUsable(token) && records.user(ROOT)?.hash === '' && records.tokens().filter(isUsable).length === 1) {
    return refuse(409, 'this is the only way for root to log in: add another token for root first')
  }
  return change(200, [revoking(token)], undefined)
}

/** For users that are removed. Otherwise a later user of the same name would inherit their tokens. */
export function revokingAll(records: AuthRecords, users: ReadonlySet<string>): readonly AuthPut[] {
  if (users.size === 0) return []
  return records
    .tokens()
    .filter(({ user }) => users.has(user))
    .map(revoking)
}

function revoking({ id }: Token): AuthPut {
  return { key: `tokens/${id}`, value: undefined }
}
