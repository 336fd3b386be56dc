/**
 * Validates the options of an HTTP check and builds its request.
 *
 * Error messages never quote a URL, a header value or a login, since any of them may contain a secret.
 */

import { X509Certificate } from 'node:crypto'
import { validateHeaderName, validateHeaderValue } from 'node:http'
import { unescape as percentDecoded } from 'node:querystring'
import { formatAddress, type HostPort } from '../../../catalog/names.ts'
import { readTextFile } from '../../../platform/text-file.ts'
import { badCheckError } from './errors.ts'

/** The options of an HTTP check other than its URL. With `serverName`, `ca` or `skipVerify`, a bare path is requested over HTTPS. */
export interface HttpCheckOptions {
  /** Default: `GET`. */
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  /** `USER:PASSWORD` for basic authentication. The URL may contain it instead. */
  readonly user?: string
  /** The status codes that pass, such as `204` or `200-299,401`. Default: 2xx and 3xx. 429 is a warning unless it is listed. */
  readonly status?: string | number
  /** The name that the certificate must have. It is also sent as `Host`. */
  readonly serverName?: string
  /** The CA that signed the certificate: a file, or the PEM text itself. */
  readonly ca?: string
  /** Accepts any certificate. */
  readonly skipVerify?: boolean
}

/** A validated HTTP check. Options that were not given are omitted. */
export interface HttpTarget {
  readonly kind: 'http'
  /** The URL as the user wrote it. Credentials in it are also in `headers`. */
  readonly url: string
  readonly method?: string
  /** Names in lower case. */
  readonly headers?: Readonly<Record<string, string>>
  /** Inclusive ranges of status codes that pass. */
  readonly statuses?: readonly (readonly [number, number])[]
  readonly serverName?: string
  /** PEM. */
  readonly ca?: string
  readonly skipVerify?: true
}

export const HTTP_OPTIONS: readonly (keyof HttpCheckOptions)[] = [
  'method',
  'headers',
  'user',
  'status',
  'serverName',
  'ca',
  'skipVerify',
]

export const PEM_START = '-----BEGIN CERTIFICATE-----'

/** @param http A URL, or a path at the instance's own address. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function resolveHttpTarget(http: string, options: HttpCheckOptions, instanceAddress: HostPort): HttpTarget {
  const { method, status, serverName, ca, skipVerify = false } = options
  const wantsTls = serverName !== undefined || ca !== undefined || skipVerify
  const url = http.startsWith('/') ? `${wantsTls ? 'https' : 'http'}://${formatAddress(instanceAddress)}${http}` : http
  const parsed = /^https?:\/\//.test(url) ? URL.parse(url) : null
  if (parsed === null) throw badCheckError('the target of an HTTP check is neither a URL nor a path')
  if (wantsTls && parsed.protocol === 'http:') {
    throw badCheckError('a server name, a CA or skipping verification needs a check with https://')
  }
  if (skipVerify && ca !== undefined)
    throw badCheckError('a check cannot both have a CA and skip verification: choose one')
  if (serverName !== undefined && !/^(?![\d.]+$)[\w.-]+$/.test(serverName)) {
    throw badCheckError('the server name of a check must be a host name, without a port')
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
    ...(serverName === undefined ? {} : { serverName }),
    ...(ca === undefined ? {} : { ca: pemOf(ca) }),
    ...(skipVerify ? { skipVerify } : {}),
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

function headersOf({ headers = {}, user }: HttpCheckOptions, url: URL): Readonly<Record<string, string>> {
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

function pemOf(ca: string): string {
  const isText = ca.includes('-----BEGIN')
  try {
    const text = (isText ? ca : readTextFile(ca)).replace(/\r\n?/g, '\n')
    // Validate the PEM. TLS would accept a file without a certificate, and then trust no server.
    new X509Certificate(text)
    return text
  } catch (error) {
    const isUnreadable = !String((error as NodeJS.ErrnoException).code).startsWith('ERR_OSSL')
    const why = isUnreadable ? (error as Error).message : `expected PEM, which has the line ${PEM_START}`
    throw badCheckError(`cannot read the CA of a check${isText ? '' : ` from "${ca}"`}: ${why}`)
  }
}
