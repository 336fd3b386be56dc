/**
 * The connection pool of a lean client for short requests to one server. A lean client (option `lean`) is an agent that mostly renews TTLs.
 * The pool queues requests to keep handshakes to a minimum.
 *
 * A handshake costs a server as much as dozens of renewals. If slow responses caused new connections, an overloaded server would never
 * catch up.
 */

import { addAbortListener } from 'node:events'
import { type Dispatcher, errors } from 'undici'
import type { Connector } from './connector.ts'
import { ClosedEarlyError, LeanConnection } from './lean-connection.ts'
import type { Request } from './transport.ts'

/**
 * A connection whose response is overdue stays open for this many request timeouts. Three timeouts are half of an agent's TTL, so a
 * connection that a firewall has dropped is replaced before the agent's keys expire.
 */
const OVERDUE_TIMEOUTS_MAX = 3
/**
 * The upper limit for that wait. Within this time, TCP retransmits at least about every 6 s, so the connection recovers soon after a
 * partition ends.
 */
const OVERDUE_MS_MAX = 15_000
/**
 * While requests are queued, one more connection opens after this many responses. With a much higher number, an agent on a slow link could
 * not deregister its instances in time.
 */
const RESPONSES_PER_CONNECTION = 12
/** Queued requests wait at most this long for another response's body, whose reader may itself be waiting for one of them. */
const BODY_WAIT_MS_MAX = 250

interface PooledRequest extends PromiseWithResolvers<Dispatcher.ResponseData> {
  readonly options: Dispatcher.RequestOptions
  readonly signal: AbortSignal | undefined
  readonly timeout: NodeJS.Timeout
  readonly overdueMsMax: number
  sent?: { readonly connection: LeanConnection; readonly atMs: number } | undefined
  /** Set once the caller has timed out or aborted. It closes the connection unless the response arrives first. */
  closeTimer?: NodeJS.Timeout
}

export interface LeanPoolOptions {
  readonly connector: Connector
  readonly connectionsMax: number
  /** Collects the errors of requests that were never sent. */
  readonly neverSent: WeakSet<object>
}

export class LeanPool {
  /** The `performance.now()` time of the last timeout. */
  timedOutAtMs = Number.NEGATIVE_INFINITY
  readonly #origin: string
  readonly #options: LeanPoolOptions
  /** Bounded by the client's `requestsMax`. */
  readonly #queue: PooledRequest[] = []
  #connections: LeanConnection[] = []
  /** Responses since the queue was last empty or a connection was last opened. */
  #responsesSinceConnect = 0
  #respondedAtMs = Number.NEGATIVE_INFINITY

  constructor(origin: string, options: LeanPoolOptions) {
    this.#origin = origin
    this.#options = options
  }

  /** @param timeoutMs Time in the queue counts only while the server is not responding to any request. */
  async request(
    options: Dispatcher.RequestOptions,
    { signal, isUrgent }: Request,
    timeoutMs: number,
  ): Promise<Dispatcher.ResponseData> {
    signal?.throwIfAborted()
    using timeout = setTimeout(() => {
      if (call.sent === undefined && performance.now() - this.#respondedAtMs < timeoutMs / 2) timeout.refresh()
      else {
        this.timedOutAtMs = performance.now()
        this.#abandon(call, new errors.HeadersTimeoutError())
      }
    }, timeoutMs)
    const overdueMsMax = Math.min(OVERDUE_MS_MAX, OVERDUE_TIMEOUTS_MAX * timeoutMs)
    const call: PooledRequest = { ...Promise.withResolvers(), options, signal, timeout, overdueMsMax }
    using _listener = signal && addAbortListener(signal, () => this.#abandon(call, signal.reason))
    if (isUrgent === true) this.#queue.unshift(call)
    else this.#queue.push(call)
    this.#dispatch()
    return await call.promise
  }

  /** Closes all but `keepCount` connections. A busy pool is left alone, since the rest of its burst would have to reopen them slowly. */
  closeSpare(keepCount: number): void {
    if (this.#connections.some(({ state }) => state !== 'idle')) return
    for (const connection of this.#connections.slice(keepCount)) connection.close()
  }

  destroy(): void {
    this.#rejectUnsent(this.#queue.splice(0), new errors.ClientDestroyedError())
    for (const connection of this.#connections) connection.close()
  }

  #dispatch(): void {
    this.#connections = this.#connections.filter(({ state }) => state !== 'closed')
    for (const connection of this.#connections) {
      const call = connection.state === 'idle' ? this.#queue.shift() : undefined
      if (call !== undefined) void this.#send(call, connection)
    }
    const [next] = this.#queue
    if (next === undefined) this.#responsesSinceConnect = 0
    else if (this.#mayConnect()) this.#connect(next.overdueMsMax)
  }

  #mayConnect(): boolean {
    if (this.#connections.length >= this.#options.connectionsMax) return false
    if (this.#connections.every(({ state }) => state === 'streaming')) return true
    return (
      this.#responsesSinceConnect >= RESPONSES_PER_CONNECTION &&
      !this.#connections.some(({ state }) => state === 'connecting')
    )
  }

  #connect(handshakeMsMax: number): void {
    this.#responsesSinceConnect = 0
    const connection = new LeanConnection(this.#origin, (failure) => {
      if (failure !== undefined && !this.#connections.some(({ state }) => state === 'busy')) {
        if (connection.state === 'connecting') this.timedOutAtMs = performance.now()
        this.#rejectUnsent(this.#queue.splice(0), failure)
      }
      this.#dispatch()
    })
    this.#connections.push(connection)
    connection.open(this.#options.connector, handshakeMsMax)
  }

  async #send(call: PooledRequest, connection: LeanConnection): Promise<void> {
    call.sent = { connection, atMs: performance.now() }
    if (connection.hasResponded) call.timeout.refresh()
    try {
      await this.#receive(call, connection, await connection.request(call.options))
      if (connection.state !== 'closed') connection.state = 'idle'
    } catch (error) {
      call.sent = undefined
      if (!(error instanceof ClosedEarlyError)) call.reject(error)
      // A server may close a connection between two requests.
      else if (connection.hasResponded && call.closeTimer === undefined) this.#queue.unshift(call)
      else this.#rejectUnsent([call], error)
      connection.close()
    }
    clearTimeout(call.closeTimer)
    this.#dispatch()
  }

  async #receive(call: PooledRequest, connection: LeanConnection, response: Dispatcher.ResponseData): Promise<void> {
    const { body } = response
    const { signal } = call
    connection.hasResponded = true
    body.on('error', () => {})
    if (call.closeTimer !== undefined) {
      body.resume()
      return connection.drained()
    }
    if (response.statusCode < 500) {
      this.#responsesSinceConnect += 1
      this.#respondedAtMs = performance.now()
    }
    call.resolve(response)
    const listener = signal && addAbortListener(signal, () => body.destroy(signal.reason))
    body.once('close', () => listener?.[Symbol.dispose]())
    using _streamingTimer = setTimeout(() => {
      if (connection.state === 'busy') connection.state = 'streaming'
      this.#dispatch()
    }, BODY_WAIT_MS_MAX)
    await connection.drained()
  }

  #abandon(call: PooledRequest, reason: unknown): void {
    if (call.sent === undefined) {
      const at = this.#queue.indexOf(call)
      if (at >= 0) this.#rejectUnsent(this.#queue.splice(at, 1), reason)
      return
    }
    const { connection, atMs } = call.sent
    call.reject(reason)
    call.closeTimer ??= setTimeout(connection.close, Math.max(0, atMs + call.overdueMsMax - performance.now())).unref()
    if (connection.hasUnsentRequest) connection.close()
  }

  #rejectUnsent(calls: readonly PooledRequest[], reason: unknown): void {
    if (reason instanceof Error) this.#options.neverSent.add(reason)
    for (const call of calls) call.reject(reason)
  }
}
