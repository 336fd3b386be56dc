/** A token as its holder has it, and what the store keeps of it. */
import { hash, randomBytes } from 'node:crypto'

const SECRET_BYTES = 24
const ID_CHARS = 16

/** It matches `TOKEN_PATTERN`. */
export function newToken(): string {
  return `muster_${randomBytes(SECRET_BYTES).toString('hex')}`
}

export function hashOf(token: string): string {
  return hash('sha256', token)
}

/** A name that may be shown and logged. */
export function idOf(tokenHash: string): string {
  return tokenHash.slice(0, ID_CHARS)
}
