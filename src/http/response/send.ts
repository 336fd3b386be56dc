/**
 * Writes directly to a raw response, for streams and for responses that are sent before routing.
 *
 * As in etcd, CORS headers come first, `Date` precedes `Content-Length`, and a long body is chunked.
 */
import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { hasBody } from '../../platform/has-body.ts'
import type { HeaderList } from '../access/cors.ts'
import { HTTP_LIMITS } from '../limits.ts'
import { httpDate } from './date.ts'

/** The longest body that is sent with a `Content-Length`. Longer ones are chunked, as in etcd. */
export const UNCHUNKED_BYTES_MAX = 2048
/** A larger body may not fit into the kernel's socket buffer. */
export const LARGE_BODY_BYTES = 64 * 1024
/** How long the rest of a rejected request body is still received. */
const LINGER_MS = 5_000

export const JSON_TYPE = 'application/json'
export const TEXT_TYPE = 'text/plain; charset=utf-8'
/** The headers of a plain-text error. */
export const TEXT_HEADERS: HeaderList = ['Content-Type', TEXT_TYPE, 'X-Content-Type-Options', 'nosniff']
export const NOT_FOUND = '404 page not found\n'

/**
 * Sends a complete response.
 * @param headers The headers, without `Date`, `Content-Length` and `Connection`.
 * @param body For HEAD, it only determines the length.
 * @param stallMsMax How long the client may leave a large body unread.
 */
export function send(
  response: ServerResponse,
  status: number,
  headers: HeaderList,
  body: string,
  stallMsMax = HTTP_LIMITS.stallMsMax,
): void {
  if (response.destroyed) return
  const bytes = Buffer.byteLength(body)
  const head = prepareHead(response, headers)
  if (bytes <= UNCHUNKED_BYTES_MAX && status !== 204) head.push('Content-Length', `${bytes}`)
  response.writeHead(status, head)
  response.end(body, bytes === body.length ? 'latin1' : 'utf8')
  if (bytes > LARGE_BODY_BYTES) closeIfUnread(response, stallMsMax)
}

/** Closes the connection if the client leaves a large response unread for `stallMsMax`. Call it after `end`. */
export function closeIfUnread({ socket }: Pick<ServerResponse, 'socket'>, stallMsMax: number): void {
  if (socket !== null) closeSocketIfUnread(socket, stallMsMax)
}

/** Like `closeIfUnread`, for a response that was written directly to the socket. */
export function closeSocketIfUnread(socket: Socket, stallMsMax: number): void {
  // Do not check `writableLength`: over TLS a few bytes are pending after every write, and no `drain` follows them.
  if (!socket.writableNeedDrain) return
  const timer = setTimeout(() => socket.destroy(), stallMsMax)
  const cleanUp = (): void => {
    clearTimeout(timer)
    socket.off('drain', cleanUp)
    socket.off('close', cleanUp)
  }
  socket.on('drain', cleanUp)
  socket.on('close', cleanUp)
}

/**
 * Responds before the request body has arrived, and then closes the connection. The rest of the body is received and discarded for a while
 * first: closing immediately would make the kernel reset the connection, and the client would lose the response.
 */
export function sendAndClose(response: ServerResponse, status: number, headers: HeaderList, body: string): void {
  const length = ['Content-Length', `${Buffer.byteLength(body)}`, 'Connection', 'close']
  response.writeHead(status, [...prepareHead(response, headers), ...length])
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

/** Sends the status and headers of a response whose length is not known yet. */
export function sendHead(response: ServerResponse, status: number, headers: HeaderList): void {
  response.writeHead(status, prepareHead(response, headers))
}

/** Returns the headers up to and including `Date`. etcd sends neither `Connection` nor `Keep-Alive` on a persistent connection. */
export function prepareHead(response: ServerResponse & { readonly cors?: HeaderList }, headers: HeaderList): string[] {
  response.sendDate = false
  if (response.shouldKeepAlive && response.req.httpVersionMinor === 1) response.removeHeader('Connection')
  return [...(response.cors ?? []), ...headers, 'Date', httpDate()]
}

export function sendNotFound(response: ServerResponse): void {
  send(response, 404, TEXT_HEADERS, NOT_FOUND)
}

/** Sends an error as `{"message":…}`, the format used outside the key API. */
export function sendMessage(response: ServerResponse, status: number, headers: HeaderList, message: string): void {
  send(response, status, [...headers, 'Content-Type', JSON_TYPE], JSON.stringify({ message }))
}
