/**
 * Sends a response whose body is generated in chunks. The work runs in time slices, and no faster than the client reads.
 */
import type { ServerResponse } from 'node:http'
import type { HeaderList } from '../access/cors.ts'
import { failRequest } from '../response/internal-errors.ts'
import { closeIfUnread, send, sendHead, UNCHUNKED_BYTES_MAX } from '../response/send.ts'
import type { TimeSlicer } from './time-slicer.ts'

/** How many characters are collected before they are written to the socket. */
const CHUNK_CHARS = 256 * 1024

/** Yields chunks of text and returns the last one. An empty chunk only lets other work run. */
export type Chunks = Generator<string, string, void>

export interface SendChunksOptions {
  /** Defaults to 200. */
  readonly status?: number
  readonly headers: HeaderList
  readonly slicer: TimeSlicer
  /** How long the client may leave sent data unread. */
  readonly stallMsMax: number
  /** Whether the first slice may run before `sendChunks` returns. */
  readonly mayStartNow: boolean
}

/** Sends the response. `done` is called once, when the work has ended. */
export function sendChunks(
  response: ServerResponse,
  chunks: Chunks,
  options: SendChunksOptions,
  done: () => void,
): void {
  const { status = 200, headers, slicer, stallMsMax, mayStartNow } = options
  const isHead = response.req.method === 'HEAD'
  let started = false
  let awaitingDrain = false
  /** The text that has not been sent yet. */
  let text = ''

  const write = (isLast: boolean): boolean => {
    const chunk = text
    text = ''
    if (!started && (isLast || isHead)) {
      if (isLast) send(response, status, headers, chunk, stallMsMax)
      else {
        sendHead(response, status, headers)
        response.end()
      }
      started = true
      return true
    }
    if (!started) sendHead(response, status, headers)
    started = true
    const drained = response.write(Buffer.from(chunk))
    if (isLast) {
      response.end()
      closeIfUnread(response, stallMsMax)
    }
    return drained
  }

  const work = (shouldYield: () => boolean): boolean => {
    for (;;) {
      if (response.destroyed) {
        done()
        return true
      }
      const next = chunks.next()
      if (next.done === true) {
        text += next.value
        write(true)
        done()
        return true
      }
      text += next.value
      if (isHead && text.length > UNCHUNKED_BYTES_MAX) {
        write(false)
        done()
        return true
      }
      if (text.length < CHUNK_CHARS && !shouldYield()) continue
      // Whether a response has a `Content-Length` or is chunked must depend only on its size, not on the member's load.
      if (text === '' || (!started && text.length <= UNCHUNKED_BYTES_MAX)) return false
      if (write(false)) return false
      awaitingDrain = true
      return true
    }
  }

  /** Continues once the socket has drained. A client that does not read is disconnected. */
  const scheduleNext = (): void => {
    if (!awaitingDrain) {
      slicer.add(run)
      return
    }
    awaitingDrain = false
    const timer = setTimeout(() => response.destroy(), stallMsMax)
    const resume = (): void => {
      clearTimeout(timer)
      response.off('drain', resume)
      response.off('close', resume)
      slicer.add(run)
    }
    response.on('drain', resume)
    response.on('close', resume)
  }

  const run = (shouldYield: () => boolean): boolean => {
    try {
      const isDone = work(shouldYield)
      if (isDone && awaitingDrain) scheduleNext()
      return isDone
    } catch (error) {
      done()
      failRequest(response, error)
      return true
    }
  }

  if (!mayStartNow || !slicer.runNow(work)) slicer.add(run)
  else if (awaitingDrain) scheduleNext()
}
