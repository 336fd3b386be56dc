/** Forwards one HTTP/2 stream, such as a gRPC call, with its trailers and in both directions at once. */

import {
  type ClientHttp2Stream,
  constants,
  type Http2Stream,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2'
import { addAbortSignal } from 'node:stream'
import { endToEndHeaders } from '../../../platform/hop-by-hop.ts'
import type { AttemptFailure } from '../balancer.ts'
import type { Backend } from '../pool.ts'
import type { InstanceConnections } from './connections.ts'
import { canRetry } from './retries.ts'
import type { HttpCall, Refusal } from './router.ts'

const { NGHTTP2_CANCEL, NGHTTP2_FLAG_END_STREAM, NGHTTP2_NO_ERROR, NGHTTP2_REFUSED_STREAM } = constants
/** A session is replaced well before it runs out of stream ids, at 2 ** 31. */
const STREAM_ID_MAX = 2 ** 30
const GRPC_UNAVAILABLE = '14'

type Headers = Record<string, string | string[]>

export class Http2Call implements HttpCall {
  readonly consumer: ServerHttp2Stream
  readonly #connections: InstanceConnections
  readonly #method: string
  readonly #headers: Headers
  readonly #isGrpc: boolean
  #arrivals = 0
  #instance: ClientHttp2Stream | undefined
  #trailers: Headers = {}

  constructor(
    stream: ServerHttp2Stream,
    { ':method': method = '', 'content-type': type, te }: IncomingHttpHeaders,
    rawHeaders: readonly string[],
    connections: InstanceConnections,
  ) {
    this.consumer = stream
    this.#connections = connections
    this.#method = method
    // gRPC servers require `TE: trailers`, and trailers do pass.
    this.#headers = byName([...endToEndHeaders(rawHeaders), 'via', '2 muster', ...(te ? ['te', 'trailers'] : [])])
    this.#isGrpc = type?.startsWith('application/grpc') === true
    stream.on('close', () => this.cut())
    stream.on('wantTrailers', () => {
      try {
        stream.sendTrailers(this.#trailers)
      } catch (error) {
        stream.destroy(error as Error)
      }
    })
  }

  get mayHaveArrived(): boolean {
    return this.#arrivals > 0
  }

  async attempt(backend: Backend, onAccepted: () => void): Promise<AttemptFailure | undefined> {
    const hasBody = !this.consumer.endAfterHeaders
    let error: Error | undefined
    try {
      const session = await this.#connections.sessionOf(backend)
      if (this.consumer.destroyed) return undefined
      this.#instance = session.request(this.#headers, { endStream: !hasBody })
      if ((this.#instance.id ?? 0) > STREAM_ID_MAX) session.close()
      onAccepted()
      error = await this.#exchange(this.#instance, hasBody)
    } catch (failure) {
      error = failure as Error
    }
    return error && { error, canRetry: canRetry(this.#method, hasBody, this.#arrivals) }
  }

  cut(): void {
    if (this.#instance !== undefined) cancel(this.#instance)
  }

  refuse({ status, message }: Refusal): void {
    const { consumer } = this
    if (consumer.destroyed || consumer.closed) return
    const text = `muster ambassador: ${message}`
    if (this.#isGrpc)
      consumer.respond({ 'content-type': 'application/grpc', ...grpcUnavailable(text) }, { endStream: true })
    else {
      consumer.respond({ ':status': status, 'content-type': 'text/plain; charset=utf-8' })
      if (!consumer.writableEnded) consumer.end(`${text}\n`)
    }
    consumer.resume()
  }

  /** Resolves when the stream to the instance has closed. @returns The error, if the consumer has no response yet. */
  async #exchange(instance: ClientHttp2Stream, hasBody: boolean): Promise<Error | undefined> {
    const { consumer } = this
    const { session } = instance
    let error: Error | undefined
    if (hasBody) pipeBody(consumer, instance)
    instance.on('response', (_headers, flags, rawHeaders) => this.#respond(instance, flags, rawHeaders))
    instance.on('trailers', (_trailers, _flags, rawTrailers?: string[]) => {
      this.#trailers = byName(rawTrailers ?? [])
    })
    instance.on('error', (failure: Error) => {
      error = failure
    })
    await new Promise((done) => instance.once('close', done))
    consumer.unpipe()
    // A gRPC server cancels a call at its deadline. That is its answer, and no failure of the instance.
    if (instance.rstCode === NGHTTP2_CANCEL && error === undefined && !session?.destroyed) cancel(consumer)
    else if (consumer.headersSent) this.#finishResponse(instance)
    else if (instance.rstCode !== NGHTTP2_REFUSED_STREAM) this.#arrivals += 1
    // The instance did nothing, but the body is gone. The consumer still has it, and repeats a refused stream by itself.
    else if (hasBody) consumer.close(NGHTTP2_REFUSED_STREAM)
    if (consumer.headersSent || consumer.closed) return undefined
    return error ?? new Error('the stream was closed before a response')
  }

  #respond(instance: ClientHttp2Stream, flags: number, rawHeaders: readonly string[]): void {
    // A gRPC error comes as headers alone, and has to stay so.
    const endStream = (flags & NGHTTP2_FLAG_END_STREAM) !== 0
    try {
      this.consumer.respond(byName(endToEndHeaders(rawHeaders)), { endStream, waitForTrailers: !endStream })
    } catch (error) {
      instance.destroy(error as Error)
      return
    }
    if (this.consumer.writableEnded) instance.resume()
    else pipeBody(instance, this.consumer)
  }

  /** Ends the response if the stream from the instance has closed before its end was read. */
  #finishResponse(instance: ClientHttp2Stream): void {
    const { consumer } = this
    consumer.resume()
    if (consumer.writableEnded || consumer.destroyed) return
    const message = 'muster ambassador: the instance broke off its response'
    if (instance.rstCode === NGHTTP2_NO_ERROR) {
      // The response is complete. The instance closed its connection while the rest waited for a slow consumer.
      instance.unpipe()
      for (let rest = instance.read(); rest !== null; rest = instance.read()) consumer.write(rest)
      consumer.end()
    } else if (this.#isGrpc) {
      this.#trailers = grpcUnavailable(message)
      consumer.end()
    } else consumer.destroy(new Error(message))
  }
}

/** Unlike `close`, this does not first end the stream's body, which would then look complete. */
function cancel(stream: Http2Stream): void {
  addAbortSignal(AbortSignal.abort(), stream)
}

/** A stream also emits `end` after a reset, which is not the end of its body. */
function pipeBody(from: Http2Stream, to: Http2Stream): void {
  const end = (): void => {
    if (!from.rstCode) to.end()
  }
  if (from.readableEnded) end()
  else from.once('end', end).pipe(to, { end: false })
}

/** Repeated headers stay apart, because each is one value of gRPC's metadata. */
function byName(raw: readonly string[]): Headers {
  const headers: Headers = Object.create(null)
  for (let at = 0; at < raw.length; at += 2) {
    const name = raw[at] as string
    const value = raw[at + 1] as string
    const known = headers[name]
    if (Array.isArray(known)) known.push(value)
    else headers[name] = known === undefined ? value : [known, value]
  }
  return headers
}

function grpcUnavailable(message: string): Headers {
  return { 'grpc-status': GRPC_UNAVAILABLE, 'grpc-message': encodeURIComponent(message) }
}
