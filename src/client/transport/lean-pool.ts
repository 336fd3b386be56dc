/**
 * The short requests of a lean client to one server, with as few handshakes as can be.
 *
 * Owns: the queue, when another connection is worth its cost, and answers that come too late. Leaves to others: sockets (lean-connection).
 *
 * A handshake costs a server as much as dozens of renewals. If slow answers led to handshakes, an overloaded server would never catch up.
 */

import { addAbortListener } from 'node:events'
import { type Dispatcher, errors } from 'undici'
import type { Ask } from './carrier.ts'
import type { Connector } from './connector.ts'
import { ClosedEarly, LeanConnection } from './lean-connection.ts'

/**
 * A connection that owes an answer is kept for so many of the request's timeouts. Three are half of an agent's TTL, so one that a firewall
 * has forgotten is replaced in time.
 */
const LATE_TIMEOUTS_MAX = 3
/** And no longer than this. Up to here TCP repeats a lost packet within about 6 s, so the end of a partition is noticed. */
const LATE_MS_MAX = 15_000
/** So many answers while others wait earn one more connection. With many more, a distant agent could not deregister its instances in time. */
const ANSWERS_PER_CONNECTION = 12
/** Nobody waits longer behind the body of an answer: its reader may itself be waiting for the next request. */
const BODY_MS_MAX = 250

interface Call extends PromiseWithResolvers<Dispatcher.ResponseData> {
  readonly options: Dispatcher.RequestOptions
  readonly signal: AbortSignal | undefined
  readonly timeout: NodeJS.Timeout
  readonly lateMsMax: number
  sent?: { readonly connection: LeanConnection; readonly atMs: number } | undefined
  /** The caller has given up. This closes the connection unless the answer comes. */
  cutOff?: NodeJS.Timeout
}

export interface LeanPoolParts {
  readonly connector: Connector
  readonly connectionsMax: number
  /** Gets the errors of requests that never left. */
  readonly neverSent: WeakSet<object>
}

export class LeanPool {
  /** When a request last ran out of time. `performance.now()`. */
  lateAtMs = Number.NEGATIVE_INFINITY
  readonly #origin: string
  readonly #parts: LeanPoolParts
  /** Bounded by the client's `requestsMax`. */
  readonly #queue: Call[] = []
  #connections: LeanConnection[] = []
  /** Answers since the queue was empty, or a connection was opened. */
  #earned = 0
  #answeredAtMs = Number.NEGATIVE_INFINITY

  constructor(origin: string, parts: LeanPoolParts) {
    this.#origin = origin
    this.#parts = parts
  }

  /** @param timeoutMs The time in the queue counts only while the server answers nobody. */
  async request(
    options: Dispatcher.RequestOptions,
    { signal, isUrgent }: Ask,
    timeoutMs: number,
  ): Promise<Dispatcher.ResponseData> {
    signal?.throwIfAborted()
    using timeout = setTimeout(() => {
      if (call.sent === undefined && performance.now() - this.#answeredAtMs < timeoutMs / 2) timeout.refresh()
      else {
        this.lateAtMs = performance.now()
        this.#giveUp(call, new errors.HeadersTimeoutError())
      }
    }, timeoutMs)
    const lateMsMax = Math.min(LATE_MS_MAX, LATE_TIMEOUTS_MAX * timeoutMs)
    const call: Call = { ...Promise.withResolvers(), options, signal, timeout, lateMsMax }
    using _listener = signal && addAbortListener(signal, () => this.#giveUp(call, signal.reason))
    if (isUrgent === true) this.#queue.unshift(call)
    else this.#queue.push(call)
    this.#advance()
    return await call.promise
  }

  /** Closes all connections but so many. A busy pool stays: the rest of its burst would have to earn them again. */
  shed(kept: number): void {
    if (this.#connections.some(({ state }) => state !== 'idle')) return
    for (const connection of this.#connections.slice(kept)) connection.close()
  }

  destroy(): void {
    this.#refuse(this.#queue.splice(0), new errors.ClientDestroyedError())
    for (const connection of this.#connections) connection.close()
  }

  #advance(): void {
    this.#connections = this.#connections.filter(({ state }) => state !== 'closed')
    for (const connection of this.#connections) {
      const call = connection.state === 'idle' ? this.#queue.shift() : undefined
      if (call !== undefined) void this.#send(call, connection)
    }
    const [next] = this.#queue
    if (next === undefined) this.#earned = 0
    else if (this.#mayConnect()) this.#connect(next.lateMsMax)
  }

  #mayConnect(): boolean {
    if (this.#connections.length >= this.#parts.connectionsMax) return false
    if (this.#connections.every(({ state }) => state === 'streaming')) return true
    return this.#earned >= ANSWERS_PER_CONNECTION && !this.#connections.some(({ state }) => state === 'connecting')
  }

  #connect(handshakeMsMax: number): void {
    this.#earned = 0
    const connection = new LeanConnection(this.#origin, (failure) => {
      if (failure !== undefined && !this.#connections.some(({ state }) => state === 'busy')) {
        if (connection.state === 'connecting') this.lateAtMs = performance.now()
        this.#refuse(this.#queue.splice(0), failure)
      }
      this.#advance()
    })
    this.#connections.push(connection)
    connection.open(this.#parts.connector, handshakeMsMax)
  }

  async #send(call: Call, connection: LeanConnection): Promise<void> {
    call.sent = { connection, atMs: performance.now() }
    if (connection.hasAnswered) call.timeout.refresh()
    try {
      await this.#receive(call, connection, await connection.request(call.options))
      if (connection.state !== 'closed') connection.state = 'idle'
    } catch (error) {
      call.sent = undefined
      if (!(error instanceof ClosedEarly)) call.reject(error)
      // A server may close a connection between two requests.
      else if (connection.hasAnswered && call.cutOff === undefined) this.#queue.unshift(call)
      else this.#refuse([call], error)
      connection.close()
    }
    clearTimeout(call.cutOff)
    this.#advance()
  }

  async #receive(call: Call, connection: LeanConnection, answer: Dispatcher.ResponseData): Promise<void> {
    const { body } = answer
    const { signal } = call
    connection.hasAnswered = true
    body.on('error', () => {})
    if (call.cutOff !== undefined) {
      body.resume()
      return connection.drained()
    }
    if (answer.statusCode < 500) {
      this.#earned += 1
      this.#answeredAtMs = performance.now()
    }
    call.resolve(answer)
    const listener = signal && addAbortListener(signal, () => body.destroy(signal.reason))
    body.once('close', () => listener?.[Symbol.dispose]())
    using _long = setTimeout(() => {
      if (connection.state === 'busy') connection.state = 'streaming'
      this.#advance()
    }, BODY_MS_MAX)
    await connection.drained()
  }

  #giveUp(call: Call, reason: unknown): void {
    if (call.sent === undefined) {
      const at = this.#queue.indexOf(call)
      if (at >= 0) this.#refuse(this.#queue.splice(at, 1), reason)
      return
    }
    const { connection, atMs } = call.sent
    call.reject(reason)
    call.cutOff ??= setTimeout(connection.close, Math.max(0, atMs + call.lateMsMax - performance.now())).unref()
    if (connection.hasUnsent) connection.close()
  }

  #refuse(calls: readonly Call[], reason: unknown): void {
    if (reason instanceof Error) this.#parts.neverSent.add(reason)
    for (const call of calls) call.reject(reason)
  }
}
