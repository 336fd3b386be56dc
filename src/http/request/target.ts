/**
 * Parses a request target into its path and query. As in etcd, a path with repeated slashes or dot segments is redirected to its clean
 * form.
 */
import { cleanPath } from '../../store/tree/path.ts'
import { decodeUtf8, unescapeBytes } from './text.ts'

export type RequestTarget =
  /** `path` is decoded, clean and begins with `/`; one trailing slash may be there. `query` is raw, without `?`. */
  | { readonly kind: 'path'; readonly path: string; readonly query: string }
  /** A redirect. `location` is the `Location` header, and `html` is the same URL escaped for the HTML body. */
  | { readonly kind: 'moved'; readonly location: string; readonly html: string }
  | { readonly kind: 'bad' }

const KEYS = '/v2/keys'
const BAD: RequestTarget = { kind: 'bad' }
/** Matches a path that needs no decoding: printable ASCII without `%`. */
const PLAIN_PATH = /^[!-$&-\x7e]*$/
const ORIGIN = /^[A-Za-z][A-Za-z0-9+.-]*:\/\/[^/?]*/
/** The bytes that Go does not escape when it encodes a path. */
const UNESCAPED_IN_PATH = /^[A-Za-z0-9\-._~$&+,/:;=@]$/

/**
 * Parses a raw request target.
 * @param target Latin-1 text, as received.
 */
export function parseTarget(target: string): RequestTarget {
  let rest = target
  if (rest.charCodeAt(0) !== 47) {
    const origin = ORIGIN.exec(rest)
    if (origin === null) return BAD
    rest = rest.slice(origin[0].length)
  }
  const questionMarkAt = rest.indexOf('?')
  const raw = questionMarkAt < 0 ? rest : rest.slice(0, questionMarkAt)
  const query = questionMarkAt < 0 ? '' : rest.slice(questionMarkAt + 1)
  if (hasControl(rest)) return BAD
  if (raw !== '' && PLAIN_PATH.test(raw) && !raw.includes('//') && !raw.includes('/.'))
    return { kind: 'path', path: raw, query }
  const bytes = unescapeBytes(raw)
  if (typeof bytes !== 'string') return BAD
  const clean = cleanBytes(bytes)
  if (clean === bytes) return { kind: 'path', path: decodeUtf8(bytes), query }
  const location = encodePath(clean) + (query === '' ? '' : `?${query}`)
  return { kind: 'moved', location: escapeNonAscii(location), html: escapeHtml(location) }
}

/** Returns the part of the path after `/v2/keys`, or undefined if the path has another prefix. */
export function keyIn(path: string): string | undefined {
  if (!path.startsWith(KEYS) || (path.length > KEYS.length && path.charCodeAt(KEYS.length) !== 47)) return undefined
  return path.slice(KEYS.length)
}

/** Resolves repeated slashes, `.` and `..`; keeps one trailing slash unless the last segment was a dot. */
function cleanBytes(path: string): string {
  const clean = cleanPath(path)
  return path.endsWith('/') && clean !== '/' ? `${clean}/` : clean
}

function encodePath(bytes: string): string {
  let text = ''
  for (const byte of bytes) text += UNESCAPED_IN_PATH.test(byte) ? byte : escapeByte(byte).toUpperCase()
  return text
}

function escapeByte(byte: string): string {
  return `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`
}

/** Escapes bytes above 0x7f, which a `Location` header must not contain. They can come from the query, which is otherwise kept unchanged. */
function escapeNonAscii(text: string): string {
  return text.replace(/[\x80-\xff]/g, escapeByte)
}

function escapeHtml(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&#34;')
    .replaceAll("'", '&#39;')
}

function hasControl(text: string): boolean {
  return /[\x00-\x20\x7f]/.test(text)
}
