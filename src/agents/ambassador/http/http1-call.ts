/** Forwards one HTTP/1 request, and streams the response back. After status 101, as for a WebSocket, it relays the connection. */

import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import process from 'node:process'
import { type Duplex, PassThrough } from 'node:stream'
import { type Dispatcher, errors } from 'undici'
import { hasBody } from '../../../platform/has-body.ts'
import { endToEndHeaders } from '../../../platform/hop-by-hop.ts'
import type { AttemptFailure } from '../balancer.ts'
import type { Backend } from '../pool.ts'
import { Relay, resetSocket } from '../relay.ts'
import type { InstanceConnections } from './connections.ts'
import { canRetry } from './retries.ts'
import type { HttpCall, Refusal } from './router.ts'

/** `Host` is set from the target. `node:http` has already answered `Expect`. */
const DROPPED_REQUEST_HEADERS = ['host', 'expect']

export interface RequestTarget {
  readonly host: string
  /** With the query. */
  readonly path: string
  /** The protocol to which the consumer wants to switch. */
  readonly upgrade: string | undefined
}

export class Http1Call implements HttpCall, Dispatcher.DispatchHandler {
  readonly consumer: ServerResponse
  readonly #connections: InstanceConnections
  readonly #socket: Socket
  /** undici destroys the body of a failed request, which must not take the consumer's connection with it. */
  readonly #body: PassThrough | null
  readonly #options: Dispatcher.DispatchOptions
  #arrivals = 0
  #hasResponseBody = false
  #controller: Dispatcher.DispatchController | undefined
  #relay: Relay | undefined
  #onAccepted!: () => void
  #endAttempt!: (failure?: AttemptFailure) => void

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    { host, path, upgrade }: RequestTarget,
    connections: InstanceConnections,
  ) {
    this.consumer = response
    this.#connections = connections
    this.#socket = request.socket
    this.#body = hasBody(request) ? request.pipe(new PassThrough()).on('error', () => {}) : null
    const headers = endToEndHeaders(request.rawHeaders, DROPPED_REQUEST_HEADERS)
    headers.push('Host', host, 'Via', `${request.httpVersion} muster`)
    this.#options = { method: request.method as string, path, headers, body: this.#body, upgrade: upgrade ?? null }
    response.on('close', () => {
      if (!response.writableEnded) this.#controller?.abort(new Error('the consumer is gone'))
      // The response may come before the end of the body. The rest has to be read, or the connection would be stuck.
      if (this.#body !== null) request.unpipe().resume()
    })
  }

  get mayHaveArrived(): boolean {
    return this.#arrivals > 0
  }

  attempt(backend: Backend, onAccepted: () => void): Promise<AttemptFailure | undefined> {
    this.#onAccepted = onAccepted
    return new Promise((done) => {
      this.#endAttempt = done
      this.#connections.poolOf(backend).dispatch(this.#options, this)
    })
  }

  cut(): void {
    if (this.#relay !== undefined) this.#relay.reset()
    else this.#controller?.abort(new Error('the instance has left the list, and its drain time is over'))
  }

  refuse(refusal: Refusal): void {
    sendRefusal(this.consumer, refusal)
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.#controller = controller
    this.#arrivals += 1
    this.#onAccepted()
    if (this.consumer.destroyed) controller.abort(new Error('the consumer is gone'))
  }

  onResponseStart(controller: Dispatcher.DispatchController, status: number, headers: IncomingHttpHeaders): void {
    if (status < 200) return
    this.consumer.writeHead(status, responseHeadersOf(controller, headers))
    // Headers usually leave with the first piece of the body. An event stream may have none for a long time.
    process.nextTick(() => {
      if (!this.#hasResponseBody && !this.consumer.writableEnded) this.consumer.flushHeaders()
    })
  }

  onResponseData(controller: Dispatcher.DispatchController, chunk: Buffer): void {
    this.#hasResponseBody = true
    if (this.consumer.write(chunk)) return
    controller.pause()
    this.consumer.once('drain', () => controller.resume())
  }

  onResponseEnd(_controller: Dispatcher.DispatchController, trailers: IncomingHttpHeaders): void {
    this.consumer.addTrailers(trailers)
    this.consumer.end()
    this.#endAttempt()
  }

  onResponseError(_controller: Dispatcher.DispatchController, error: Error): void {
    this.#controller = undefined
    if (error instanceof errors.InvalidArgumentError) {
      this.refuse({ status: 400, message: `cannot forward this request: ${error.message}` })
      this.#endAttempt()
    } else if (this.consumer.headersSent) {
      // With a normal close, a truncated response could look complete.
      resetSocket(this.#socket)
      this.#endAttempt()
    } else this.#endAttempt({ error, canRetry: canRetry(this.#options.method, this.#body !== null, this.#arrivals) })
  }

  onRequestUpgrade(
    controller: Dispatcher.DispatchController,
    status: number,
    headers: IncomingHttpHeaders,
    instance: Duplex,
  ): void {
    const switching = ['Connection', 'Upgrade', 'Upgrade', `${headers.upgrade}`]
    this.consumer.writeHead(status, [...responseHeadersOf(controller, headers), ...switching]).flushHeaders()
    this.#controller = undefined
    this.#relay = new Relay(this.#socket, instance as Socket)
    void this.#relay.ended.then(() => this.#endAttempt())
  }
}

export function sendRefusal(response: ServerResponse, { status, message }: Refusal): void {
  response.writeHead(status, { 'Content-Type': 'text/plain; charset=utf-8' }).end(`muster ambassador: ${message}\n`)
}

function responseHeadersOf({ rawHeaders }: Dispatcher.DispatchController, parsed: IncomingHttpHeaders): string[] {
  const headers = endToEndHeaders(rawHeaders as readonly Buffer[], ['content-length'])
  // The length goes last, because `node:http` garbles a file name in a `Content-Disposition` that follows it.
  const length = parsed['content-length']
  if (length !== undefined) headers.push('Content-Length', length)
  return headers
}
