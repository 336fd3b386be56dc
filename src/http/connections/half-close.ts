/**
 * Clients that close their sending side and wait for their answers, as `nc -N` and socat do.
 *
 * Owns: keeping such a connection until it has its answers, and the exception for answers that may never come. Leaves to others: the same
 * for plain requests (`../fast-path/connections.ts`).
 */
import type { Server, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { endAfterAnswers } from './pipelining.ts'

/** Keeps `node:http` from ending a connection as soon as its client has. Each of its connections needs `answerBeforeEnd`. */
export function allowHalfClose(server: Server): void {
  Object.assign(server, { httpAllowHalfOpen: true })
}

export function allowsHalfClose(server: Server): boolean {
  return (server as { readonly httpAllowHalfOpen?: boolean }).httpAllowHalfOpen === true
}

/** `node:http` marks the last answer itself, but forgets the mark when it writes a head without `Connection`. */
export function answerBeforeEnd(socket: Duplex): void {
  socket.on('end', () => endAfterAnswers(socket))
}

/**
 * For an answer that waits without a bound: its connection ends when the client stops sending. Until something is written, TCP does not
 * tell such a client from one that has gone.
 */
export function endWithClient(response: ServerResponse): void {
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
