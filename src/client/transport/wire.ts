/**
 * Requests of whoever lives for a while, through undici.
 *
 * Owns: which pool carries a request, headers. Leaves to others: TLS (connector), redirects (carrier), what a failure means and what comes
 * next (http).
 */

import { Agent, type Dispatcher, errors } from 'undici'
import { ENDPOINTS_MAX } from '../failover/choice.ts'
import { type Endpoints, originOf } from '../failover/endpoints.ts'
import { CONNECT_MS_MAX, type Settings } from '../options.ts'
import { type Ask, type Carrier, type OpenAnswer, openAnswer } from './carrier.ts'
import { connectorOf } from './connector.ts'
import type { Credentials } from './credentials.ts'
import { IDLE_MS_MAX } from './lean-connection.ts'
import { LeanPool, type LeanPoolParts } from './lean-pool.ts'

/** Connections to the servers of one cluster. */
export class Wire implements Carrier {
  readonly #short: Agent
  /** Polls hold a connection for as long as they wait, and must not take those of a heartbeat. */
  readonly #waiting: Agent
  /** A lean client has these for short requests, by origin. Beyond `ENDPOINTS_MAX` the oldest is closed. */
  readonly #leanPools = new Map<string, LeanPool>()
  readonly #leanParts: LeanPoolParts | undefined
  readonly #credentials: Credentials
  /** Errors that came before anything of their request was sent. */
  readonly #neverSent = new WeakSet<object>()
  #isClosed = false

  constructor(settings: Settings) {
    const { credentials, connectionsMax, watchesMax, lean } = settings
    const connect = connectorOf(settings, CONNECT_MS_MAX)
    const agentOf = (connections: number): Agent =>
      // A pool that may get HTTP/2 makes one connection at a time, so requests would wait in line for a dead server.
      new Agent({ allowH2: false, pipelining: 1, keepAliveTimeout: IDLE_MS_MAX, connect, connections }).on(
        'connectionError',
        (_origin, _targets, error) => this.#neverSent.add(error),
      )
    this.#short = agentOf(connectionsMax)
    this.#waiting = agentOf(watchesMax)
    if (lean) this.#leanParts = { connector: connectorOf(settings, 0), connectionsMax, neverSent: this.#neverSent }
    this.#credentials = credentials
  }

  isNeverSent(thrown: unknown): boolean {
    return typeof thrown === 'object' && thrown !== null && this.#neverSent.has(thrown)
  }

  send(endpoint: string, ask: Ask, timeoutMs: number, endpoints: Endpoints): Promise<OpenAnswer> {
    return openAnswer(endpoint, ask.target, async (origin, path) => {
      const isTrusted = origin === originOf(endpoint) || endpoints.has(origin)
      const { statusCode: status, headers, body } = await this.#request(origin, path, ask, timeoutMs, isTrusted)
      return { status, headers, body }
    })
  }

  shed(endpoint: string): void {
    // While servers are slow, the next hop is near.
    const isCalm = [...this.#leanPools.values()].every(({ lateAtMs }) => performance.now() - lateAtMs > IDLE_MS_MAX)
    for (const [origin, pool] of this.#leanPools) pool.shed(isCalm && origin !== originOf(endpoint) ? 0 : 1)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    for (const pool of this.#leanPools.values()) pool.destroy()
    await Promise.all([this.#short.destroy(), this.#waiting.destroy()])
  }

  #leanPoolOf(origin: string, parts: LeanPoolParts): LeanPool {
    const pool = this.#leanPools.get(origin) ?? new LeanPool(origin, parts)
    for (const [oldest, itsPool] of this.#leanPools.set(origin, pool)) {
      if (this.#leanPools.size <= ENDPOINTS_MAX) break
      this.#leanPools.delete(oldest)
      itsPool.destroy()
    }
    return pool
  }

  /**
   * The limit is ours and not undici's: that one is late by up to a second, and does not count the time until there is a connection.
   * In undici's pools even ours takes effect only once the connection is made or has failed, since they look at the signal no sooner.
   * @param trusted Credentials may be shown to this server.
   */
  async #request(
    origin: string,
    path: string,
    ask: Ask,
    timeoutMs: number,
    trusted: boolean,
  ): Promise<Dispatcher.ResponseData> {
    const { form, signal, contentType = 'application/x-www-form-urlencoded' } = ask
    const { authorization, explain } = this.#credentials
    const own =
      trusted && ask.isAnonymous !== true && authorization !== undefined ? { authorization, ...explain } : explain
    // Not by URL: that would resolve the dots of a key and ask for another path.
    const options: Dispatcher.RequestOptions = {
      origin,
      path,
      method: ask.method,
      headersTimeout: 0,
      bodyTimeout: ask.bodyTimeoutMs ?? timeoutMs,
      headers: form === undefined ? own : { ...own, 'content-type': contentType },
      body: form ?? null,
    }
    // After the end it is an agent that refuses.
    if (this.#leanParts !== undefined && ask.waits !== true && !this.#isClosed)
      return this.#leanPoolOf(origin, this.#leanParts).request(options, ask, timeoutMs)
    const limit = new AbortController()
    const timer = setTimeout(() => limit.abort(new errors.HeadersTimeoutError()), timeoutMs)
    options.signal = signal === undefined ? limit.signal : AbortSignal.any([signal, limit.signal])
    try {
      return await (ask.waits === true ? this.#waiting : this.#short).request(options)
    } finally {
      clearTimeout(timer)
    }
  }
}
