/**
 * What node:http cannot read, or would answer in its own way: read again as etcd's HTTP library does.
 *
 * Owns: bytes above 0x7f in a target, methods that nobody has heard of, CONNECT, `Expect`, and what is said to those whose
 * bytes are no HTTP. None of it costs anything where requests are plain: the parser has failed already.
 *
 * A request that only the parser refuses is written out again in a way that it accepts, and the connection goes on as a new
 * one that begins with those bytes.
 */

import { type IncomingMessage, METHODS, type Server, type ServerResponse } from 'node:http'
import { Server as SecureServer } from 'node:https'
import type { Duplex } from 'node:stream'
import { httpDate } from '../response/date.ts'
import { allowsHalfClose } from './half-close.ts'
import { answerOf, endAfterAnswers, endAfterLast } from './pipelining.ts'
import { RelayedConnection } from './relayed-connection.ts'

const REQUEST_LINE = /^([!#$%&'*+\-.^_`|~0-9A-Za-z]{1,64}) ([^\x00-\x20\x7f]+) HTTP\/1\.[01]\r\n/
/** Methods that the parser knows. Any other is as good as one that nothing here serves. */
const KNOWN = new Set(METHODS)
const UNSERVED = 'PATCH'
/** Codes of the parser for what it finds wrong in a request line. */
const LINE_FAULTS = ['HPE_INVALID_URL', 'HPE_INVALID_METHOD']

interface ParseError extends Error {
  readonly code?: string
  /** The bytes in which the parser failed. */
  readonly rawPacket?: Buffer
}

/** Attends to what `server` cannot read. */
export function handleParseErrors(server: Server): void {
  server.on('clientError', (error: ParseError, socket: Duplex) => {
    // The parser that failed goes on to count the time, and to complain.
    if (taken.has(socket)) return
    const again = rewritten(error, socket)
    if (again === undefined) refuseConnection(server, error, socket)
    else readAgain(server, socket, again)
  })
  server.on('connect', (request: IncomingMessage, socket: Duplex, rest: Buffer) => {
    // node:http has taken its own listener off, and an error that nobody hears ends the process.
    socket.on('error', ignore)
    if (answerOf(socket) !== undefined) {
      // What follows is thrown away, but the end of the client must be seen.
      if (!allowsHalfClose(server)) socket.on('end', () => socket.end())
      socket.resume()
      endAfterAnswers(socket)
      return
    }
    const target = request.url?.startsWith('/') === true ? request.url : '/'
    const lines = [`${UNSERVED} ${target} HTTP/${request.httpVersion}`]
    for (let at = 0; at < request.rawHeaders.length; at += 2) {
      lines.push(`${request.rawHeaders[at]}: ${request.rawHeaders[at + 1]}`)
    }
    readAgain(server, socket, Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), rest]))
  })
  server.on('checkExpectation', (_: IncomingMessage, response: ServerResponse) => {
    response.sendDate = false
    response.shouldKeepAlive = false
    response.writeHead(417, ['Connection', 'close', 'Date', httpDate(), 'Content-Length', '0'])
    response.end()
  })
}

/** The event by which a server takes a connection that speaks HTTP: behind https that is one whose handshake is done, or needs none. */
export function httpEvent(server: Server): 'connection' | 'secureConnection' {
  return server instanceof SecureServer ? 'secureConnection' : 'connection'
}

/** Sockets whose bytes somebody else reads now. */
const taken = new WeakSet<Duplex>()

/** The bytes as the parser accepts them, or undefined: nothing is to be done for them. */
function rewritten({ code, rawPacket }: ParseError, socket: Duplex): Buffer | undefined {
  if (code === undefined || !LINE_FAULTS.includes(code) || rawPacket === undefined) return undefined
  // Answers to earlier requests belong to the parser that failed. Those who send on without waiting get no second reading.
  if (answerOf(socket) !== undefined) return undefined
  const end = rawPacket.indexOf('\n')
  const [line, method = '', target = ''] = REQUEST_LINE.exec(rawPacket.toString('latin1', 0, end + 1)) ?? []
  if (line === undefined) return undefined
  const isKnown = KNOWN.has(method) && method !== 'CONNECT'
  // The rest of a line that began in an earlier packet may look like a line of its own.
  if (!isKnown && code === 'HPE_INVALID_URL') return undefined
  const version = line.slice(line.lastIndexOf(' '))
  const escaped = target.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`)
  const again = `${isKnown ? method : UNSERVED} ${escaped}${version}`
  // What would fail as before must not come back.
  if (again === line) return undefined
  const head = Buffer.from(again, 'latin1')
  return Buffer.concat([head, rawPacket.subarray(end + 1)])
}

/** Lets `server` read the connection anew, beginning with `first`. */
export function readAgain(server: Server, socket: Duplex, first: Buffer): void {
  taken.add(socket)
  const base = socket instanceof RelayedConnection ? socket.release() : socket
  const again = new RelayedConnection(base)
  again.push(first)
  if (base.readableEnded) again.receive(null)
  base.removeAllListeners('data').on('data', (chunk: Buffer) => again.receive(chunk))
  base.removeAllListeners('end').on('end', () => again.receive(null))
  const close = (): void => void again.destroy()
  base.on('close', close).off('error', ignore).on('error', ignore)
  again.on('close', () => base.off('close', close))
  server.emit(httpEvent(server), again)
}

function ignore(): void {}

/** Answers behind which there came what is no request: more of it says nothing new. */
const refused = new WeakSet<ServerResponse>()

/** Answers bytes that are no request of HTTP/1.1, or that come too slowly, and closes. */
function refuseConnection(server: Server, error: ParseError, socket: Duplex): void {
  const answer = answerOf(socket)
  if (answer?.writableEnded === true) {
    // The request was refused by its head already, and what came of its body is of no interest.
    if (!refused.has(answer)) answer.once('close', () => socket.destroy())
    refused.add(answer)
    return
  }
  if (answer?.headersSent === true && !answer.req.complete) {
    // Its answer has begun and goes on, as that to a watch whose body never ends: another one in the middle of it would be nonsense.
    socket.destroy()
    return
  }
  if (answer?.req.complete === true) {
    // An earlier request is being served; its answer must not be taken for that to these bytes, nor the other way round.
    endAfterLast(socket)
    // The client has left in the middle of a request. node:http closes only after complete ones, and a watch would stay for ever.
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
