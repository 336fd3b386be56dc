/** The interfaces through which the keys handler responds, for fastify routes and for the fast path. */
import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { BufferedResponse, LongLivedResponse } from './responses.ts'

interface KeysResponder {
  readonly socket: Socket
  reply(reply: BufferedResponse): void
  /** Reports that the request's handler has thrown. */
  fail(error: unknown): void
}

export interface RoutedClient extends KeysResponder {
  stream(write: (response: ServerResponse) => void): void
}

/** A client on the fast path, which does not stream long response bodies. */
export interface FastPathClient extends KeysResponder {
  /**
   * Passes the request to its fastify route. It must not have had any effect yet.
   * @param isPermanent Set if the response never ends, so that `node:http` keeps the connection.
   */
  decline(isPermanent?: boolean): void
  /** Sends the status and headers of a response that waits for events. */
  open(headers: BufferedResponse['headers']): LongLivedResponse
}
