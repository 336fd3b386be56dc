/**
 * Reads or discards request bodies, with limits on each body and on the total size of all bodies being received.
 */

import type { IncomingMessage } from 'node:http'
import { hasBody } from '../../platform/has-body.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'

/** Bodies up to this size do not count against the total, and skip the queue in `keys/large-write-queue.ts`. */
export const SMALL_BODY_BYTES_MAX = 16 * 1024

/** The limit that kept a body from being read. */
export interface BodyLimitError {
  /** `bodyBytesMax`: this body is too long. `bodiesBytesMax`: the total size of all bodies is at its limit. */
  readonly limit: 'bodyBytesMax' | 'bodiesBytesMax'
}

const TOO_LARGE: BodyLimitError = { limit: 'bodyBytesMax' }
const OVER_BUDGET: BodyLimitError = { limit: 'bodiesBytesMax' }

/**
 * Reads the whole body of a request as Latin-1 text.
 *
 * @param bytesMax The longest body that is accepted.
 * @param done Called once with the text or an error, unless the client disconnects first. After an error, the rest of the body is still
 * received and discarded.
 */
export function readBody(
  request: IncomingMessage,
  bytesMax: number,
  bodyBudget: SharedLimit,
  done: (body: string | BodyLimitError) => void,
): void {
  const { socket } = request
  const announced = request.headers['content-length']
  const length = announced === undefined ? -1 : Number(announced)
  let text = ''
  let bytes = 0
  let reserved = 0
  let isDone = false
  const releaseBudget = (): void => {
    if (reserved > 0) bodyBudget.release(socket, reserved)
    reserved = 0
  }
  const finish = (result: string | BodyLimitError): void => {
    isDone = true
    text = ''
    releaseBudget()
    done(result)
  }
  if (!hasBody(request)) {
    done('')
    return
  }
  if (length > bytesMax) {
    request.resume()
    done(TOO_LARGE)
    return
  }
  request.on('data', (chunk: Buffer) => {
    if (isDone) return
    bytes += chunk.length
    if (bytes > bytesMax) {
      finish(TOO_LARGE)
      return
    }
    if (bytes > SMALL_BODY_BYTES_MAX) {
      if (!bodyBudget.tryAcquire(socket, bytes - reserved)) {
        finish(OVER_BUDGET)
        return
      }
      reserved = bytes
    }
    text += chunk.toString('latin1')
    // Do not wait for the 'end' event, which comes a few microtasks later.
    if (bytes === length) finish(text)
  })
  request.on('end', () => {
    if (!isDone) finish(text)
  })
  request.on('close', releaseBudget)
}

/** Discards the body, if there is one, and calls `done` at its end. An incomplete request must not be carried out. */
export function discardBody(request: IncomingMessage, done: () => void): void {
  if (!hasBody(request)) {
    done()
    return
  }
  request.on('end', done)
  request.resume()
}
