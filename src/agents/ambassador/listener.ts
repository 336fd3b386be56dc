/** Listens on one fixed address, limits its connections, and hands each to a forwarder: `tcp.ts` or `http/forwarder.ts`. */

import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import { messageOf } from '../../platform/coded-error.ts'
import type { AgentLog } from '../log.ts'
import { resetSocket } from './relay.ts'
import { ALL_SERVICES, AmbassadorError, type ListenerSettings } from './settings.ts'

export interface Forwarder {
  /** @param consumer A paused socket that has an error listener. */
  accept(consumer: Socket): void
  /** Asks the consumers to close their connections, if the protocol can say so. Dispose of the result when all have closed. */
  goAway?(): Disposable
}

/** Counters of a listener since it was opened. The field names appear in `/status`. */
export interface ListenerCounts {
  accepted: number
  /** Connections closed at once because the connection limit was reached. */
  refused: number
}

export class Listener {
  readonly settings: ListenerSettings
  readonly counts: ListenerCounts = { accepted: 0, refused: 0 }
  readonly #forwarder: Forwarder
  readonly #log: AgentLog
  readonly #server: Server
  readonly #consumers = new Set<Socket>()

  constructor(settings: ListenerSettings, forwarder: Forwarder, connectionsMax: number, log: AgentLog) {
    this.settings = settings
    this.#forwarder = forwarder
    this.#log = log
    this.#server = createServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true, keepAlive: true })
    this.#server.maxConnections = connectionsMax
    this.#server.on('connection', (consumer) => this.#accept(consumer))
    this.#server.on('drop', () => {
      this.counts.refused += 1
    })
  }

  /** Starts listening. @throws AmbassadorError `MUSTER_AMBASSADOR_LISTEN` */
  async open(): Promise<void> {
    const { service, listen } = this.settings
    try {
      await new Promise<void>((done, failed) => this.#server.once('error', failed).listen(listen, done))
    } catch (error) {
      const message = `cannot listen for "${service ?? ALL_SERVICES}": ${messageOf(error)}`
      throw new AmbassadorError('MUSTER_AMBASSADOR_LISTEN', message, error)
    }
    this.#server.on('error', (error) => this.#log.warn({ err: error, service }, 'cannot accept a connection'))
  }

  /** The bound address. */
  get address(): AddressInfo {
    return this.#server.address() as AddressInfo
  }

  /** The number of open connections. */
  get connections(): number {
    return this.#consumers.size
  }

  /** Stops accepting connections, and resolves when all have ended. Connections still open after `graceMs` are reset. */
  async close(graceMs: number): Promise<void> {
    this.#server.close()
    using _goingAway = this.#forwarder.goAway?.()
    using _grace = setTimeout(() => this.resetConnections(), graceMs)
    await Promise.all([...this.#consumers].map((consumer) => new Promise((done) => consumer.once('close', done))))
  }

  resetConnections(): void {
    for (const consumer of this.#consumers) resetSocket(consumer)
  }

  #accept(consumer: Socket): void {
    this.counts.accepted += 1
    this.#consumers.add(consumer)
    consumer.on('error', () => {})
    consumer.once('close', () => this.#consumers.delete(consumer))
    this.#forwarder.accept(consumer)
  }
}
