/**
 * Runs several ambassador listeners in one process: opens them, keeps the instance list of each up to date, and shuts them down.
 *
 * The ambassador is a TCP proxy that gives a service one fixed address.
 */

import type { InstanceList } from '../../catalog/discover.ts'
import { discover } from '../../catalog/discover.ts'
import type { LookOptions } from '../../catalog/instance-list.ts'
import type { Keys } from '../../client/keys/keys.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import type { AgentLog } from '../log.ts'
import type { StateCache } from '../state-cache.ts'
import { CACHE_FALLBACK_MS } from '../state-cache.ts'
import { Listener } from './listener.ts'
import type { ForwardingSettings, ListenerSettings } from './settings.ts'

/** The longest backoff before a failed service lookup is retried. */
const BACKOFF_MS_MAX = 30_000

export interface AmbassadorOptions {
  readonly client: Keys
  readonly lookup: LookOptions
  readonly forwarding: ForwardingSettings
  readonly log: AgentLog
  readonly cache?: StateCache | undefined
}

export class Ambassador {
  readonly listeners: readonly Listener[]
  readonly #options: AmbassadorOptions
  readonly #shutdown = new AbortController()
  readonly #tasks: Promise<void>[] = []

  constructor(listeners: readonly ListenerSettings[], options: AmbassadorOptions) {
    this.#options = options
    this.listeners = listeners.map((settings) => new Listener(settings, options.forwarding, options.log))
  }

  /**
   * Opens all listeners and starts discovering instances. Connections that arrive before the first list has been read wait for it.
   * @throws AmbassadorError `MUSTER_AMBASSADOR_LISTEN`. In that case no listener stays open.
   */
  async open(): Promise<void> {
    try {
      for (const listener of this.listeners) await listener.open()
    } catch (error) {
      await this.close(0)
      throw error
    }
    for (const listener of this.listeners)
      this.#tasks.push(this.#followService(listener), this.#startFromCache(listener))
  }

  /** Stops accepting connections. Resolves when all connections have ended, or after `graceMs` at the latest. */
  async close(graceMs: number): Promise<void> {
    await Promise.all(this.listeners.map((listener) => listener.close(graceMs)))
    // Discovery runs until now, because instances can leave the list while connections are still open.
    this.#shutdown.abort()
    await Promise.all(this.#tasks)
  }

  /** Resets all connections, so that a pending `close` resolves soon. */
  reset(): void {
    for (const listener of this.listeners) listener.resetConnections()
  }

  async #startFromCache(listener: Listener): Promise<void> {
    const { cache } = this.#options
    const cached = cache?.get<InstanceList>(listener.settings.service)
    if (cached === undefined) return
    await pause(CACHE_FALLBACK_MS, this.#shutdown.signal)
    if (listener.instanceList !== undefined || this.#shutdown.signal.aborted) return
    cache?.logFallbackOnce()
    listener.setInstances({ ...cached, stale: true })
  }

  async #followService(listener: Listener): Promise<void> {
    const { signal } = this.#shutdown
    const { client, lookup, log, cache } = this.#options
    const { service } = listener.settings
    for (let failures = 1; !signal.aborted; failures += 1) {
      try {
        for await (const list of discover(client, service, { ...lookup, healthyOnly: true, signal })) {
          if (list.stale !== (listener.instanceList?.stale ?? false)) logStaleChange(log, service, list.stale)
          listener.setInstances(list)
          if (!list.stale) cache?.set(service, list)
          failures = 1
        }
        return
      } catch (error) {
        log.warn({ err: error, service }, 'cannot look for instances: using the last known ones')
        if (listener.instanceList !== undefined) listener.instanceList = { ...listener.instanceList, stale: true }
      }
      await pause(backoffMs(failures, BACKOFF_MS_MAX), signal)
    }
  }
}

function logStaleChange(log: AgentLog, service: string, isStale: boolean): void {
  if (isStale) log.warn({ service }, 'no server answers: using the last known instances')
  else log.info({ service }, 'a server answers again')
}
