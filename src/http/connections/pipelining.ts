/**
 * Requests of one connection, carried out one after the other.
 *
 * Owns: what a client sent without waiting for the answers before. Each such request waits until all before it have their whole
 * answers, so a read sees the write that was sent before it, and a long poll holds what is behind it. Leaves to others: the order
 * of the answers themselves (`node:http`).
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'

type Listener = (request: IncomingMessage, response: ServerResponse) => void

interface Waiting {
  readonly request: IncomingMessage
  readonly response: ServerResponse
}

/** Requests that wait, by connection. Missing where none does. */
const lines = new WeakMap<Duplex, Waiting[]>()

/**
 * Has `listener` called for a request when those before it on its connection are answered.
 *
 * @param pipelinedMax requests that may wait on a connection. With more, nothing further is read from it for the time being.
 */
export function inOrder(listener: Listener, pipelinedMax: number): Listener {
  const advance = (socket: Duplex, line: Waiting[]): void => {
    const [first] = line
    if (first === undefined || socket.destroyed) {
      lines.delete(socket)
      return
    }
    answerOf(socket)?.on('close', () => advance(socket, line))
    // Another answer may stand before it, of a request that no listener was asked about.
    if (first.response.socket === null) return
    line.shift()
    if (line.length < pipelinedMax) socket.resume()
    listener(first.request, first.response)
  }
  return (request, response) => {
    // node:http gives the socket to one response at a time: to others when those before are written.
    if (response.socket !== null) {
      listener(request, response)
      return
    }
    const { socket } = request
    const line = lines.get(socket)
    if (line === undefined) {
      const begun = [{ request, response }]
      lines.set(socket, begun)
      answerOf(socket)?.on('close', () => advance(socket, begun))
      return
    }
    line.push({ request, response })
    // Later: the parser, which is at work on what was read, has the socket go on at the end of each request.
    if (line.length === pipelinedMax) setImmediate(pauseWhile, socket, () => line.length >= pipelinedMax)
  }
}

function pauseWhile(socket: Duplex, isFull: () => boolean): void {
  if (isFull()) socket.pause()
}

/** The answer that is being written on a connection. node:http tells nobody else. */
export function answerOf(socket: Duplex): ServerResponse | undefined {
  return (socket as { readonly _httpMessage?: ServerResponse | null })._httpMessage ?? undefined
}

/** Ends a connection once it was given the answers that it is owed. */
export function endAfterAnswers(socket: Duplex): void {
  const answer = answerOf(socket)
  if (answer === undefined) (socket as Socket).destroySoon()
  else answer.once('close', () => endAfterAnswers(socket))
}

/** Has a connection, of which nothing more can be read, end with the answer to its last whole request. */
export function endAfterLast(socket: Duplex): void {
  const line = lines.get(socket) ?? []
  if (line.at(-1)?.request.complete === false) line.pop()
  const last = line.at(-1)?.response ?? answerOf(socket)
  if (last?.shouldKeepAlive !== true) return
  last.shouldKeepAlive = false
  // node:http has decided to keep the connection when it wrote the head.
  if (last.headersSent) last.once('close', () => (socket as Socket).destroySoon())
}
