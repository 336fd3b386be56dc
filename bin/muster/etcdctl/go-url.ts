/**
 * Paths, queries and forms as Go writes them, so that what `--debug` shows is what etcdctl would show.
 *
 * Owns: which characters are escaped where. A value may be any bytes.
 */

import { Buffer } from 'node:buffer'
import { posix } from 'node:path'

/** Names and values; undefined ones are left out. */
export type Pairs = Readonly<Record<string, string | Buffer | number | boolean | undefined>>

const PATH_PLAIN = /[\w.~$&+,/:;=@-]/
const FORM_PLAIN = /[\w.~-]/

/** `/v2/keys` with a key: `..`, `.` and empty names are resolved within the key, a slash at the end stays. */
export function keyUrl(key: string, query: Pairs): string {
  const text = encodePairs(query)
  return `${escaped(joined('/v2/keys', key), PATH_PLAIN, '%20')}${text === '' ? '' : `?${text}`}`
}

/** A path below `/v2`, e.g. of a user. @throws RangeError on a name that would lead to another resource. */
export function pathUrl(...names: readonly string[]): string {
  const astray = names.find((name) => name.split('/').includes('..'))
  if (astray !== undefined) throw new RangeError(`"${astray}" is not a name: it has ".." in it`)
  return escaped(
    joined('/v2', names.filter((name) => name !== '').join('/')).replace(/(?<=.)\/$/, ''),
    PATH_PLAIN,
    '%20',
  )
}

/** A query or a form, by name. */
export function encodePairs(pairs: Pairs): string {
  return Object.keys(pairs)
    .filter((name) => pairs[name] !== undefined)
    .sort()
    .map((name) => `${name}=${formText(pairs[name] as string | Buffer | number | boolean)}`)
    .join('&')
}

/** A path without `.`, `..` and empty names, as Go's `path.Clean` of what begins with a slash. */
export function cleanPath(path: string): string {
  return posix.resolve('/', path)
}

function joined(prefix: string, path: string): string {
  const clean = cleanPath(prefix + cleanPath(path))
  return path.endsWith('/') ? `${clean}/` : clean
}

function formText(value: string | Buffer | number | boolean): string {
  return escaped(Buffer.isBuffer(value) ? value : String(value), FORM_PLAIN, '+')
}

/** Into a buffer: a text that grows by `+=` takes 32 bytes of the heap for each byte of the value. */
function escaped(text: string | Buffer, plain: RegExp, blank: string): string {
  const bytes = Buffer.isBuffer(text) ? text : Buffer.from(text)
  const out = Buffer.allocUnsafe('%00'.length * bytes.length)
  let length = 0
  for (const byte of bytes) {
    const char = String.fromCharCode(byte)
    if (byte < 128 && plain.test(char)) out[length++] = byte
    else length += out.write(char === ' ' ? blank : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`, length)
  }
  return out.toString('latin1', 0, length)
}
