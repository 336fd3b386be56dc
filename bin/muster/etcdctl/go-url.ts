/**
 * Encodes paths, queries and forms as Go does, so that `--debug` shows the same URLs as etcdctl. A value may contain any bytes.
 */

import { Buffer } from 'node:buffer'
import { posix } from 'node:path'

/** Query or form parameters. Undefined values are omitted. */
export type UrlParams = Readonly<Record<string, string | Buffer | number | boolean | undefined>>

const PATH_UNESCAPED = /[\w.~$&+,/:;=@-]/
const FORM_UNESCAPED = /[\w.~-]/

/** Builds the `/v2/keys` URL of a key. `..`, `.` and empty segments are resolved within the key, and a trailing slash is kept. */
export function keyUrl(key: string, query: UrlParams): string {
  const text = encodeParams(query)
  return `${percentEncode(joinPath('/v2/keys', key), PATH_UNESCAPED, '%20')}${text === '' ? '' : `?${text}`}`
}

/** Builds a path below `/v2`, such as that of a user. @throws RangeError if a name would lead to another resource. */
export function pathUrl(...names: readonly string[]): string {
  const invalidName = names.find((name) => name.split('/').includes('..'))
  if (invalidName !== undefined) throw new RangeError(`"${invalidName}" is not a name: it has ".." in it`)
  return percentEncode(
    joinPath('/v2', names.filter((name) => name !== '').join('/')).replace(/(?<=.)\/$/, ''),
    PATH_UNESCAPED,
    '%20',
  )
}

/** Encodes a query or a form, sorted by name. */
export function encodeParams(params: UrlParams): string {
  return Object.keys(params)
    .filter((name) => params[name] !== undefined)
    .sort()
    .map((name) => `${name}=${formText(params[name] as string | Buffer | number | boolean)}`)
    .join('&')
}

/** Removes `.`, `..` and empty segments, as Go's `path.Clean` does for an absolute path. */
export function cleanPath(path: string): string {
  return posix.resolve('/', path)
}

function joinPath(prefix: string, path: string): string {
  const clean = cleanPath(prefix + cleanPath(path))
  return path.endsWith('/') ? `${clean}/` : clean
}

function formText(value: string | Buffer | number | boolean): string {
  return percentEncode(Buffer.isBuffer(value) ? value : String(value), FORM_UNESCAPED, '+')
}

/** Writes into a buffer, because a string built with `+=` takes 32 bytes of heap for each byte of the value. */
function percentEncode(text: string | Buffer, unreserved: RegExp, encodedSpace: string): string {
  const bytes = Buffer.isBuffer(text) ? text : Buffer.from(text)
  const out = Buffer.allocUnsafe('%00'.length * bytes.length)
  let length = 0
  for (const byte of bytes) {
    const char = String.fromCharCode(byte)
    if (byte < 128 && unreserved.test(char)) out[length++] = byte
    else
      length += out.write(char === ' ' ? encodedSpace : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`, length)
  }
  return out.toString('latin1', 0, length)
}
