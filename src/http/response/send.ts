/**
 * Writes to the raw response: for streams, and for what is answered before any route is asked.
 *
 * As in etcd, CORS headers go first, the date stands before the length, and a long body is chunked.
 */
import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { HeaderPairs } from '../access/cors.ts'
import { HTTP_LIMITS } from '../limits.ts'
import { hasBody } from '../request/has-body.ts'
import { httpDate } from './date.ts'

/** Longest body sent with its length; longer ones are chunked, as etcd does it. Bytes. */
export const LENGTH_BYTES_MAX = 2048
/** Bodies that a kernel's buffers may not swallow. Bytes. */
export const LARGE_BYTES = 64 * 1024
/** For how long the rest of a refused body is received. Milliseconds. */
const LINGER_MS = 5_000

export const JSON_TYPE = 'application/json'
export const TEXT_TYPE = 'text/plain; charset=utf-8'
/** Of an error in plain text. */
export const TEXT_PAIRS: HeaderPairs = ['Content-Type', TEXT_TYPE, 'X-Content-Type-Options', 'nosniff']
export const NOT_FOUND = '404 page not found\n'

/**
 * @param pairs Without date, length and connection.
 * @param body Not sent on HEAD, but measured.
 * @param stallMsMax For how long the client may leave a large body unread.
 */
export function send(
  response: ServerResponse,
  status: number,
  pairs: HeaderPairs,
  body: string,
  stallMsMax = HTTP_LIMITS.stallMsMax,
): void {
  if (response.destroyed) return
  const bytes = Buffer.byteLength(body)
  const head = prepareHead(response, pairs)
  if (bytes <= LENGTH_BYTES_MAX && status !== 204) head.push('Content-Length', `${bytes}`)
  response.writeHead(status, head)
  response.end(body, bytes === body.length ? 'latin1' : 'utf8')
  if (bytes > LARGE_BYTES) closeIfUnread(response, stallMsMax)
}

/** Closes the connection of a client that leaves the end of a large answer unread. Call after `end`. */
export function closeIfUnread({ socket }: Pick<ServerResponse, 'socket'>, stallMsMax: number): void {
  if (socket !== null) closeSocketIfUnread(socket, stallMsMax)
}

/** The same for an answer that was written to the socket itself. */
export function closeSocketIfUnread(socket: Socket, stallMsMax: number): void {
  // Not by its length: over TLS a few bytes wait after every write, and no `drain` follows them.
  if (!socket.writableNeedDrain) return
  const timer = setTimeout(() => socket.destroy(), stallMsMax)
  const settle = (): void => {
    clearTimeout(timer)
    socket.off('drain', settle)
    socket.off('close', settle)
  }
  socket.on('drain', settle)
  socket.on('close', settle)
}

/**
 * Answers before the request's body has arrived. The connection closes after it, but what is still being sent is received for
 * a while and thrown away: closing at once would make the kernel reset the connection, and the client lose the answer.
 */
export function sendEarly(response: ServerResponse, status: number, pairs: HeaderPairs, body: string): void {
  const length = ['Content-Length', `${Buffer.byteLength(body)}`, 'Connection', 'close']
  response.writeHead(status, [...prepareHead(response, pairs), ...length])
  if (!hasBody(response.req) || response.req.readableEnded) {
    response.end(body)
    return
  }
  response.write(body)
  const end = (): void => {
    clearTimeout(timer)
    response.end()
  }
  const timer = setTimeout(end, LINGER_MS)
  response.req.on('end', end).resume()
  response.on('close', () => clearTimeout(timer))
}

/** Starts an answer whose length is not known yet. */
export function sendHead(response: ServerResponse, status: number, pairs: HeaderPairs): void {
  response.writeHead(status, prepareHead(response, pairs))
}

/** The headers up to the date. etcd sends neither `Connection` nor `Keep-Alive` on a connection that goes on. */
export function prepareHead(response: ServerResponse & { readonly cors?: HeaderPairs }, pairs: HeaderPairs): string[] {
  response.sendDate = false
  if (response.shouldKeepAlive && response.req.httpVersionMinor === 1) response.removeHeader('Connection')
  return [...(response.cors ?? []), ...pairs, 'Date', httpDate()]
}

export function sendNotFound(response: ServerResponse): void {
  send(response, 404, TEXT_PAIRS, NOT_FOUND)
}

/** An error outside the key space. */
export function sendMessage(response: ServerResponse, status: number, pairs: HeaderPairs, message: string): void {
  send(response, status, [...pairs, 'Content-Type', JSON_TYPE], JSON.stringify({ message }))
}
