/**
 * The transport for long-lived programs, built on undici. It has separate connection pools for short requests and for watches.
 *
 * A lean client (option `lean`: an agent that mostly renews TTLs) sends its short requests through `lean-pool.ts`, which opens fewer
 * connections.
 */

import { Agent, type Dispatcher, errors } from 'undici'
import { ENDPOINTS_MAX } from '../failover/endpoint-selector.ts'
import { type Endpoints, originOf } from '../failover/endpoints.ts'
import { type ClientSettings, CONNECT_MS_MAX } from '../options.ts'
import { connectorOf } from './connector.ts'
import type { ClientCredentials } from './credentials.ts'
import { IDLE_MS_MAX } from './lean-connection.ts'
import { LeanPool, type LeanPoolOptions } from './lean-pool.ts'
import { noteRequestStart, type RequestProgress } from './request-start.ts'
import { type Request, type StreamingResponse, sendWithRedirects, type Transport } from './transport.ts'

/** Connections to the servers of one cluster. */
export class UndiciTransport implements Transport {
  readonly #requestAgent: Dispatcher
  /** Watches hold a connection while they wait, so they have their own pool and cannot starve heartbeats. */
  readonly #watchAgent: Dispatcher
  /** A lean client's pools for short requests, by origin. Beyond `ENDPOINTS_MAX` the oldest is closed. */
  readonly #leanPools = new Map<string, LeanPool>()
  readonly #leanPoolOptions: LeanPoolOptions | undefined
  readonly #credentials: ClientCredentials
  /** The errors of requests of which nothing was sent. */
  readonly #neverSent = new WeakSet<object>()
  #isClosed = false

  constructor(settings: ClientSettings) {
    const { credentials, connectionsMax, watchesMax, lean } = settings
    const connect = connectorOf(settings, CONNECT_MS_MAX)
    const agentOf = (connections: number): Dispatcher =>
      // With HTTP/2 allowed, a pool opens one connection at a time, so requests would queue behind a dead server.
      new Agent({ allowH2: false, pipelining: 1, keepAliveTimeout: IDLE_MS_MAX, connect, connections })
        .on('connectionError', (_origin, _targets, error) => this.#neverSent.add(error))
        .compose(noteRequestStart)
    this.#requestAgent = agentOf(connectionsMax)
    this.#watchAgent = agentOf(watchesMax)
    if (lean)
      this.#leanPoolOptions = { connector: connectorOf(settings, 0), connectionsMax, neverSent: this.#neverSent }
    this.#credentials = credentials
  }

  isNeverSent(thrown: unknown): boolean {
    return typeof thrown === 'object' && thrown !== null && this.#neverSent.has(thrown)
  }

  send(endpoint: string, request: Request, timeoutMs: number, endpoints: Endpoints): Promise<StreamingResponse> {
    return sendWithRedirects(endpoint, request.target, async (origin, path) => {
      const isTrusted = origin === originOf(endpoint) || endpoints.has(origin)
      const { statusCode: status, headers, body } = await this.#request(origin, path, request, timeoutMs, isTrusted)
      return { status, headers, body }
    })
  }

  closeSpareConnections(endpoint: string): void {
    // After a recent timeout, keep one connection to each server, since another failover is likely.
    const hasNoRecentTimeout = [...this.#leanPools.values()].every(
      ({ timedOutAtMs }) => performance.now() - timedOutAtMs > IDLE_MS_MAX,
    )
    for (const [origin, pool] of this.#leanPools)
      pool.closeSpare(hasNoRecentTimeout && origin !== originOf(endpoint) ? 0 : 1)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    for (const pool of this.#leanPools.values()) pool.destroy()
    await Promise.all([this.#requestAgent.destroy(), this.#watchAgent.destroy()])
  }

  #leanPoolOf(origin: string, poolOptions: LeanPoolOptions): LeanPool {
    const pool = this.#leanPools.get(origin) ?? new LeanPool(origin, poolOptions)
    for (const [oldest, oldestPool] of this.#leanPools.set(origin, pool)) {
      if (this.#leanPools.size <= ENDPOINTS_MAX) break
      this.#leanPools.delete(oldest)
      oldestPool.destroy()
    }
    return pool
  }

  /**
   * Uses our own timeout, because undici's is up to a second late and excludes the time to connect.
   * @param trusted Whether credentials may be sent to this server.
   */
  async #request(
    origin: string,
    path: string,
    request: Request,
    timeoutMs: number,
    trusted: boolean,
  ): Promise<Dispatcher.ResponseData<unknown>> {
    const { form, signal, contentType = 'application/x-www-form-urlencoded' } = request
    const { authorization, explainDenialHeaders } = this.#credentials
    const authHeaders =
      trusted && request.isAnonymous !== true && authorization !== undefined
        ? { authorization, ...explainDenialHeaders }
        : explainDenialHeaders
    // Pass the origin and path separately. A URL would resolve dot segments in a key, and request another path.
    const options: Dispatcher.RequestOptions = {
      origin,
      path,
      method: request.method,
      headersTimeout: 0,
      bodyTimeout: request.bodyTimeoutMs ?? timeoutMs,
      headers: form === undefined ? authHeaders : { ...authHeaders, 'content-type': contentType },
      body: form ?? null,
    }
    // After `close`, the request goes to a destroyed undici agent, which rejects it.
    if (this.#leanPoolOptions !== undefined && request.isWatch !== true && !this.#isClosed)
      return this.#leanPoolOf(origin, this.#leanPoolOptions).request(options, request, timeoutMs)
    const timeout = new AbortController()
    const progress: RequestProgress = { isStarted: false }
    using _timer = setTimeout(() => timeout.abort(this.#timeoutError(progress, timeoutMs)), timeoutMs)
    const either = signal === undefined ? timeout.signal : AbortSignal.any([signal, timeout.signal])
    const agent = request.isWatch === true ? this.#watchAgent : this.#requestAgent
    return await agent.request({ ...options, signal: either, opaque: progress })
  }

  #timeoutError({ isStarted }: RequestProgress, timeoutMs: number): Error {
    if (isStarted) return new errors.HeadersTimeoutError()
    const error = new errors.ConnectTimeoutError(`no connection within ${timeoutMs} ms`)
    this.#neverSent.add(error)
    return error
  }
}
