/**
 * Listens on the fixed address of one service and forwards each connection to an instance.
 *
 * It retries other instances, waits while none is available, and drains instances that have left the list. `pool.ts` picks the instance and
 * `relay.ts` copies the bytes. A "consumer" is a client of the service.
 */

import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import type { InstanceList } from '../../catalog/discover.ts'
import { messageOf } from '../../platform/coded-error.ts'
import type { AgentLog } from '../log.ts'
import { type Backend, BackendPool } from './pool.ts'
import { connectTo, Relay, resetSocket } from './relay.ts'
import { AmbassadorError, type ForwardingSettings, type ListenerSettings } from './settings.ts'

/** Counters of a listener since it was opened. The field names appear in `/status`. */
export interface ListenerCounts {
  accepted: number
  /** Connections closed at once because the connection limit was reached. */
  refused: number
  /** Connections reset because no instance accepted them in time. */
  abandoned: number
  /** Connection attempts that were retried on another instance. */
  retried: number
  /** Connections reset because their instance had left the list and its drain time ran out. */
  cut: number
  /** Bytes sent by consumers (up) and to consumers (down), counted when a connection ends. */
  bytesUp: number
  bytesDown: number
}

export class Listener {
  readonly settings: ListenerSettings
  readonly pool: BackendPool
  readonly counts: ListenerCounts = {
    accepted: 0,
    refused: 0,
    abandoned: 0,
    retried: 0,
    cut: 0,
    bytesUp: 0,
    bytesDown: 0,
  }
  /** Undefined until the store has been read. */
  instanceList: InstanceList | undefined
  readonly #forwarding: ForwardingSettings
  readonly #log: AgentLog
  readonly #server: Server
  readonly #consumers = new Set<Socket>()
  readonly #relays = new Map<Relay, Backend>()
  readonly #drainTimers = new Map<Backend, NodeJS.Timeout>()
  /** Wake-up callbacks of connections that are waiting for an available instance. */
  readonly #waiters = new Set<() => void>()
  #onLastClose: (() => void) | undefined

  constructor(settings: ListenerSettings, forwarding: ForwardingSettings, log: AgentLog) {
    this.settings = settings
    this.#forwarding = forwarding
    this.#log = log
    this.pool = new BackendPool(forwarding.balance, forwarding.backoffMsMax)
    this.#server = createServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true, keepAlive: true })
    this.#server.maxConnections = forwarding.connectionsMax
    this.#server.on('connection', (consumer) => this.#accept(consumer))
    this.#server.on('drop', () => {
      this.counts.refused += 1
    })
  }

  /** Starts listening. @throws AmbassadorError `MUSTER_AMBASSADOR_LISTEN` */
  async open(): Promise<void> {
    const { host, port } = this.settings.listen
    try {
      await new Promise<void>((done, failed) => this.#server.once('error', failed).listen({ host, port }, done))
    } catch (error) {
      throw new AmbassadorError(
        'MUSTER_AMBASSADOR_LISTEN',
        `cannot listen for "${this.settings.service}": ${messageOf(error)}`,
        error,
      )
    }
    this.#server.on('error', (error) =>
      this.#log.warn({ err: error, service: this.settings.service }, 'cannot accept a connection'),
    )
  }

  /** The bound address. */
  get address(): AddressInfo {
    return this.#server.address() as AddressInfo
  }

  /** The number of open connections. */
  get connections(): number {
    return this.#consumers.size
  }

  get waitingConnections(): number {
    return this.#waiters.size
  }

  /** Replaces the instance list. New instances are used at once, and removed ones start to drain. */
  setInstances(instanceList: InstanceList): void {
    this.instanceList = instanceList
    this.pool.replace(instanceList.instances)
    const backends = new Set(this.pool.backends)
    for (const [backend, timer] of this.#drainTimers) {
      if (backends.has(backend) && !backend.isListed) continue
      clearTimeout(timer)
      this.#drainTimers.delete(backend)
    }
    for (const backend of backends) {
      if (backend.isListed || this.#drainTimers.has(backend)) continue
      this.#drainTimers.set(
        backend,
        setTimeout(() => this.#resetConnectionsTo(backend), this.#forwarding.drainMs),
      )
    }
    this.#wakeWaiters()
  }

  /** Stops accepting connections, and resolves when all have ended. Connections still open after `graceMs` are reset. */
  async close(graceMs: number): Promise<void> {
    const closed = new Promise<void>((done) => this.#server.close(() => done()))
    const timer = setTimeout(() => this.resetConnections(), graceMs)
    await Promise.all([closed, this.#untilNoConnections()])
    clearTimeout(timer)
    for (const drain of this.#drainTimers.values()) clearTimeout(drain)
    this.#drainTimers.clear()
  }

  /** Resets all connections. */
  resetConnections(): void {
    for (const relay of this.#relays.keys()) relay.reset()
    for (const consumer of this.#consumers) resetSocket(consumer)
  }

  #accept(consumer: Socket): void {
    this.counts.accepted += 1
    this.#consumers.add(consumer)
    const consumerClosed = new AbortController()
    consumer.on('error', () => {})
    consumer.once('close', () => {
      this.#consumers.delete(consumer)
      consumerClosed.abort(new Error('the consumer is gone'))
      if (this.#consumers.size === 0) this.#onLastClose?.()
    })
    void this.#serve(consumer, consumerClosed.signal)
  }

  async #serve(consumer: Socket, consumerClosed: AbortSignal): Promise<void> {
    const deadlineMs = performance.now() + this.#forwarding.waitMs
    const tried = new Set<Backend>()
    while (!consumerClosed.aborted) {
      const backend = this.pool.choose(performance.now(), tried, this.#forwarding.connectMs)
      if (backend === undefined) {
        if (!(await this.#waitForBackend(deadlineMs, consumerClosed))) {
          this.#abandon(consumer, consumerClosed)
          return
        }
        tried.clear()
        continue
      }
      if (tried.size > 0) this.counts.retried += 1
      tried.add(backend)
      try {
        if (await this.#relay(consumer, backend, consumerClosed)) return
      } finally {
        this.pool.release(backend)
      }
    }
  }

  /** Returns true when the connection has ended, or false if the instance did not accept it and another can be tried. */
  async #relay(consumer: Socket, backend: Backend, consumerClosed: AbortSignal): Promise<boolean> {
    const failuresBefore = backend.consecutiveFailures
    let instance: Socket
    try {
      instance = await connectTo(backend.instance, this.#forwarding.connectMs, consumerClosed)
    } catch (error) {
      if (!consumerClosed.aborted) this.#onConnectFailure(backend, failuresBefore, error)
      return consumerClosed.aborted
    }
    this.pool.recordSuccess(backend)
    const relay = new Relay(consumer, instance)
    this.#relays.set(relay, backend)
    const end = await relay.ended
    this.#relays.delete(relay)
    const { up, down } = relay.byteCounts
    this.counts.bytesUp += up
    this.counts.bytesDown += down
    if (end.kind === 'closed') return true
    this.#onConnectFailure(backend, failuresBefore, end.error)
    return false
  }

  #onConnectFailure(backend: Backend, failuresBefore: number, error: unknown): void {
    if (failuresBefore === 0) {
      const { service } = this.settings
      this.#log.warn({ service, id: backend.id, address: backend.address, err: error }, 'cannot connect to an instance')
    }
    this.pool.recordFailure(backend, performance.now(), failuresBefore)
  }

  #abandon(consumer: Socket, consumerClosed: AbortSignal): void {
    if (consumerClosed.aborted) return
    this.counts.abandoned += 1
    resetSocket(consumer)
  }

  /** Waits until the list changes or a backoff ends. Returns false if the deadline has passed or the consumer is gone. */
  async #waitForBackend(deadlineMs: number, consumerClosed: AbortSignal): Promise<boolean> {
    const nowMs = performance.now()
    if (nowMs >= deadlineMs || consumerClosed.aborted) return false
    const untilMs = Math.min(deadlineMs, Math.max(this.pool.nextRetryAtMs ?? deadlineMs, nowMs + 1))
    await new Promise<void>((done) => {
      const wake = (): void => {
        clearTimeout(timer)
        this.#waiters.delete(wake)
        consumerClosed.removeEventListener('abort', wake)
        done()
      }
      const timer = setTimeout(wake, untilMs - nowMs)
      this.#waiters.add(wake)
      consumerClosed.addEventListener('abort', wake, { once: true })
    })
    return true
  }

  #wakeWaiters(): void {
    for (const wake of [...this.#waiters]) wake()
  }

  #resetConnectionsTo(backend: Backend): void {
    for (const [relay, relayBackend] of this.#relays) {
      if (relayBackend !== backend) continue
      this.counts.cut += 1
      relay.reset()
    }
    this.#drainTimers.delete(backend)
  }

  #untilNoConnections(): Promise<void> {
    if (this.#consumers.size === 0) return Promise.resolve()
    return new Promise((done) => {
      this.#onLastClose = done
    })
  }
}
