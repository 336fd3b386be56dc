/**
 * Forwards one request to a member, fails over to another if necessary, and streams the response back.
 *
 * A write is never applied twice. Another member is tried only if no part of the request reached the first (no connection), if the first
 * could not confirm the login, or if the method is safe (GET, HEAD, OPTIONS).
 */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import { Socket } from 'node:net'
import { Readable } from 'node:stream'
import type { Dispatcher } from 'undici'
import type { ClusterGuard } from '../../client/failover/cluster-guard.ts'
import { OtherClusterError } from '../../client/transport/failures.ts'
import { isFromBrowser } from '../../http/access/browsers.ts'
import { send, sendMessage } from '../../http/response/send.ts'
import { type ClusterIdentity, parseIdentityHeaders } from '../../platform/cluster-identity.ts'
import { endToEndHeaders } from '../../platform/hop-by-hop.ts'
import { requestHeaders, withHostForwarded } from './headers.ts'

/** A request body is sent in chunks of this size, so that a member that stops reading is detected. */
const CHUNK_BYTES = 64 * 1024
/**
 * Matches the URL of a watch, which lasts until the client or the proxy ends it. The pattern is anchored, or it would be tried at every
 * question mark.
 */
const WATCH_URL = /^[^?]*\?(?:.*&)?wait=(?:1|t|true)(?:&|$)|^\/muster\/v1\/events(?:\?|$)|^\/v1\/[^?]*\?(?:.*&)?index=/i

export function isWatchRequest({ method, url = '' }: IncomingMessage): boolean {
  return method === 'GET' && WATCH_URL.test(url)
}

/** Whether the proxy sent the request to itself, to write a registration. Its `Host` is a placeholder. */
export function isOwnRequest({ socket }: IncomingMessage): boolean {
  return !(socket instanceof Socket)
}

/** The member changed nothing. It is cut off from the cluster, so it cannot tell whether this login or its permission is just too new. */
export function isUnconfirmed(headers: IncomingHttpHeaders): boolean {
  return headers['x-muster-login'] === 'unconfirmed'
}

/** Receives a copy of a response's body. */
export interface BodyRecorder {
  write(chunk: Buffer): void
  /** Called once, also if the body is incomplete. */
  close(): void
}

/** Takes over the decisions about a read that must outlast an outage. */
export interface ReadPolicy {
  /** Returns the path and query to send to the next member. */
  nextTarget(): string
  /** Whether a response goes to the client. Otherwise the next member is asked. */
  accepts(status: number, headers: IncomingHttpHeaders): boolean
  /** Called when a response begins to go to the client. */
  onResponse(status: number, headers: IncomingHttpHeaders): BodyRecorder | undefined
  /** No member is left to ask, and the client has received nothing. The policy calls `retry` or `giveUp`, now or later. */
  onUnanswered(): void
}

/** The parts of the proxy that a request uses. */
export interface ProxyContext {
  /** The unique id of this proxy. */
  readonly proxyId: string
  /** The timeout for a member's response headers, except for watches. */
  readonly responseTimeoutMs: number
  /** `Authorization` for requests that have none. */
  readonly login?: (() => string | undefined) | undefined
  /** Returns the connection pool for a member's URL. */
  dispatcherFor(url: string): Dispatcher
  onMemberSuccess(url: string): void
  /** The member could not be reached, or the connection broke. */
  onMemberFailure(url: string, error: Error): void
  /** CORS headers as a flat list of names and values, for a response that has none. May be empty. */
  corsHeaders(request: IncomingMessage): readonly string[]
  /** Called once, when the request ends. `dropReason` is undefined if a complete response was forwarded. */
  onFinished(method: string, dropReason: 'no_endpoint' | 'unreachable' | 'broken_off' | 'client_left' | undefined): void
}

export class ProxiedRequest implements Dispatcher.DispatchHandler {
  /** The `Authorization` header that the members get. */
  readonly authorization: string | undefined
  readonly #context: ProxyContext
  readonly #request: IncomingMessage
  readonly #response: ServerResponse
  readonly #body: Buffer | undefined
  #urls: readonly string[]
  readonly #headers: string[]
  readonly #isSafe: boolean
  readonly #isWatch: boolean
  #urlIndex = -1
  #controller: Dispatcher.DispatchController | undefined
  /** Whether any bytes of the request may have reached the current member. */
  #isSent = false
  /** Whether the current member's response is dropped. It is read to its end, which keeps the connection usable. */
  #isDiscarding = false
  #isResponding = false
  #isDone = false
  #cluster: ClusterGuard | undefined
  #policy: ReadPolicy | undefined
  #recorder: BodyRecorder | undefined
  /**
   * undici's callbacks, deferred while a response with an unexpected cluster id is verified. The response is paused, so these are at most
   * one chunk and the end.
   */
  #deferred: (() => void)[] | undefined

  /** @param urls the members to try, in order of preference. @param isWatch the response waits for an event. */
  constructor(
    context: ProxyContext,
    request: IncomingMessage,
    response: ServerResponse,
    body: Buffer | undefined,
    urls: readonly string[],
    isWatch: boolean,
  ) {
    this.#context = context
    this.#request = request
    this.#response = response
    this.#body = body
    this.#urls = urls
    this.#isWatch = isWatch
    const raw =
      isFromBrowser(request.headers) || isOwnRequest(request)
        ? withHostForwarded(request.rawHeaders)
        : request.rawHeaders
    this.#headers = requestHeaders(raw, request.socket.remoteAddress, body?.length ?? 0, context.proxyId)
    const defaultAuthorization = request.headers.authorization === undefined ? context.login?.() : undefined
    if (defaultAuthorization !== undefined) this.#headers.push('Authorization', defaultAuthorization)
    this.authorization = request.headers.authorization ?? defaultAuthorization
    this.#isSafe = request.method === 'GET' || request.method === 'HEAD' || request.method === 'OPTIONS'
  }

  start(cluster: ClusterGuard, policy?: ReadPolicy): void {
    this.#cluster = cluster
    this.#policy = policy
    this.#response.on('close', () => {
      if (this.#isDone) return
      this.#finish('client_left')
      this.#controller?.abort(new Error('the client left'))
    })
    this.#tryNextMember()
  }

  /** For a `ReadPolicy`: asks the members again. */
  retry(urls: readonly string[]): void {
    this.#urls = urls
    this.#urlIndex = -1
    this.#tryNextMember()
  }

  /** For a `ReadPolicy`: no member will be asked again, and the policy ends the response. */
  giveUp(): void {
    this.#finish(this.#urls.length === 0 ? 'no_endpoint' : 'unreachable')
  }

  /** The member that this request is waiting on, if `failOverTo` could move it. Otherwise undefined. */
  get waitingOnUrl(): string | undefined {
    // A write may still succeed, and cannot be resent. Any other response that has begun may still complete.
    const canFailOver = this.#isWatch || (this.#isSafe && !this.#isResponding)
    return canFailOver && !this.#isDone ? this.#urls[this.#urlIndex] : undefined
  }

  /**
   * Called when the current member hangs. A read is retried at `healthyUrl`. A watch whose response has begun is closed, so that its client
   * reconnects.
   */
  failOverTo(healthyUrl: string): void {
    // There is no connection yet, so the dial timeout applies.
    if (this.#controller === undefined) return
    this.#urls = this.#urls.toSpliced(this.#urlIndex + 1, 0, healthyUrl)
    this.#controller.abort(new Error('the member hangs'))
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.#controller = controller
    this.#isSent = true
    if (this.#isDone) controller.abort(new Error('the client left'))
  }

  onResponseStart(
    controller: Dispatcher.DispatchController,
    status: number,
    headers: IncomingHttpHeaders,
    statusText?: string,
  ): void {
    if (status < 200) return
    const isLastMember = this.#urlIndex + 1 === this.#urls.length
    this.#isDiscarding = !(this.#policy?.accepts(status, headers) ?? (isLastMember || !isUnconfirmed(headers)))
    if (this.#isDiscarding) return
    const raw = controller.rawHeaders
    const headerPairs = Array.isArray(raw) ? endToEndHeaders(raw) : []
    const startResponse = (): void => {
      this.#recorder = this.#policy?.onResponse(status, headers)
      this.#startResponse(status, statusText, headerPairs)
    }
    const responseIdentity = parseIdentityHeaders(headers)
    if (this.#cluster?.matches(this.#urls[this.#urlIndex] as string, responseIdentity) === false)
      void this.#verifyCluster(controller, responseIdentity, startResponse)
    else startResponse()
  }

  async #verifyCluster(
    controller: Dispatcher.DispatchController,
    responseIdentity: ClusterIdentity,
    startResponse: () => void,
  ): Promise<void> {
    const deferred = [startResponse]
    this.#deferred = deferred
    controller.pause()
    const isOurs = await this.#cluster?.acceptsResponse(this.#urls[this.#urlIndex] as string, responseIdentity)
    if (!isOurs) controller.abort(new OtherClusterError())
    this.#deferred = undefined
    if (this.#isDone) return
    if (!isOurs) return this.onResponseError(controller, new OtherClusterError())
    for (const callback of deferred) callback()
    controller.resume()
  }

  #startResponse(status: number, statusText: string | undefined, headerPairs: string[]): void {
    this.#isResponding = true
    this.#context.onMemberSuccess(this.#urls[this.#urlIndex] as string)
    if (!headerPairs.some((text) => text.toLowerCase() === 'access-control-allow-origin')) {
      headerPairs.unshift(...this.#context.corsHeaders(this.#request))
    }
    const response = this.#response
    response.sendDate = false
    if (response.shouldKeepAlive && this.#request.httpVersionMinor === 1) response.removeHeader('Connection')
    if (statusText === undefined) response.writeHead(status, headerPairs)
    else response.writeHead(status, statusText, headerPairs)
    // A watcher may receive nothing but the headers for a long time.
    response.flushHeaders()
  }

  onResponseData(controller: Dispatcher.DispatchController, chunk: Buffer): void {
    if (this.#isDiscarding || this.#deferred?.push(() => this.onResponseData(controller, chunk))) return
    this.#recorder?.write(chunk)
    if (this.#response.write(chunk)) return
    controller.pause()
    this.#response.once('drain', () => controller.resume())
  }

  onResponseEnd(): void {
    if (this.#isDone || this.#deferred?.push(() => this.onResponseEnd())) return
    if (this.#isDiscarding) return this.#tryNextMember()
    this.#finish(undefined)
    this.#response.end()
  }

  onResponseError(controller: Dispatcher.DispatchController, error: Error): void {
    if (this.#isDone || this.#deferred?.push(() => this.onResponseError(controller, error))) return
    if ((error as NodeJS.ErrnoException).code === 'UND_ERR_INVALID_ARG') {
      this.#finish('broken_off')
      send(this.#response, 400, ['Content-Type', 'text/plain; charset=utf-8', 'Connection', 'close'], '400 Bad Request')
      return
    }
    this.#context.onMemberFailure(this.#urls[this.#urlIndex] as string, error)
    if (this.#isResponding) {
      this.#finish('broken_off')
      this.#response.destroy()
    } else if (this.#isSafe || !this.#isSent || this.#isDiscarding) this.#tryNextMember()
    else this.#fail(this.#urlIndex + 1)
  }

  #fail(triedCount: number): void {
    if (this.#policy !== undefined) return this.#policy.onUnanswered()
    this.giveUp()
    if (triedCount === 0) sendMessage(this.#response, 503, [], 'httpproxy: zero endpoints currently available')
    else sendMessage(this.#response, 502, [], `httpproxy: unable to get response from ${triedCount} endpoint(s)`)
  }

  #tryNextMember(): void {
    this.#urlIndex += 1
    this.#isSent = false
    this.#isDiscarding = false
    this.#controller = undefined
    const url = this.#urls[this.#urlIndex]
    if (url === undefined) return this.#fail(this.#urls.length)
    this.#context.dispatcherFor(url).dispatch(
      {
        path: this.#policy?.nextTarget() ?? this.#request.url ?? '/',
        method: (this.#request.method ?? 'GET') as Dispatcher.HttpMethod,
        headers: this.#headers,
        body: this.#requestBody(),
        // A member that hangs keeps its connections open, so a timeout is needed.
        ...(this.#isWatch ? {} : { headersTimeout: this.#context.responseTimeoutMs }),
      },
      this,
    )
  }

  #requestBody(): Buffer | Readable | null {
    const body = this.#body
    if (body === undefined || body.length <= CHUNK_BYTES) return body ?? null
    return Readable.from(chunksOf(body), { objectMode: false })
  }

  #finish(dropReason: Parameters<ProxyContext['onFinished']>[1]): void {
    this.#isDone = true
    this.#recorder?.close()
    this.#context.onFinished(this.#request.method ?? 'GET', dropReason)
  }
}

function* chunksOf(body: Buffer): Generator<Buffer, void, void> {
  for (let at = 0; at < body.length; at += CHUNK_BYTES) yield body.subarray(at, at + CHUNK_BYTES)
}
