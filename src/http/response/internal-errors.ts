/**
 * Handles exceptions in request code, so that they fail one request and do not crash the process.
 *
 * Such code also runs in callbacks of the parser, of logins and of the replica. A failed assertion still ends the process, because it means
 * that the member's state is inconsistent.
 */

import { AssertionError } from 'node:assert'
import type { Server, ServerResponse } from 'node:http'
import type { Log } from '../../platform/logger.ts'
import { sendMessage } from './send.ts'

/** The log of each server. A request finds its server through its socket. */
const logs = new WeakMap<object, Log>()

/** Sets the log for failed requests to `server`. */
export function logFailures(server: Server, log: Log): void {
  logs.set(server, log)
}

/**
 * Ends a request whose handler threw: with status 500, or by closing the connection if the response has begun.
 *
 * @throws `error` itself, if it is an AssertionError.
 */
export function failRequest(response: ServerResponse, error: unknown): void {
  if (error instanceof AssertionError) throw error
  const { socket, method } = response.req
  // A query may hold a token or a value.
  const url = response.req.url?.split('?', 1)[0]
  const { server } = socket as { readonly server?: object }
  if (server !== undefined) logs.get(server)?.error({ err: error, method, url }, 'a request failed')
  if (response.headersSent || response.destroyed) response.destroy()
  else {
    // Close the connection, so that the rest of the request body need not be read.
    response.shouldKeepAlive = false
    sendMessage(response, 500, [], 'Internal Server Error')
  }
}

/** Wraps a callback so that an exception fails only this request. Meant for deferred callbacks off the hot path. */
export function withErrorHandling<T extends readonly unknown[]>(
  response: ServerResponse,
  callback: (...values: T) => void,
): (...values: T) => void {
  return (...values) => {
    try {
      callback(...values)
    } catch (error) {
      failRequest(response, error)
    }
  }
}
