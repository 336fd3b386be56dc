/**
 * Reads the body of a request, if anybody wants it, within bounds.
 *
 * Owns: what is kept and what is thrown away unread, the limit of one body, and of all bodies being received at a time.
 * Leaves to others: what the body says (form, parse).
 */

import type { IncomingMessage } from 'node:http'
import type { SharedLimit } from '../clients/shared-limit.ts'
import { hasBody } from './has-body.ts'

/** Bodies up to this are not counted against the total, and their requests wait for no others (large-work). Bytes. */
export const SMALL_BYTES_MAX = 16 * 1024

/** Why there is no body. */
export interface BodyFault {
  /** `bodyBytesMax`: it is longer than one may be. `bodiesBytesMax`: all together are as large as they may be. */
  readonly limit: 'bodyBytesMax' | 'bodiesBytesMax'
}

const TOO_LARGE: BodyFault = { limit: 'bodyBytesMax' }
const OVER_BUDGET: BodyFault = { limit: 'bodiesBytesMax' }

/**
 * Reads the whole body of a request, as Latin-1 text.
 *
 * @param bytesMax the longest body that is accepted.
 * @param done called once with the text or a fault; never when the client goes away before the end. After a fault the rest
 *   of the body goes on to be received and thrown away, as long as the connection lasts.
 */
export function readBody(
  request: IncomingMessage,
  bytesMax: number,
  budget: SharedLimit,
  done: (body: string | BodyFault) => void,
): void {
  const { socket } = request
  const announced = request.headers['content-length']
  const length = announced === undefined ? -1 : Number(announced)
  let text = ''
  let bytes = 0
  let taken = 0
  let over = false
  const giveBack = (): void => {
    if (taken > 0) budget.give(socket, taken)
    taken = 0
  }
  const finish = (result: string | BodyFault): void => {
    over = true
    text = ''
    giveBack()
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
    if (over) return
    bytes += chunk.length
    if (bytes > bytesMax) {
      finish(TOO_LARGE)
      return
    }
    if (bytes > SMALL_BYTES_MAX) {
      if (!budget.take(socket, bytes - taken)) {
        finish(OVER_BUDGET)
        return
      }
      taken = bytes
    }
    text += chunk.toString('latin1')
    // The end event comes a few microtasks later, and says nothing new.
    if (bytes === length) finish(text)
  })
  request.on('end', () => {
    if (!over) finish(text)
  })
  request.on('close', giveBack)
}

/** Receives a body, if there is one, throws it away, and calls `done` at its end: half a request is no request. */
export function discardBody(request: IncomingMessage, done: () => void): void {
  if (!hasBody(request)) {
    done()
    return
  }
  request.on('end', done)
  request.resume()
}
