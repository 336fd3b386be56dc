/**
 * One request on its way through the proxy: to a member, perhaps to another one, and the answer back.
 *
 * Owns: when another member is tried, passing bytes on as they come, and what the client hears when no member answers.
 *
 * A write is never sent twice: another member is tried only when nothing of the request reached the first (no connection), when the
 * first could not check the login, or when asking twice changes nothing (GET, HEAD, OPTIONS).
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable } from 'node:stream'
import type { Dispatcher } from 'undici'
import type { OwnCluster } from '../../client/failover/own-cluster.ts'
import { OtherClusterError } from '../../client/transport/failures.ts'
import { isFromBrowser } from '../../http/access/browsers.ts'
import { send, sendMessage } from '../../http/response/send.ts'
import { type ClusterIdentity, parseIdentityHeaders } from '../../platform/cluster-identity.ts'
import { requestHeaders, responseHeaders, withHostForwarded } from './headers.ts'

/** A request body goes out in pieces of so many bytes, so that a member that takes none is noticed. */
const PIECE_BYTES = 64 * 1024
/** The target of a watch: none but its client ends it, or we. Bound to the beginning, or each question mark would be tried. */
const WATCH = /^[^?]*\?(?:.*&)?wait=(?:1|t|true)(?:&|$)|^\/muster\/v1\/events(?:\?|$)|^\/v1\/[^?]*\?(?:.*&)?index=/i

export function isWatchRequest({ method, url = '' }: IncomingMessage): boolean {
  return method === 'GET' && WATCH.test(url)
}

/** The member has done nothing, since it is cut off and does not know the login. It still serves the logins that it knows. */
class LoginUnconfirmed extends Error {}

/** What an exchange needs of the proxy. */
export interface ExchangePort {
  /** Of this proxy, unlike any other's. */
  readonly proxyId: string
  /** How long a member may take to begin its answer to anything but a watch. Milliseconds. */
  readonly answerMsMax: number
  /** `Authorization` for requests that have none. */
  readonly login?: (() => string | undefined) | undefined
  /** Where to send a request for `url`. */
  to(url: string): Dispatcher
  worked(url: string): void
  /** It could not be reached, or broke off. */
  failed(url: string, error: Error): void
  /** Flat pairs of CORS for an answer that has none of its own; empty: none. */
  cors(request: IncomingMessage): readonly string[]
  /** Called once, at the end. `fate` says why no answer was passed on; undefined: one was. */
  ended(method: string, fate: 'no_endpoint' | 'unreachable' | 'broken_off' | 'client_left' | undefined): void
}

export class Exchange implements Dispatcher.DispatchHandler {
  readonly #port: ExchangePort
  readonly #request: IncomingMessage
  readonly #response: ServerResponse
  readonly #body: Buffer | undefined
  #urls: readonly string[]
  readonly #headers: string[]
  readonly #isSafe: boolean
  readonly #isWatch: boolean
  #at = -1
  #controller: Dispatcher.DispatchController | undefined
  /** Whether bytes of the request may have reached the member that is being asked. */
  #isSent = false
  #isAnswering = false
  #isOver = false
  #cluster: OwnCluster | undefined
  /** What undici tells while an answer with another cluster's id is judged. The answer is paused, so this is one chunk and its end at most. */
  #held: (() => void)[] | undefined

  /** @param urls members worth asking, the best first. @param isWatch it is answered when something happens. */
  constructor(
    port: ExchangePort,
    request: IncomingMessage,
    response: ServerResponse,
    body: Buffer | undefined,
    urls: readonly string[],
    isWatch: boolean,
  ) {
    this.#port = port
    this.#request = request
    this.#response = response
    this.#body = body
    this.#urls = urls
    this.#isWatch = isWatch
    const raw = isFromBrowser(request.headers) ? withHostForwarded(request.rawHeaders) : request.rawHeaders
    this.#headers = requestHeaders(raw, request.socket.remoteAddress, body?.length ?? 0, port.proxyId)
    const login = request.headers.authorization === undefined ? port.login?.() : undefined
    if (login !== undefined) this.#headers.push('Authorization', login)
    this.#isSafe = request.method === 'GET' || request.method === 'HEAD' || request.method === 'OPTIONS'
  }

  start(cluster: OwnCluster): void {
    this.#cluster = cluster
    this.#response.on('close', () => {
      if (this.#isOver) return
      this.#end('client_left')
      this.#controller?.abort(new Error('the client left'))
    })
    if (this.#urls.length > 0) {
      this.#next()
      return
    }
    this.#end('no_endpoint')
    sendMessage(this.#response, 503, [], 'httpproxy: zero endpoints currently available')
  }

  /** The member on which `leave` would end its wait; undefined: none. */
  get waitsAt(): string | undefined {
    // A write may still succeed, and cannot be sent again. Any other answer that has begun may still end.
    const canLeave = this.#isWatch || (this.#isSafe && !this.#isAnswering)
    return canLeave && !this.#isOver ? this.#urls[this.#at] : undefined
  }

  /** Its member hangs. A read goes on to `healthyUrl`; a watch that has begun is cut, which its client takes for "ask again". */
  leave(healthyUrl: string): void {
    // Without a connection it is up to the dial timeout.
    if (this.#controller === undefined) return
    this.#urls = this.#urls.toSpliced(this.#at + 1, 0, healthyUrl)
    this.#controller.abort(new Error('the member hangs'))
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.#controller = controller
    this.#isSent = true
    if (this.#isOver) controller.abort(new Error('the client left'))
  }

  onResponseStart(
    controller: Dispatcher.DispatchController,
    status: number,
    headers: Record<string, unknown>,
    statusText?: string,
  ): void {
    if (status < 200) return
    if (headers['x-muster-login'] === 'unconfirmed' && this.#at + 1 < this.#urls.length)
      return controller.abort(new LoginUnconfirmed())
    const raw = controller.rawHeaders
    const pairs = Array.isArray(raw) ? responseHeaders(raw) : []
    const begin = (): void => this.#begin(status, statusText, pairs)
    const seen = parseIdentityHeaders(headers)
    if (this.#cluster?.matches(this.#urls[this.#at] as string, seen) === false)
      void this.#judge(controller, seen, begin)
    else begin()
  }

  async #judge(controller: Dispatcher.DispatchController, seen: ClusterIdentity, begin: () => void): Promise<void> {
    const held = [begin]
    this.#held = held
    controller.pause()
    const isOurs = await this.#cluster?.accepts(this.#urls[this.#at] as string, seen)
    if (!isOurs) controller.abort(new OtherClusterError())
    this.#held = undefined
    if (this.#isOver) return
    if (!isOurs) return this.onResponseError(controller, new OtherClusterError())
    for (const tell of held) tell()
    controller.resume()
  }

  #begin(status: number, statusText: string | undefined, pairs: string[]): void {
    this.#isAnswering = true
    this.#port.worked(this.#urls[this.#at] as string)
    if (!pairs.some((text) => text.toLowerCase() === 'access-control-allow-origin')) {
      pairs.unshift(...this.#port.cors(this.#request))
    }
    const response = this.#response
    response.sendDate = false
    if (response.shouldKeepAlive && this.#request.httpVersionMinor === 1) response.removeHeader('Connection')
    if (statusText === undefined) response.writeHead(status, pairs)
    else response.writeHead(status, statusText, pairs)
    // Whoever watches waits for nothing but these for a while.
    response.flushHeaders()
  }

  onResponseData(controller: Dispatcher.DispatchController, chunk: Buffer): void {
    if (this.#held?.push(() => this.onResponseData(controller, chunk))) return
    if (this.#response.write(chunk)) return
    controller.pause()
    this.#response.once('drain', () => controller.resume())
  }

  onResponseEnd(): void {
    if (this.#isOver || this.#held?.push(() => this.onResponseEnd())) return
    this.#end(undefined)
    this.#response.end()
  }

  onResponseError(controller: Dispatcher.DispatchController, error: Error): void {
    if (this.#isOver || this.#held?.push(() => this.onResponseError(controller, error))) return
    if (error instanceof LoginUnconfirmed) return this.#next()
    if ((error as NodeJS.ErrnoException).code === 'UND_ERR_INVALID_ARG') {
      this.#end('broken_off')
      send(this.#response, 400, ['Content-Type', 'text/plain; charset=utf-8', 'Connection', 'close'], '400 Bad Request')
      return
    }
    this.#port.failed(this.#urls[this.#at] as string, error)
    if (this.#isAnswering) {
      this.#end('broken_off')
      this.#response.destroy()
    } else if (this.#at + 1 < this.#urls.length && (this.#isSafe || !this.#isSent)) {
      this.#next()
    } else {
      this.#end('unreachable')
      const message = `httpproxy: unable to get response from ${this.#at + 1} endpoint(s)`
      sendMessage(this.#response, 502, [], message)
    }
  }

  #next(): void {
    this.#at += 1
    this.#isSent = false
    this.#controller = undefined
    this.#port.to(this.#urls[this.#at] as string).dispatch(
      {
        path: this.#request.url ?? '/',
        method: (this.#request.method ?? 'GET') as Dispatcher.HttpMethod,
        headers: this.#headers,
        body: this.#pieces(),
        // A member that hangs keeps its connections.
        ...(this.#isWatch ? {} : { headersTimeout: this.#port.answerMsMax }),
      },
      this,
    )
  }

  #pieces(): Buffer | Readable | null {
    const body = this.#body
    if (body === undefined || body.length <= PIECE_BYTES) return body ?? null
    return Readable.from(piecesOf(body), { objectMode: false })
  }

  #end(fate: Parameters<ExchangePort['ended']>[1]): void {
    this.#isOver = true
    this.#port.ended(this.#request.method ?? 'GET', fate)
  }
}

function* piecesOf(body: Buffer): Generator<Buffer, void, void> {
  for (let at = 0; at < body.length; at += PIECE_BYTES) yield body.subarray(at, at + PIECE_BYTES)
}
