/**
 * Parses and formats the `Authorization` header for HTTP Basic authentication, as strictly as Go does.
 */

/** A user name and password. */
export interface BasicCredentials {
  readonly user: string
  /** Bytes as sent. */
  readonly password: Buffer
}

const SCHEME = /^basic /i
/** Standard Base64 with padding, and no other characters. */
const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/

/** Parses a header value. Returns undefined if it has another scheme or is malformed. */
export function parseBasic(header: string): BasicCredentials | undefined {
  if (!SCHEME.test(header)) return undefined
  const encoded = header.slice('basic '.length)
  if (!BASE64.test(encoded)) return undefined
  const bytes = Buffer.from(encoded, 'base64')
  const colon = bytes.indexOf(58)
  if (colon < 0) return undefined
  return { user: bytes.toString('utf8', 0, colon), password: bytes.subarray(colon + 1) }
}

/** The canonical header for these credentials, which is the form that nearly all clients send. */
export function formatBasic({ user, password }: BasicCredentials): string {
  return `Basic ${Buffer.concat([Buffer.from(`${user}:`), password]).toString('base64')}`
}
