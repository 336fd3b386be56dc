/**
 * Runs the pipelined requests of a connection one after another.
 *
 * Each request waits until all earlier responses are complete. So a read sees the write that was sent before it, and a long poll blocks the
 * requests behind it. `node:http` keeps the responses themselves in order.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'

type RequestHandler = (request: IncomingMessage, response: ServerResponse) => void

interface QueuedRequest {
  readonly request: IncomingMessage
  readonly response: ServerResponse
}

/** The queued requests of each connection that has any. */
const queues = new WeakMap<Duplex, QueuedRequest[]>()

/**
 * Wraps `listener` so that it gets a request only after the earlier requests on the same connection have been responded to.
 *
 * @param pipelinedMax The most requests queued on a connection. At the limit, reading from the connection pauses.
 */
export function serializeRequests(listener: RequestHandler, pipelinedMax: number): RequestHandler {
  const advance = (socket: Duplex, queue: QueuedRequest[]): void => {
    const [first] = queue
    if (first === undefined || socket.destroyed) {
      queues.delete(socket)
      return
    }
    currentResponse(socket)?.on('close', () => advance(socket, queue))
    // Another response may be ahead of this one, for a request that never reached the listener.
    if (first.response.socket === null) return
    queue.shift()
    if (queue.length < pipelinedMax) socket.resume()
    listener(first.request, first.response)
  }
  return (request, response) => {
    // node:http assigns the socket to one response at a time, once the earlier ones are written.
    if (response.socket !== null) {
      listener(request, response)
      return
    }
    const { socket } = request
    const queue = queues.get(socket)
    if (queue === undefined) {
      const newQueue = [{ request, response }]
      queues.set(socket, newQueue)
      currentResponse(socket)?.on('close', () => advance(socket, newQueue))
      return
    }
    queue.push({ request, response })
    // Pause later: the parser is still processing this chunk, and resumes the socket at the end of each request.
    if (queue.length === pipelinedMax) setImmediate(pauseWhile, socket, () => queue.length >= pipelinedMax)
  }
}

function pauseWhile(socket: Duplex, isFull: () => boolean): void {
  if (isFull()) socket.pause()
}

/** Returns the response that is being written on a connection. node:http has no public API for it. */
export function currentResponse(socket: Duplex): ServerResponse | undefined {
  return (socket as { readonly _httpMessage?: ServerResponse | null })._httpMessage ?? undefined
}

/** Ends a connection once all pending responses have been sent. */
export function endAfterResponses(socket: Duplex): void {
  const response = currentResponse(socket)
  if (response === undefined) (socket as Socket).destroySoon()
  else response.once('close', () => endAfterResponses(socket))
}

/** For a connection that can no longer be read: ends it after the response to its last complete request. */
export function endAfterLastRequest(socket: Duplex): void {
  const queue = queues.get(socket) ?? []
  if (queue.at(-1)?.request.complete === false) queue.pop()
  const last = queue.at(-1)?.response ?? currentResponse(socket)
  if (last?.shouldKeepAlive !== true) return
  last.shouldKeepAlive = false
  // node:http already decided to keep the connection alive when it wrote the headers.
  if (last.headersSent) last.once('close', () => (socket as Socket).destroySoon())
}
