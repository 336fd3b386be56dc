/**
 * Runs several ambassador listeners in one process: puts them together, opens them, and shuts them down.
 *
 * The ambassador is a TCP or HTTP proxy that gives a service one fixed address.
 */

import assert from 'node:assert'
import { HttpForwarder } from './http/forwarder.ts'
import { Router } from './http/router.ts'
import { type Forwarder, Listener } from './listener.ts'
import { Services, type ServicesOptions } from './services.ts'
import type { ListenerSettings } from './settings.ts'
import { tcpForwarder } from './tcp.ts'

export interface AmbassadorOptions extends ServicesOptions {
  /** Picks an instance for each HTTP request, instead of each connection. */
  readonly isHttp: boolean
}

export class Ambassador {
  readonly listeners: readonly Listener[]
  readonly services: Services

  /** Starts discovering the instances of the named services. */
  constructor(listeners: readonly ListenerSettings[], options: AmbassadorOptions) {
    const { isHttp, forwarding, log } = options
    this.services = new Services(options)
    const forwarderFor = (service: string | undefined): Forwarder => {
      if (isHttp) return new HttpForwarder(new Router(this.services, service), forwarding.connectMs)
      assert(service !== undefined, 'a TCP listener must have a service')
      return tcpForwarder(this.services.keep(service), forwarding.connectMs)
    }
    this.listeners = listeners.map(
      (settings) => new Listener(settings, forwarderFor(settings.service), forwarding.connectionsMax, log),
    )
  }

  /**
   * Opens all listeners. Calls that arrive before the first list has been read wait for it.
   * @throws AmbassadorError `MUSTER_AMBASSADOR_LISTEN`. Call `close` in that case too.
   */
  async open(): Promise<void> {
    for (const listener of this.listeners) await listener.open()
  }

  /** Stops accepting connections. Resolves when all connections have ended, or after `graceMs` at the latest. */
  async close(graceMs: number): Promise<void> {
    await Promise.all(this.listeners.map((listener) => listener.close(graceMs)))
    // Discovery runs until now, because instances can leave the list while connections are still open.
    await this.services.close()
  }

  /** Resets all connections, so that a pending `close` resolves soon. */
  reset(): void {
    for (const listener of this.listeners) listener.resetConnections()
  }
}
