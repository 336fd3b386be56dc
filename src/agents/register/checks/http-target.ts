/**
 * Validates the options of an HTTP check and builds its request.
 *
 * Error messages never quote a URL, a header value or a login, since any of them may contain a secret.
 */

import { validateHeaderName, validateHeaderValue } from 'node:http'
import { unescape as percentDecoded } from 'node:querystring'
import { formatAddress, type HostPort } from '../../../catalog/names.ts'
import { badCheckError } from './errors.ts'
import { resolveTlsOptions, TLS_OPTIONS, type TlsCheckOptions, type TlsTarget, wantsTls } from './tls-options.ts'

/** The options of an HTTP check other than its URL. With `serverName`, `ca` or `skipVerify`, a bare path is requested over HTTPS. */
export interface HttpCheckOptions extends TlsCheckOptions {
  /** Default: `GET`. */
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  /** `USER:PASSWORD` for basic authentication. The URL may contain it instead. */
  readonly user?: string
  /** The status codes that pass, such as `204` or `200-299,401`. Default: 2xx and 3xx. 429 is a warning unless it is listed. */
  readonly status?: string | number
}

/** A validated HTTP check. Options that were not given are omitted. */
export interface HttpTarget extends TlsTarget {
  readonly kind: 'http'
  /** The URL as the user wrote it. Credentials in it are also in `headers`. */
  readonly url: string
  readonly method?: string
  /** Names in lower case. */
  readonly headers?: Readonly<Record<string, string>>
  /** Inclusive ranges of status codes that pass. */
  readonly statuses?: readonly (readonly [number, number])[]
}

export const HTTP_OPTIONS: readonly (keyof HttpCheckOptions)[] = ['method', 'headers', 'user', 'status', ...TLS_OPTIONS]

/** @param http A URL, or a path at the instance's own address. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function resolveHttpTarget(http: string, options: HttpCheckOptions, instanceAddress: HostPort): HttpTarget {
  const { method, status } = options
  const scheme = wantsTls(options) ? 'https' : 'http'
  const url = http.startsWith('/') ? `${scheme}://${formatAddress(instanceAddress)}${http}` : http
  const parsed = /^https?:\/\//.test(url) ? URL.parse(url) : null
  if (parsed === null) throw badCheckError('the target of an HTTP check is neither a URL nor a path')
  if (wantsTls(options) && parsed.protocol === 'http:') {
    throw badCheckError('a server name, a CA or skipping verification needs a check with https://')
  }
  if (method !== undefined && !/^(?!connect$)[a-z-]+$/i.test(method)) {
    throw badCheckError('the method of a check is not valid: expected one such as GET, HEAD or POST')
  }
  const headers = headersOf(options, parsed)
  return {
    kind: 'http',
    url,
    ...(method === undefined ? {} : { method: method.toUpperCase() }),
    ...(Object.keys(headers).length === 0 ? {} : { headers }),
    ...(status === undefined ? {} : { statuses: statusesOf(String(status)) }),
    ...resolveTlsOptions(options),
  }
}

/** Reads lines of `Name: value`. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function parseHeaderLines(lines: readonly string[]): Readonly<Record<string, string>> {
  const headers = new Map<string, string>()
  for (const line of lines) {
    const colon = line.indexOf(':')
    if (colon < 1) throw badCheckError('a header of a check is not valid: expected "Name: value"')
    const name = line.slice(0, colon).trim().toLowerCase()
    const value = line.slice(colon + 1).trim()
    headers.set(name, headers.has(name) ? `${headers.get(name)}, ${value}` : value)
  }
  return Object.fromEntries(headers)
}

/** Validates headers, and returns them with names in lower case. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function resolveHeaders(headers: HttpCheckOptions['headers'] = {}): ReadonlyMap<string, string> {
  const all = new Map<string, string>()
  for (const [name, value] of Object.entries(headers)) {
    try {
      validateHeaderName(name)
      validateHeaderValue(name, value)
    } catch {
      throw badCheckError('a header of a check has a character that HTTP does not allow there')
    }
    all.set(name.toLowerCase(), value)
  }
  return all
}

function headersOf({ headers, user }: HttpCheckOptions, url: URL): Readonly<Record<string, string>> {
  const all = resolveHeaders(headers)
  const inUrl = url.username + url.password === '' ? undefined : percentDecoded(`${url.username}:${url.password}`)
  const [login, ...more] = [user, inUrl].filter((each) => each !== undefined)
  if (login === undefined) return Object.fromEntries(all)
  if (more.length > 0 || all.has('authorization')) {
    throw badCheckError('a check has two logins: keep the one in the URL, the user, or the header Authorization')
  }
  if (!login.includes(':')) throw badCheckError('the user of a check has no password: expected USER:PASSWORD')
  return { ...Object.fromEntries(all), authorization: `Basic ${Buffer.from(login).toString('base64')}` }
}

function statusesOf(text: string): readonly (readonly [number, number])[] {
  return text.split(',').map((range) => {
    const [, first, last = first] = /^\s*([2-5]\d\d)(?:-([2-5]\d\d))?\s*$/.exec(range) ?? []
    if (Number(first) <= Number(last)) return [Number(first), Number(last)]
    throw badCheckError(
      `the status of a check is "${text}": expected numbers from 200 to 599, as in 204 or 200-299,401`,
    )
  })
}
