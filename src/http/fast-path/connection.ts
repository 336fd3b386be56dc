/**
 * One connection of the fast path.
 *
 * Owns: one request after the other, and which way each takes. A plain one is served here. Another takes a detour through `node:http`. If it
 * is not certain where a request ends, `node:http` gets the connection for good. Leaves to others: what is plain (request), what is done (handler).
 */

import { AssertionError } from 'node:assert'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import type { Log } from '../../platform/logger.ts'
import type { PlainClient } from '../keys/client.ts'
import type { Answer, OpenAnswer } from '../keys/reply.ts'
import type { HttpLimits } from '../limits.ts'
import { Detour } from './detour.ts'
import { OpenResponse } from './open-response.ts'
import type { Paced, Pacer } from './pacer.ts'
import { PlainReader, type PlainRequest } from './request.ts'
import { headText, type Rest, writeAnswer } from './wire.ts'

export type PlainHandler = (request: PlainRequest, client: PlainClient) => void

export interface PlainConnectionsParts {
  readonly serve: PlainHandler
  readonly limits: Pick<HttpLimits, 'bodyBytesMax' | 'headBytesMax' | 'headMsMax' | 'slowLookMs' | 'stallMsMax'>
  readonly log: Log
}

export interface ConnectionOwner {
  readonly parts: PlainConnectionsParts
  readonly pacer: Pacer
  readonly isClosing: boolean
  leave(connection: PlainConnection): void
}

/** The server of `node:http`. */
export interface Successor {
  /** Serves what comes on it, as on a new connection. */
  serve(detour: Duplex): void
  /** Reads on, beginning with `packet`, which was read and not served. */
  takeOver(socket: Socket, packet: Buffer): void
  /** Nothing was heard since it was opened: ends it. */
  tooSlow(socket: Socket): void
}

/** After so many detours in a row a client has no use for the fast path, as one of Consul's API. It is spared their cost from then on. */
const DETOURS_MAX = 256

const FAILURE: Answer = {
  status: 500,
  pairs: ['Content-Type', 'application/json'],
  body: '{"message":"Internal Server Error"}',
}

export class PlainConnection implements PlainClient, Paced {
  readonly socket: Socket
  readonly #owner: ConnectionOwner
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
  #open: OpenResponse | undefined
  /** A packet that lacks the rest of its body. */
  #begun: Buffer | undefined
  /** Kept for other requests, until the next look. */
  #detour: Detour | undefined
  #detoursInRow = 0

  constructor(owner: ConnectionOwner, socket: Socket, successor: Successor) {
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
    if (this.#begun !== undefined) this.#handOver(this.#begun)
    else if (!this.#isBusy && !this.#isSilent) this.socket.destroy()
  }

  /** Every few seconds. */
  look(openedMsMin: number): void {
    if (this.#detour?.isInUse === false) {
      this.#detour.release()
      this.#detour = undefined
    }
    // `node:http` knows for how long a body may take.
    if (this.#begun !== undefined) this.#take(this.#begun)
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

  open(pairs: Answer['pairs']): OpenAnswer {
    this.#packet = undefined
    this.#open = new OpenResponse(this.socket, headText(200, pairs, this.#isLast), (rest) => this.#send(rest))
    this.#owner.pacer.add(this.#open)
    if (this.socket.readableEnded) this.#close()
    else this.socket.resume()
    return this.#open
  }

  #send(answer: Answer | Rest): void {
    this.#open = undefined
    this.#detoursInRow = 0
    this.#isBusy = false
    const { socket } = this
    if (socket.destroyed) return
    this.#write(answer, this.#isLast || this.#owner.isClosing)
    if (this.#isLast || socket.readableEnded) this.#close()
    else if (this.#owner.isClosing) socket.end()
    else if (socket.isPaused()) this.#onDrain()
  }

  decline(isForGood = false): void {
    const packet = this.#packet as Buffer
    this.#packet = undefined
    if (this.socket.destroyed) return
    if (isForGood || this.#isLast) this.#handOver(packet)
    else this.#route(packet, 0)
  }

  fail(error: unknown): void {
    if (error instanceof AssertionError) throw error
    this.#owner.parts.log.error({ err: error }, 'a request failed')
    if (this.#isBusy && this.#open === undefined && !this.socket.destroyed) this.#write(FAILURE, true)
    this.socket.destroySoon()
  }

  readonly #onData = (packet: Buffer): void => {
    this.#isSilent = false
    if (this.#isLast) return
    if (!this.#isBusy) this.#take(this.#begun === undefined ? packet : Buffer.concat([this.#begun, packet]))
    else if (this.#detour?.isInUse === true) this.#detour.receive(packet)
    else if (this.#open !== undefined) this.#open.hold(packet)
    // It waits in the socket, which then does not tell of the client's end before it.
    else this.socket.pause().unshift(packet)
  }

  readonly #onEnd = (): void => {
    if (this.#detour?.isInUse === true) this.#detour.receive(null)
    else if (this.#begun !== undefined) this.#handOver(this.#begun)
    // A watch could wait for ever, and TCP does not tell whether its client is still there.
    else if (!this.#isBusy || this.#open !== undefined) this.#close()
  }

  /** The client asks no more. Once the kernel has all of the answer, closing says all that a shutdown would. TLS has a last word. */
  #close(): void {
    const { socket } = this
    this.#open?.proceed()
    if (socket.writableLength === 0 && !(socket instanceof TLSSocket)) socket.destroy()
    else socket.destroySoon()
  }

  /** Reads on, unless the client has to read first. */
  readonly #onDrain = (): void => {
    this.#open?.emit('drain')
    if (!this.#isBusy && !this.socket.writableNeedDrain) this.socket.resume()
  }

  readonly #onClose = (): void => {
    this.#owner.leave(this)
    this.#detour?.destroy()
    this.#open?.emit('close')
  }

  #take(packet: Buffer): void {
    // Only once, or a body that comes byte by byte would be read again for each.
    const mayWait = this.#begun === undefined
    this.#begun = undefined
    const { headBytesMax, bodyBytesMax } = this.#owner.parts.limits
    const request = this.#owner.isClosing ? undefined : this.#reader.read(packet, headBytesMax)
    if (request === undefined) return this.#handOver(packet)
    if ('body' in request) return this.#serve(request, packet)
    const { kind, missingBytes, isLast } = request
    const fits = packet.length + missingBytes <= bodyBytesMax
    if (kind === 'begun' && mayWait && fits) this.#begun = packet
    else if (isLast) this.#handOver(packet)
    else this.#route(packet, missingBytes)
  }

  #serve(request: PlainRequest, packet: Buffer): void {
    this.#isBusy = true
    this.#isLast = request.isLast
    this.#packet = packet
    try {
      this.#owner.parts.serve(request, this)
    } catch (error) {
      this.fail(error)
    }
  }

  #route(packet: Buffer, missingBytes: number): void {
    this.#detoursInRow += 1
    if (this.#detoursInRow > DETOURS_MAX || this.socket.readableEnded || this.#detour?.destroyed === true)
      return this.#handOver(packet)
    this.#isBusy = true
    if (this.#detour === undefined) {
      this.#detour = new Detour(this.socket, this.#onGivenBack)
      this.#successor.serve(this.#detour)
    }
    this.#detour.begin(packet, missingBytes)
  }

  readonly #onGivenBack = (): void => {
    this.#isBusy = false
    this.#onDrain()
  }

  #write(answer: Answer | Rest, isLast: boolean): void {
    writeAnswer(this.socket, answer, isLast, this.#owner.parts.limits.stallMsMax)
  }

  #handOver(packet: Buffer): void {
    this.#release()
    this.#successor.takeOver(this.socket, packet)
  }

  #release(): void {
    const { socket } = this
    this.#owner.leave(this)
    this.#detour?.release()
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
