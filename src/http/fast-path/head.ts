/**
 * The headers of a request, as far as the fast path cares. Pure.
 *
 * Owns: which heads leave no doubt about where their request ends. A header that is not named here has no effect on a plain request.
 */
import type { IncomingHttpHeaders } from 'node:http'
import { isOfBrowser } from '../access/browsers.ts'
import { bodyType } from '../request/media-type.ts'
import { HOST } from '../request/protocol-checks.ts'

export interface Head {
  readonly text: string
  /** Of the body. */
  readonly bytes: number
  /** It says `Connection: close`. */
  readonly isLast: boolean
  /** Empty where there is none. */
  readonly authorization: string
  /** Its route has to check where it comes from. */
  readonly isOfBrowser: boolean
  /** Its body is a form, or there is none. */
  readonly suitsKeys: boolean
}

/** More are left to `node:http`. */
const HEADERS_MAX = 64
const HEADER = /^([\w-]+): ([ -~]*)$/
const LENGTH = /^(?:0|[1-9][0-9]{0,8})$/
/** Node's parser reads the last one as `Connection`. */
const FRAMING = ['transfer-encoding', 'expect', 'proxy-connection']
/** Without TLS, Java's client offers HTTP/2 with every request. Nobody here accepts, so HTTP/1.1 goes on. */
const OFFER = { connection: 'upgrade, http2-settings', upgrade: 'h2c' } as const

/** @param text What follows the request line, with the empty line at its end. @returns undefined: only `node:http` can tell. */
export function parseHead(text: string): Head | undefined {
  const headers = headersIn(text)
  if (headers === undefined || FRAMING.some((name) => name in headers)) return undefined
  const { host, upgrade, authorization = '', 'content-length': length = '0', 'content-type': type } = headers
  if (host === undefined || !HOST.test(host) || !LENGTH.test(length)) return undefined
  const connection = headers.connection?.toLowerCase() ?? 'keep-alive'
  const isLast = connection === 'close'
  const isUsual = upgrade === undefined && (isLast || connection === 'keep-alive')
  if (!isUsual && !(connection === OFFER.connection && upgrade === OFFER.upgrade)) return undefined
  const bytes = Number(length)
  const body = bodyType(type ?? '')
  const suitsKeys = body === 'form' || (body === 'other' && bytes === 0)
  return { text, bytes, isLast, authorization, suitsKeys, isOfBrowser: isOfBrowser(headers) }
}

function headersIn(text: string): IncomingHttpHeaders | undefined {
  const lines = text.slice(0, -4).split('\r\n')
  if (lines.length > HEADERS_MAX) return undefined
  const headers: IncomingHttpHeaders = Object.create(null)
  for (const line of lines) {
    const [, spelled = '', value] = HEADER.exec(line) ?? []
    const name = spelled.toLowerCase()
    if (value === undefined || name in headers) return undefined
    headers[name] = value.trim()
  }
  return headers
}
