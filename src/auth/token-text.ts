/** Generates tokens, and derives the hash and the id that are stored for a token. */
import { hash, randomBytes } from 'node:crypto'

const SECRET_BYTES = 24
const ID_CHARS = 16

/** The result matches `TOKEN_PATTERN`. */
export function newToken(): string {
  return `muster_${randomBytes(SECRET_BYTES).toString('hex')}`
}

export function hashToken(token: string): string {
  return hash('sha256', token)
}

/** The token's id, which is safe to display and log. */
export function tokenIdOf(tokenHash: string): string {
  return tokenHash.slice(0, ID_CHARS)
}
