/**
 * Several listeners in one process.
 *
 * Owns: opening them, feeding each with its service's lists for ever, their end. Leaves to others: one listener (`listener.ts`), finding
 * instances (`catalog/discover.ts`).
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
import type { ListenerSettings, ServingSettings } from './settings.ts'

/** The longest pause before a service is looked for again whose looking up failed. Milliseconds. */
const PAUSE_MS_MAX = 30_000

export interface AmbassadorParts {
  readonly client: Keys
  readonly look: LookOptions
  readonly serving: ServingSettings
  readonly log: AgentLog
  readonly cache?: StateCache | undefined
}

export class Ambassador {
  readonly listeners: readonly Listener[]
  readonly #parts: AmbassadorParts
  readonly #over = new AbortController()
  readonly #feeds: Promise<void>[] = []

  constructor(listeners: readonly ListenerSettings[], parts: AmbassadorParts) {
    this.#parts = parts
    this.listeners = listeners.map((settings) => new Listener(settings, parts.serving, parts.log))
  }

  /**
   * Opens all listeners and begins to look for instances; connections that come before the store was read wait.
   * @throws AmbassadorError `MUSTER_AMBASSADOR_LISTEN`; then none is open.
   */
  async open(): Promise<void> {
    try {
      for (const listener of this.listeners) await listener.open()
    } catch (error) {
      await this.close(0)
      throw error
    }
    for (const listener of this.listeners) this.#feeds.push(this.#feed(listener), this.#startFromCache(listener))
  }

  /** Accepts no more; resolves when all connections are over, at the latest after so many milliseconds. */
  async close(graceMs: number): Promise<void> {
    await Promise.all(this.listeners.map((listener) => listener.close(graceMs)))
    // Until then lists matter: instances leave while others drain.
    this.#over.abort()
    await Promise.all(this.#feeds)
  }

  /** Breaks all connections; `close` then resolves soon. */
  reset(): void {
    for (const listener of this.listeners) listener.reset()
  }

  async #startFromCache(listener: Listener): Promise<void> {
    const { cache } = this.#parts
    const cached = cache?.get<InstanceList>(listener.settings.service)
    if (cached === undefined) return
    await pause(CACHE_FALLBACK_MS, this.#over.signal)
    if (listener.list !== undefined || this.#over.signal.aborted) return
    cache?.logUse()
    listener.replace({ ...cached, stale: true })
  }

  async #feed(listener: Listener): Promise<void> {
    const { signal } = this.#over
    const { client, look, log, cache } = this.#parts
    const { service } = listener.settings
    for (let failures = 1; !signal.aborted; failures += 1) {
      try {
        for await (const list of discover(client, service, { ...look, healthyOnly: true, signal })) {
          if (list.stale !== (listener.list?.stale ?? false)) say(log, service, list.stale)
          listener.replace(list)
          if (!list.stale) cache?.set(service, list)
          failures = 1
        }
        return
      } catch (error) {
        log.warn({ err: error, service }, 'cannot look for instances: using the last known ones')
        if (listener.list !== undefined) listener.list = { ...listener.list, stale: true }
      }
      await pause(backoffMs(failures, PAUSE_MS_MAX), signal)
    }
  }
}

function say(log: AgentLog, service: string, isStale: boolean): void {
  if (isStale) log.warn({ service }, 'no server answers: using the last known instances')
  else log.info({ service }, 'a server answers again')
}
