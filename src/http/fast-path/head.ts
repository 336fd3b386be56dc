/**
 * Parses the request headers that the fast path needs, and accepts them only if they leave no doubt about where the request ends.
 *
 * Headers that are not named here have no effect on a fast-path request.
 */
import type { IncomingHttpHeaders } from 'node:http'
import { isFromBrowser } from '../access/browsers.ts'
import { bodyType } from '../request/media-type.ts'
import { HOST } from '../request/protocol-checks.ts'

export interface RequestHead {
  /** The raw headers: the text after the request line, including the final empty line. */
  readonly text: string
  /** The length of the body. */
  readonly bodyBytes: number
  /** Whether the request has `Connection: close`. */
  readonly closesConnection: boolean
  /** The `Authorization` header, or an empty string. */
  readonly authorization: string
  /** A browser's request must go through its route, which checks its origin. */
  readonly isFromBrowser: boolean
  readonly hasFormOrNoBody: boolean
}

/** Requests with more headers are left to `node:http`. */
const HEADERS_MAX = 64
const HEADER = /^([\w-]+): ([ -~]*)$/
const LENGTH = /^(?:0|[1-9][0-9]{0,8})$/
/** Headers that affect framing. Node's parser treats `Proxy-Connection` as `Connection`. */
const FRAMING_HEADERS = ['transfer-encoding', 'expect', 'proxy-connection']
/** Without TLS, Java's client offers an upgrade to HTTP/2 with every request. The offer is ignored, and HTTP/1.1 continues. */
const H2C_UPGRADE = { connection: 'upgrade, http2-settings', upgrade: 'h2c' } as const

/**
 * @param text The text after the request line, including the final empty line.
 * @returns Undefined if the request must be left to `node:http`.
 */
export function parseHead(text: string): RequestHead | undefined {
  const headers = headersIn(text)
  if (headers === undefined || FRAMING_HEADERS.some((name) => name in headers)) return undefined
  const { host, upgrade, authorization = '', 'content-length': length = '0', 'content-type': type } = headers
  if (host === undefined || !HOST.test(host) || !LENGTH.test(length)) return undefined
  const connection = headers.connection?.toLowerCase() ?? 'keep-alive'
  const closesConnection = connection === 'close'
  const isWithoutUpgrade = upgrade === undefined && (closesConnection || connection === 'keep-alive')
  if (!isWithoutUpgrade && !(connection === H2C_UPGRADE.connection && upgrade === H2C_UPGRADE.upgrade)) return undefined
  const bodyBytes = Number(length)
  const body = bodyType(type ?? '')
  const hasFormOrNoBody = body === 'form' || (body === 'other' && bodyBytes === 0)
  return { text, bodyBytes, closesConnection, authorization, hasFormOrNoBody, isFromBrowser: isFromBrowser(headers) }
}

function headersIn(text: string): IncomingHttpHeaders | undefined {
  const lines = text.slice(0, -4).split('\r\n')
  if (lines.length > HEADERS_MAX) return undefined
  const headers: IncomingHttpHeaders = Object.create(null)
  for (const line of lines) {
    const [, rawName = '', value] = HEADER.exec(line) ?? []
    const name = rawName.toLowerCase()
    if (value === undefined || name in headers) return undefined
    headers[name] = value.trim()
  }
  return headers
}
