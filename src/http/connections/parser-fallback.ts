/**
 * Handles requests that node:http rejects or treats differently from etcd's HTTP library: bytes above 0x7f in the target, unknown methods,
 * CONNECT, `Expect`, and input that is not HTTP.
 *
 * A request that only Node's parser rejects is rewritten into a form that it accepts, and the connection continues as a new one that starts
 * with those bytes. Ordinary requests never reach this code.
 */

import { type IncomingMessage, METHODS, type Server, type ServerResponse } from 'node:http'
import { Server as SecureServer } from 'node:https'
import type { Duplex } from 'node:stream'
import { httpDate } from '../response/date.ts'
import { allowsHalfClose } from './half-close.ts'
import { currentResponse, endAfterLastRequest, endAfterResponses } from './pipelining.ts'
import { RelayedConnection } from './relayed-connection.ts'

const REQUEST_LINE = /^([!#$%&'*+\-.^_`|~0-9A-Za-z]{1,64}) ([^\x00-\x20\x7f]+) HTTP\/1\.[01]\r\n/
/** The methods that the parser accepts. Any other method is replaced with one that no route serves. */
const KNOWN_METHODS = new Set(METHODS)
const UNSERVED_METHOD = 'PATCH'
/** The parser's error codes for an invalid request line. */
const REQUEST_LINE_ERRORS = ['HPE_INVALID_URL', 'HPE_INVALID_METHOD']

interface ParseError extends Error {
  readonly code?: string
  /** The bytes in which the parser failed. */
  readonly rawPacket?: Buffer
}

/** Installs the handlers for input that `server` cannot parse. */
export function handleParseErrors(server: Server): void {
  server.on('clientError', (error: ParseError, socket: Duplex) => {
    // The failed parser keeps running its timeouts and reporting errors.
    if (handedOver.has(socket)) return
    const rewritten = rewriteRequest(error, socket)
    if (rewritten === undefined) refuseConnection(server, error, socket)
    else reparseConnection(server, socket, rewritten)
  })
  server.on('connect', (request: IncomingMessage, socket: Duplex, rest: Buffer) => {
    // node:http has removed its own error listener, and an unhandled error would crash the process.
    socket.on('error', ignore)
    if (currentResponse(socket) !== undefined) {
      // Further input is discarded, but the client's end of stream must still be noticed.
      if (!allowsHalfClose(server)) socket.on('end', () => socket.end())
      socket.resume()
      endAfterResponses(socket)
      return
    }
    const target = request.url?.startsWith('/') === true ? request.url : '/'
    const lines = [`${UNSERVED_METHOD} ${target} HTTP/${request.httpVersion}`]
    for (let at = 0; at < request.rawHeaders.length; at += 2) {
      lines.push(`${request.rawHeaders[at]}: ${request.rawHeaders[at + 1]}`)
    }
    reparseConnection(server, socket, Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), rest]))
  })
  server.on('checkExpectation', (_: IncomingMessage, response: ServerResponse) => {
    response.sendDate = false
    response.shouldKeepAlive = false
    response.writeHead(417, ['Connection', 'close', 'Date', httpDate(), 'Content-Length', '0'])
    response.end()
  })
}

/**
 * Returns the event on which a server receives connections that are ready for HTTP. For https, that is after the handshake, if one is
 * needed.
 */
export function connectionEventName(server: Server): 'connection' | 'secureConnection' {
  return server instanceof SecureServer ? 'secureConnection' : 'connection'
}

/** The sockets that have been handed to a new parser. */
const handedOver = new WeakSet<Duplex>()

/** Returns the packet rewritten so that the parser accepts it, or undefined if that is not possible. */
function rewriteRequest({ code, rawPacket }: ParseError, socket: Duplex): Buffer | undefined {
  if (code === undefined || !REQUEST_LINE_ERRORS.includes(code) || rawPacket === undefined) return undefined
  // Responses to earlier requests belong to the failed parser, so a pipelined request is not rewritten.
  if (currentResponse(socket) !== undefined) return undefined
  const end = rawPacket.indexOf('\n')
  const [line, method = '', target = ''] = REQUEST_LINE.exec(rawPacket.toString('latin1', 0, end + 1)) ?? []
  if (line === undefined) return undefined
  const isKnown = KNOWN_METHODS.has(method) && method !== 'CONNECT'
  // The tail of a line that began in an earlier packet may look like a complete request line.
  if (!isKnown && code === 'HPE_INVALID_URL') return undefined
  const version = line.slice(line.lastIndexOf(' '))
  const escaped = target.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`)
  const rewrittenLine = `${isKnown ? method : UNSERVED_METHOD} ${escaped}${version}`
  // An unchanged line would fail again, in an endless loop.
  if (rewrittenLine === line) return undefined
  const head = Buffer.from(rewrittenLine, 'latin1')
  return Buffer.concat([head, rawPacket.subarray(end + 1)])
}

/** Hands the connection to `server` as a new one, whose input starts with `first`. */
export function reparseConnection(server: Server, socket: Duplex, first: Buffer): void {
  handedOver.add(socket)
  const base = socket instanceof RelayedConnection ? socket.release() : socket
  const relayed = new RelayedConnection(base)
  relayed.push(first)
  if (base.readableEnded) relayed.receive(null)
  base.removeAllListeners('data').on('data', (chunk: Buffer) => relayed.receive(chunk))
  base.removeAllListeners('end').on('end', () => relayed.receive(null))
  const close = (): void => void relayed.destroy()
  base.on('close', close).off('error', ignore).on('error', ignore)
  relayed.on('close', () => base.off('close', close))
  server.emit(connectionEventName(server), relayed)
}

function ignore(): void {}

/** Finished responses that were followed by invalid input. Further errors on them need no action. */
const refused = new WeakSet<ServerResponse>()

/** Responds to input that is not valid HTTP/1.1 or arrives too slowly, and closes the connection. */
function refuseConnection(server: Server, error: ParseError, socket: Duplex): void {
  const response = currentResponse(socket)
  if (response?.writableEnded === true) {
    // The request has already been rejected by its headers, so an error in its body does not matter.
    if (!refused.has(response)) response.once('close', () => socket.destroy())
    refused.add(response)
    return
  }
  if (response?.headersSent === true && !response.req.complete) {
    // The response is in progress, as for a watch whose request body never ends. A second response would corrupt it.
    socket.destroy()
    return
  }
  if (response?.req.complete === true) {
    // An earlier request is being served. Send no error response, since the client could confuse the two.
    endAfterLastRequest(socket)
    // The client disconnected in the middle of a request. node:http closes only after complete requests, so a watch would stay open
    // forever.
    if (socket.readableEnded && !allowsHalfClose(server)) socket.end()
    return
  }
  const status =
    error.code === 'HPE_HEADER_OVERFLOW'
      ? '431 Request Header Fields Too Large'
      : error.code === 'ERR_HTTP_REQUEST_TIMEOUT'
        ? '408 Request Timeout'
        : '400 Bad Request'
  if (!socket.writable || error.code === 'ECONNRESET') {
    socket.destroy()
    return
  }
  socket.end(
    `HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n${status}`,
    () => socket.destroy(),
  )
}
