/**
 * Extracts tokens from headers, verifies them, and decides requests to add and revoke them.
 *
 * The number of tokens is limited, and no token outlives its user.
 */
import { TOKEN_PATTERN } from '../api.ts'
import type { AuthPut } from '../store/commands/command.ts'
import { ROOT } from './access.ts'
import { parseBasic } from './basic.ts'
import { type AuthDecision, acceptChange, refuse } from './decision.ts'
import { type AuthRecords, putToken, type Token } from './records.ts'
import { hashToken, tokenIdOf } from './token-text.ts'

/** At this limit, adding a token deletes all expired tokens. If none has expired, the new token is refused. */
export const TOKENS_MAX = 50_000

const BEARER = /^bearer /i
/** The length of a Basic header with an empty user name and a token. Most password logins are shorter, and need not be decoded. */
const BASIC_CHARS_MIN = 82

/** A token that a request presents, not yet verified. */
export interface PresentedToken {
  readonly id: string
  readonly hash: string
  /** The user name of a Basic login, or empty if there is none. */
  readonly user: string
}

/** Returns undefined if the header contains no token. @param header The value of `Authorization`. */
export function parseTokenHeader(header: string): PresentedToken | undefined {
  if (BEARER.test(header)) return parseToken(header.slice('bearer '.length), '')
  const login = header.length < BASIC_CHARS_MIN ? undefined : parseBasic(header)
  return login && parseToken(login.password.toString('latin1'), login.user)
}

function parseToken(text: string, user: string): PresentedToken | undefined {
  if (!TOKEN_PATTERN.test(text)) return undefined
  const hash = hashToken(text)
  return { id: tokenIdOf(hash), hash, user }
}

/**
 * Returns the token's record, or the reason why the token is invalid. No constant-time comparison is needed, since a hash does not reveal
 * its token.
 */
export function verifyToken(
  records: AuthRecords,
  presented: PresentedToken,
  nowMs: number,
): Token | 'unknown' | 'expired' | 'of another user' {
  const token = records.token(presented.id)
  if (token?.hash !== presented.hash) return 'unknown'
  if (presented.user !== '' && presented.user !== token.user) return 'of another user'
  return hasExpired(token, nowMs) ? 'expired' : token
}

export function hasExpired({ expiresMs }: Token, nowMs: number): boolean {
  return expiresMs !== undefined && expiresMs <= nowMs
}

export function decideTokenAdd(records: AuthRecords, token: Token): AuthDecision {
  if (records.user(token.user) === undefined) return refuse(404, `there is no user "${token.user}": add it first`)
  if (records.token(token.id) !== undefined) return refuse(409, 'another token has the same id: try again')
  if (records.count('tokens') < TOKENS_MAX) return acceptChange(201, [putToken(token)], undefined)
  const expired = records.tokens().filter((old) => hasExpired(old, token.createdMs))
  if (expired.length === 0) return refuse(403, `there are ${TOKENS_MAX} tokens, which is the limit: revoke some`)
  return acceptChange(201, [...expired.map(deleteTokenPut), putToken(token)], undefined)
}

export function decideTokenRevoke(records: AuthRecords, id: string, nowMs: number): AuthDecision {
  const token = records.token(id)
  if (token === undefined) return refuse(404, 'there is no token with this id')
  const isUsable = (one: Token): boolean => one.user === ROOT && !hasExpired(one, nowMs)
  if (isUsable(token) && records.user(ROOT)?.hash === '' && records.tokens().filter(isUsable).length === 1) {
    return refuse(409, 'this is the only way for root to log in: add another token for root first')
  }
  return acceptChange(200, [deleteTokenPut(token)], undefined)
}

/** The puts that revoke all tokens of deleted users. Otherwise a later user of the same name would inherit the tokens. */
export function revokeTokensOf(records: AuthRecords, users: ReadonlySet<string>): readonly AuthPut[] {
  if (users.size === 0) return []
  return records
    .tokens()
    .filter(({ user }) => users.has(user))
    .map(deleteTokenPut)
}

function deleteTokenPut({ id }: Token): AuthPut {
  return { key: `tokens/${id}`, value: undefined }
}
