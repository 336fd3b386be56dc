/**
 * Checks the HTTP version, `Host` and `Transfer-Encoding` of every request before routing, with the error texts of etcd's HTTP library.
 *
 * `connections/parser-fallback.ts` handles unparsable input, and `target.ts` checks paths.
 */
import type { IncomingMessage } from 'node:http'

/** Why a request is refused. */
export interface ProtocolError {
  readonly status: number
  /** The reason phrase of the status line. */
  readonly reason: string
  readonly body: string
}

/** The characters allowed in `Host`. */
export const HOST = /^[A-Za-z0-9!$%&()*+,\-.:;=@'[\]_~]*$/

function protocolError(status: number, reason: string, body = `${status} ${reason}`): ProtocolError {
  return { status, reason, body }
}

/** The generic error, without details. */
export const BAD_REQUEST = protocolError(400, 'Bad Request')
const BAD_VERSION = protocolError(505, 'HTTP Version Not Supported: unsupported protocol version')
const NO_HOST = protocolError(400, 'Bad Request: missing required Host header')
const BAD_HOST = protocolError(400, 'Bad Request: malformed Host header')
const BAD_CODING = protocolError(501, 'Not Implemented', 'Unsupported transfer encoding')

/** The last valid `Host`, cached because nearly all requests have the same one. */
let knownHost = ''

/** Returns the request's protocol violation, or undefined if there is none. */
export function protocolErrorOf(request: IncomingMessage): ProtocolError | undefined {
  if (request.httpVersionMajor !== 1) return request.httpVersionMajor === 0 ? BAD_REQUEST : BAD_VERSION
  const { host, 'transfer-encoding': coding } = request.headers
  if (coding !== undefined) {
    // Parsers disagree on where an HTTP/1.0 request with `Transfer-Encoding` ends.
    if (request.httpVersionMinor === 0) return BAD_REQUEST
    if (coding.toLowerCase() !== 'chunked') return BAD_CODING
  }
  if (host === undefined) return request.httpVersionMinor === 0 ? undefined : NO_HOST
  if (host === knownHost) return undefined
  if (!HOST.test(host)) return BAD_HOST
  knownHost = host
  return undefined
}
