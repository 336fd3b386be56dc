/**
 * Buffers a request body before any member is contacted, as etcd's proxy does, so that the request can be retried if a member is down.
 * Limits the size of one body and of all bodies together.
 */

import type { ServerResponse } from 'node:http'
import type { SharedLimit } from '../../http/clients/shared-limit.ts'
import { hasBody } from '../../platform/has-body.ts'

/** `too large`: this body exceeds its limit. `too many`: all buffered bodies together have reached their limit. */
export type BodyResult = { readonly body: Buffer | undefined } | { readonly rejection: 'too large' | 'too many' }

/**
 * Buffers the body of a response's request. It counts against `bodyBudget` until the response closes.
 *
 * @param done called once, or never if the client disconnects first.
 */
export function collectBody(
  response: ServerResponse,
  bytesMax: number,
  bodyBudget: SharedLimit,
  done: (result: BodyResult) => void,
): void {
  const { req: request } = response
  const { socket } = request
  if (!hasBody(request)) {
    done({ body: undefined })
    return
  }
  const chunks: Buffer[] = []
  let bytes = 0
  let isDone = false
  const release = (): void => {
    isDone = true
    bodyBudget.release(socket, bytes)
    bytes = 0
    chunks.length = 0
  }
  const reject = (rejection: 'too large' | 'too many'): void => {
    release()
    request.resume()
    done({ rejection })
  }
  if (Number(request.headers['content-length'] ?? 0) > bytesMax) {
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
    if (isDone || response.destroyed) return release()
    isDone = true
    response.once('close', release)
    done({ body: chunks.length === 1 ? chunks[0] : Buffer.concat(chunks.splice(0)) })
  })
  request.on('close', () => {
    if (!isDone) release()
  })
}
