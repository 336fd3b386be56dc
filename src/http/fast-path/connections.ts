/**
 * Connections whose requests are plain, served without `node:http` at half the cost: no objects for request and response, no streams, no events
 * but the socket's own.
 *
 * Owns: reading packets, one request after the other, answers written in one piece. The first packet that is no plain request goes to `node:http`
 * with everything that follows on its connection. Leaves to others: what is plain (request), what is done (keys), counting connections.
 */
import { AssertionError } from 'node:assert'
import { STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { PlainClient } from '../keys/handler.ts'
import type { Answer } from '../keys/reply.ts'
import type { HttpLimits } from '../limits.ts'
import type { HttpLog } from '../ports.ts'
import { httpDate } from '../response/date.ts'
import { closeSocketIfUnread, LARGE_BYTES, LENGTH_BYTES_MAX } from '../response/send.ts'
import { type Paced, Pacer } from './pacer.ts'
import { PlainReader, type PlainRequest } from './request.ts'

export type PlainHandler = (request: PlainRequest, client: PlainClient) => void

export interface PlainConnectionsParts {
  readonly serve: PlainHandler
  readonly limits: Pick<HttpLimits, 'headMsMax' | 'slowLookMs' | 'stallMsMax'>
  readonly log: HttpLog
}

/** What becomes of a connection that is served here no longer. */
export interface Successor {
  /** Reads on, beginning with `packet`, which was read and not served. */
  takeOver(socket: Socket, packet: Buffer): void
  /** Nothing was heard since it was opened: ends it. */
  tooSlow(socket: Socket): void
}

const FAILURE: Answer = {
  status: 500,
  pairs: ['Content-Type', 'application/json'],
  body: '{"message":"Internal Server Error"}',
}

export class PlainConnections {
  readonly parts: PlainConnectionsParts
  readonly pacer = new Pacer()
  readonly #open = new Set<PlainConnection>()
  readonly #look: NodeJS.Timeout
  #isClosing = false

  constructor(parts: PlainConnectionsParts) {
    this.parts = parts
    this.#look = setInterval(() => this.#endSilent(), parts.limits.slowLookMs)
    this.#look.unref()
  }

  /** Answers end their connections from now on. */
  get isClosing(): boolean {
    return this.#isClosing
  }

  take(socket: Socket, successor: Successor): void {
    this.pacer.accepted()
    this.#open.add(new PlainConnection(this, socket, successor))
  }

  leave(connection: PlainConnection): void {
    this.#open.delete(connection)
  }

  /** Closes connections on which nothing is under way, and from now on each with its next answer. */
  closeIdle(): void {
    this.#isClosing = true
    clearInterval(this.#look)
    for (const connection of this.#open) connection.closeIfIdle()
  }

  closeAll(): void {
    for (const { socket } of this.#open) socket.destroy()
  }

  #endSilent(): void {
    const openedMsMin = performance.now() - this.parts.limits.headMsMax
    for (const connection of this.#open) connection.endIfSilent(openedMsMin)
  }
}

class PlainConnection implements PlainClient, Paced {
  readonly socket: Socket
  readonly #owner: PlainConnections
  readonly #successor: Successor
  readonly #reader = new PlainReader()
  readonly #openedMs = performance.now()
  #isSilent = true
  /** A request waits for its answer. */
  #isBusy = false
  /** That request asked for the end of the connection. */
  #isLast = false
  /** Of that request, while it may be declined. */
  #packet: Buffer | undefined
  /** To that request, while it waits for its turn to be sent. */
  #answer: Answer | undefined

  constructor(owner: PlainConnections, socket: Socket, successor: Successor) {
    this.#owner = owner
    this.socket = socket
    this.#successor = successor
    socket.on('data', this.#onData)
    socket.on('end', this.#onEnd)
    socket.on('drain', this.#onDrain)
    socket.on('close', this.#onClose)
    socket.on('error', destroy)
  }

  closeIfIdle(): void {
    if (!this.#isBusy && !this.#isSilent) this.socket.destroy()
  }

  endIfSilent(openedMsMin: number): void {
    if (!this.#isSilent || this.#openedMs > openedMsMin) return
    this.#release()
    this.#successor.tooSlow(this.socket)
  }

  answer(answer: Answer): void {
    this.#packet = undefined
    this.#answer = answer
    this.#owner.pacer.add(this)
  }

  proceed(): void {
    const answer = this.#answer as Answer
    this.#answer = undefined
    try {
      this.#send(answer)
    } catch (error) {
      this.fail(error)
    }
  }

  #send(answer: Answer): void {
    this.#isBusy = false
    const { socket } = this
    if (socket.destroyed) return
    this.#write(answer, this.#isLast || this.#owner.isClosing)
    if (this.#isLast || socket.readableEnded) this.#close()
    else if (this.#owner.isClosing) socket.end()
    else if (socket.isPaused()) this.#onDrain()
  }

  decline(): void {
    if (!this.socket.destroyed) this.#handOver(this.#packet as Buffer)
  }

  fail(error: unknown): void {
    if (error instanceof AssertionError) throw error
    this.#owner.parts.log.error({ err: error }, 'a request failed')
    if (this.#isBusy && !this.socket.destroyed) this.#write(FAILURE, true)
    this.socket.destroySoon()
  }

  readonly #onData = (packet: Buffer): void => {
    this.#isSilent = false
    if (this.#isLast) return
    if (!this.#isBusy) {
      this.#take(packet)
      return
    }
    // It waits in the socket, which then does not tell of the client's end before it.
    this.socket.pause()
    this.socket.unshift(packet)
  }

  readonly #onEnd = (): void => {
    if (!this.#isBusy) this.#close()
  }

  /** The client asks no more. Once the kernel has all of the answer, closing says all that a shutdown would. TLS has a last word. */
  #close(): void {
    const { socket } = this
    if (socket.writableLength === 0 && !(socket instanceof TLSSocket)) socket.destroy()
    else socket.destroySoon()
  }

  /** Reads on, unless the client has to read first. */
  readonly #onDrain = (): void => {
    if (!this.socket.writableNeedDrain) this.socket.resume()
  }

  readonly #onClose = (): void => this.#owner.leave(this)

  #take(packet: Buffer): void {
    const request = this.#owner.isClosing ? undefined : this.#reader.read(packet)
    if (request === undefined) {
      this.#handOver(packet)
      return
    }
    this.#isBusy = true
    this.#isLast = request.isLast
    this.#packet = packet
    try {
      this.#owner.parts.serve(request, this)
    } catch (error) {
      this.fail(error)
    }
    // A write is not declined once it is under way, and many may be.
    if (this.#packet === packet && request.method !== 'GET') this.#packet = undefined
  }

  #write({ status, pairs, body }: Answer, isLast: boolean): void {
    const bytes = Buffer.byteLength(body)
    let head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n`
    for (let at = 0; at < pairs.length; at += 2) head += `${pairs[at]}: ${pairs[at + 1]}\r\n`
    head += `Date: ${httpDate()}\r\n`
    const last = isLast ? 'Connection: close\r\n' : ''
    const text =
      bytes <= LENGTH_BYTES_MAX
        ? `${head}Content-Length: ${bytes}\r\n${last}\r\n${body}`
        : `${head}${last}Transfer-Encoding: chunked\r\n\r\n${bytes.toString(16)}\r\n${body}\r\n0\r\n\r\n`
    const { socket } = this
    if (!socket.write(text, bytes === body.length ? 'latin1' : 'utf8')) socket.pause()
    if (bytes > LARGE_BYTES) closeSocketIfUnread(socket, this.#owner.parts.limits.stallMsMax)
  }

  #handOver(packet: Buffer): void {
    this.#release()
    this.#successor.takeOver(this.socket, packet)
  }

  #release(): void {
    const { socket } = this
    this.#owner.leave(this)
    socket.pause()
    socket.off('data', this.#onData)
    socket.off('end', this.#onEnd)
    socket.off('drain', this.#onDrain)
    socket.off('close', this.#onClose)
    socket.off('error', destroy)
  }
}

/** TLS reports a damaged record, or too many renegotiations, and leaves the socket open. */
function destroy(this: Socket): void {
  this.destroy()
}
