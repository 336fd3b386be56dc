/** Whether a request declares a body. */
import type { IncomingMessage } from 'node:http'

/** A request without a body has no `end` event to wait for, if its server has `optimizeEmptyRequests`. */
export function hasBody({ headers }: IncomingMessage): boolean {
  const length = headers['content-length']
  return (length !== undefined && length !== '0') || headers['transfer-encoding'] !== undefined
}
