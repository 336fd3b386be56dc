/**
 * Supports clients that close their sending side and then wait for the responses, as `nc -N` and socat do.
 *
 * Such a connection stays open until all responses are sent, unless a response may never come. `../fast-path/connections.ts` does the same
 * for the fast path.
 */
import type { Server, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { endAfterResponses } from './pipelining.ts'

/** Keeps `node:http` from ending a connection as soon as the client half-closes it. Call `closeAfterLastResponse` for each connection. */
export function allowHalfClose(server: Server): void {
  Object.assign(server, { httpAllowHalfOpen: true })
}

export function allowsHalfClose(server: Server): boolean {
  return (server as { readonly httpAllowHalfOpen?: boolean }).httpAllowHalfOpen === true
}

/**
 * Ends a half-closed connection after its last response. `node:http` marks the last response itself, but loses the mark when it writes
 * headers without `Connection`.
 */
export function closeAfterLastResponse(socket: Duplex): void {
  socket.on('end', () => endAfterResponses(socket))
}

/**
 * For a response that may wait indefinitely: ends the connection when the client stops sending. Until something is written, TCP cannot
 * distinguish a half-closed client from a disconnected one.
 */
export function closeOnClientEnd(response: ServerResponse): void {
  const { socket } = response.req
  if (socket.readableEnded) {
    socket.end()
    return
  }
  socket.on('end', end)
  response.on('close', () => socket.off('end', end))
}

function end(this: Duplex): void {
  this.end()
}
