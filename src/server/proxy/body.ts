/**
 * Buffers a request body before any member is contacted, as etcd's proxy does, so that the request can be retried if a member is down.
 * Limits the size of one body and of all bodies together.
 */

import type { IncomingMessage } from 'node:http'
import type { SharedLimit } from '../../http/clients/shared-limit.ts'
import { hasBody } from '../../platform/has-body.ts'

/** `too large`: this body exceeds its limit. `too many`: all buffered bodies together have reached their limit. */
export type BodyResult = { readonly body: Buffer | undefined } | { readonly rejection: 'too large' | 'too many' }

/**
 * Buffers a body. On success the caller must release the body's length from `bodyBudget`.
 *
 * @param done called once, or never if the client disconnects before the end.
 */
export function collectBody(
  request: IncomingMessage,
  bytesMax: number,
  bodyBudget: SharedLimit,
  done: (result: BodyResult) => void,
): void {
  const { socket } = request
  const length = request.headers['content-length']
  if (!hasBody(request)) {
    done({ body: undefined })
    return
  }
  const chunks: Buffer[] = []
  let bytes = 0
  let isDone = false
  const reject = (rejection: 'too large' | 'too many'): void => {
    isDone = true
    bodyBudget.release(socket, bytes)
    chunks.length = 0
    request.resume()
    done({ rejection })
  }
  if (Number(length ?? 0) > bytesMax) {
    reject('too large')
    return
  }
  request.on('data', (chunk: Buffer) => {
    if (isDone) return
    if (bytes + chunk.length > bytesMax) reject('too large')
    else if (!bodyBudget.tryAcquire(socket, chunk.length)) reject('too many')
    else {
      bytes += chunk.length
      chunks.push(chunk)
    }
  })
  request.on('end', () => {
    if (isDone) return
    isDone = true
    done({ body: chunks.length === 1 ? chunks[0] : Buffer.concat(chunks) })
  })
  request.on('close', () => {
    if (isDone) return
    isDone = true
    bodyBudget.release(socket, bytes)
  })
}
