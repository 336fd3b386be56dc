/**
 * One connection on the fast path, which bypasses `node:http` and fastify. It handles one request at a time.
 *
 * A request that `request.ts` recognizes is served directly by `handler.ts`. Any other request takes the slow path through `node:http`,
 * after which the connection returns here. If it is unclear where a request ends, the connection is handed to `node:http` permanently.
 */

import { AssertionError } from 'node:assert'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import type { Log } from '../../platform/logger.ts'
import type { Link } from '../connections/connection-list.ts'
import type { FastPathClient } from '../keys/client.ts'
import type { BufferedResponse, LongLivedResponse } from '../keys/responses.ts'
import type { HttpLimits } from '../limits.ts'
import { OpenResponse } from './open-response.ts'
import type { PacedResponse, Pacer } from './pacer.ts'
import { FastPathParser, type FastPathRequest } from './request.ts'
import { SlowPathConnection } from './slow-path.ts'
import { formatHead, type ResponseRemainder, writeResponse } from './write-response.ts'

export type FastPathHandler = (request: FastPathRequest, client: FastPathClient) => void

export interface FastPathOptions {
  readonly serve: FastPathHandler
  readonly limits: Pick<
    HttpLimits,
    'bodyBytesMax' | 'headerBytesMax' | 'headersMsMax' | 'timeoutCheckIntervalMs' | 'stallMsMax'
  >
  readonly log: Log
}

export interface ConnectionOwner {
  readonly options: FastPathOptions
  /** Limits how many responses are sent in one event loop iteration. */
  readonly pacer: Pacer
  readonly isClosing: boolean
  remove(connection: FastPathConnection): void
}

/** The `node:http` server, which handles everything that the fast path does not. */
export interface FallbackServer {
  /** Serves the requests on `connection` as if it had just been accepted. */
  serve(connection: Duplex): void
  /** Takes over the socket permanently, starting with `packet`, which has been read but not served. */
  takeOver(socket: Socket, packet: Buffer): void
  /** Ends a connection that has sent nothing since it was opened. */
  timeOut(socket: Socket): void
}

/**
 * After this many consecutive requests on the slow path, the connection stays with `node:http`. For such a client, for example one of
 * Consul's API, the fast path is only overhead.
 */
const SLOW_REQUESTS_MAX = 256

const INTERNAL_ERROR: BufferedResponse = {
  status: 500,
  headers: ['Content-Type', 'application/json'],
  body: '{"message":"Internal Server Error"}',
}

export class FastPathConnection implements FastPathClient, PacedResponse {
  readonly socket: Socket
  /** Its place in its owner's list. */
  link: Link<FastPathConnection> | undefined
  readonly #owner: ConnectionOwner
  readonly #fallback: FallbackServer
  readonly #parser = new FastPathParser()
  readonly #openedMs = performance.now()
  #hasSentNothing = true
  /** Whether a request is in progress. */
  #isBusy = false
  /** Whether the current request has `Connection: close`. */
  #closesConnection = false
  /** The raw bytes of the current request, kept while it can still be declined. */
  #packet: Buffer | undefined
  /** The response to the current request, while it is queued in the pacer. */
  #pendingResponse: BufferedResponse | undefined
  #openResponse: OpenResponse | undefined
  /** A request whose body has not fully arrived. */
  #partialRequest: Buffer | undefined
  /** Reused for further slow-path requests until the next `checkTimeouts`. */
  #slowPath: SlowPathConnection | undefined
  #consecutiveSlowRequests = 0

  constructor(owner: ConnectionOwner, socket: Socket, fallback: FallbackServer) {
    this.#owner = owner
    this.socket = socket
    this.#fallback = fallback
    socket.on('data', this.#onData)
    socket.on('end', this.#onEnd)
    socket.on('drain', this.#onDrain)
    socket.on('close', this.#onClose)
    socket.on('error', destroy)
  }

  closeIfIdle(): void {
    if (this.#partialRequest !== undefined) this.#handOver(this.#partialRequest)
    else if (!this.#isBusy && !this.#hasSentNothing) this.socket.destroy()
  }

  /**
   * Called every few seconds. Releases an idle slow-path connection, and times out a connection that was opened by `openedMsMin` and has
   * sent nothing.
   */
  checkTimeouts(openedMsMin: number): void {
    if (this.#slowPath?.isInUse === false) {
      this.#slowPath.release()
      this.#slowPath = undefined
    }
    // Pass a stalled request to `node:http`, which enforces the timeout for bodies.
    if (this.#partialRequest !== undefined) this.#dispatch(this.#partialRequest)
    if (!this.#hasSentNothing || this.#openedMs > openedMsMin) return
    this.#release()
    this.#fallback.timeOut(this.socket)
  }

  reply(reply: BufferedResponse): void {
    this.#packet = undefined
    this.#pendingResponse = reply
    this.#owner.pacer.add(this)
  }

  flush(): void {
    const response = this.#pendingResponse as BufferedResponse
    this.#pendingResponse = undefined
    try {
      this.#send(response)
    } catch (error) {
      this.fail(error)
    }
  }

  open(headers: BufferedResponse['headers']): LongLivedResponse {
    this.#packet = undefined
    this.#openResponse = new OpenResponse(this.socket, formatHead(200, headers, this.#closesConnection), (rest) =>
      this.#send(rest),
    )
    this.#owner.pacer.add(this.#openResponse)
    if (this.socket.readableEnded) this.#close()
    else this.socket.resume()
    return this.#openResponse
  }

  #send(response: BufferedResponse | ResponseRemainder): void {
    this.#openResponse = undefined
    this.#consecutiveSlowRequests = 0
    this.#isBusy = false
    const { socket } = this
    if (socket.destroyed) return
    this.#write(response, this.#closesConnection || this.#owner.isClosing)
    if (this.#closesConnection || socket.readableEnded) this.#close()
    else if (this.#owner.isClosing) socket.end()
    else if (socket.isPaused()) this.#onDrain()
  }

  decline(isPermanent = false): void {
    const packet = this.#packet as Buffer
    this.#packet = undefined
    if (this.socket.destroyed) return
    if (isPermanent || this.#closesConnection) this.#handOver(packet)
    else this.#takeSlowPath(packet, 0)
  }

  fail(error: unknown): void {
    if (error instanceof AssertionError) throw error
    this.#owner.options.log.error({ err: error }, 'a request failed')
    if (this.#isBusy && this.#openResponse === undefined && !this.socket.destroyed) this.#write(INTERNAL_ERROR, true)
    this.socket.destroySoon()
  }

  readonly #onData = (packet: Buffer): void => {
    this.#hasSentNothing = false
    if (this.#closesConnection) return
    if (!this.#isBusy)
      this.#dispatch(this.#partialRequest === undefined ? packet : Buffer.concat([this.#partialRequest, packet]))
    else if (this.#slowPath?.isInUse === true) this.#slowPath.receive(packet)
    else if (this.#openResponse !== undefined) this.#openResponse.bufferPipelined(packet)
    // Put the packet back into the socket, which then does not emit 'end' until the packet has been read.
    else this.socket.pause().unshift(packet)
  }

  readonly #onEnd = (): void => {
    if (this.#slowPath?.isInUse === true) this.#slowPath.receive(null)
    else if (this.#partialRequest !== undefined) this.#handOver(this.#partialRequest)
    // A watch could wait forever, and TCP does not reveal whether its client is still there.
    else if (!this.#isBusy || this.#openResponse !== undefined) this.#close()
  }

  /**
   * Closes the connection after the client's last request. Once the kernel has the whole response, a plain close is as good as a shutdown.
   * TLS must still send its closing alert.
   */
  #close(): void {
    const { socket } = this
    this.#openResponse?.flush()
    if (socket.writableLength === 0 && !(socket instanceof TLSSocket)) socket.destroy()
    else socket.destroySoon()
  }

  /** Resumes reading, unless the write buffer is still full. */
  readonly #onDrain = (): void => {
    this.#openResponse?.emit('drain')
    if (!this.#isBusy && !this.socket.writableNeedDrain) this.socket.resume()
  }

  readonly #onClose = (): void => {
    this.#owner.remove(this)
    this.#slowPath?.destroy()
    this.#openResponse?.emit('close')
  }

  #dispatch(packet: Buffer): void {
    // Wait for the rest of a body only once, or a body that arrives byte by byte would be parsed again for each byte.
    const mayWait = this.#partialRequest === undefined
    this.#partialRequest = undefined
    const { headerBytesMax, bodyBytesMax } = this.#owner.options.limits
    const request = this.#owner.isClosing ? undefined : this.#parser.read(packet, headerBytesMax)
    if (request === undefined) return this.#handOver(packet)
    if ('body' in request) return this.#serve(request, packet)
    const { kind, missingBytes, closesConnection } = request
    const fits = packet.length + missingBytes <= bodyBytesMax
    if (kind === 'partial' && mayWait && fits) this.#partialRequest = packet
    else if (closesConnection) this.#handOver(packet)
    else this.#takeSlowPath(packet, missingBytes)
  }

  #serve(request: FastPathRequest, packet: Buffer): void {
    this.#isBusy = true
    this.#closesConnection = request.closesConnection
    this.#packet = packet
    try {
      this.#owner.options.serve(request, this)
    } catch (error) {
      this.fail(error)
    }
  }

  #takeSlowPath(packet: Buffer, missingBytes: number): void {
    this.#consecutiveSlowRequests += 1
    if (
      this.#consecutiveSlowRequests > SLOW_REQUESTS_MAX ||
      this.socket.readableEnded ||
      this.#slowPath?.destroyed === true
    )
      return this.#handOver(packet)
    this.#isBusy = true
    if (this.#slowPath === undefined) {
      this.#slowPath = new SlowPathConnection(this.socket, this.#onSlowPathDone)
      this.#fallback.serve(this.#slowPath)
    }
    this.#slowPath.begin(packet, missingBytes)
  }

  readonly #onSlowPathDone = (): void => {
    this.#isBusy = false
    this.#onDrain()
  }

  #write(response: BufferedResponse | ResponseRemainder, closesConnection: boolean): void {
    writeResponse(this.socket, response, closesConnection, this.#owner.options.limits.stallMsMax)
  }

  #handOver(packet: Buffer): void {
    this.#release()
    this.#fallback.takeOver(this.socket, packet)
  }

  #release(): void {
    const { socket } = this
    this.#owner.remove(this)
    this.#slowPath?.release()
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
