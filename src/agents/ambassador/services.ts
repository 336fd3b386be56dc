/**
 * Keeps a balancer for each service that is in use, and its instance list up to date.
 *
 * A service with a listener of its own is followed from the start. On a port for all services, the first request for a service starts that.
 */

import { discover, type InstanceList } from '../../catalog/discover.ts'
import type { LookOptions } from '../../catalog/instance-list.ts'
import type { Keys } from '../../client/keys/keys.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import { messageOf } from '../../platform/coded-error.ts'
import type { AgentLog } from '../log.ts'
import { FailoverGrace } from '../outage.ts'
import { CACHE_FALLBACK_MS, type StateCache } from '../state-cache.ts'
import { Balancer } from './balancer.ts'
import type { ForwardingSettings } from './settings.ts'

/** The most services that are followed on demand. Each takes two connections to a member. */
export const SERVICES_MAX = 256
/** How long the first requests for a service wait for its list, even with a shorter `--wait`. It leaves time for the cache. */
const FIRST_LIST_MS = CACHE_FALLBACK_MS + 1_000
/** The longest backoff before a failed service lookup is retried. */
const BACKOFF_MS_MAX = 30_000

export interface ServicesOptions {
  readonly client: Keys
  readonly lookup: LookOptions
  readonly forwarding: ForwardingSettings
  readonly log: AgentLog
  readonly cache?: StateCache | undefined
}

interface FollowedService {
  readonly balancer: Balancer
  readonly stop: AbortController
  readonly isOnDemand: boolean
  usedAtMs: number
  /** The store has refused a lookup, as it does if the login may not read this service. */
  wasRefused: boolean
}

export class Services {
  readonly #options: ServicesOptions
  readonly #followed = new Map<string, FollowedService>()
  readonly #tasks = new Set<Promise<unknown>>()

  constructor(options: ServicesOptions) {
    this.#options = options
  }

  get balancers(): readonly Balancer[] {
    return [...this.#followed.values()].map(({ balancer }) => balancer)
  }

  /** Follows a service until the end. */
  keep(service: string): Balancer {
    return (this.#followed.get(service) ?? this.#follow(service, false)).balancer
  }

  /** Returns the balancer for one request, or undefined if too many services are in use. Call `release` after the request. */
  acquire(service: string): Balancer | undefined {
    const followed = this.#followed.get(service) ?? (this.#makeRoom() ? this.#follow(service, true) : undefined)
    if (followed !== undefined) followed.usedAtMs = performance.now()
    return followed?.balancer
  }

  /** Forgets a service of which the store shows no instance. So a wrong or forbidden name costs nothing after its request. */
  release({ service, instanceList, activeCalls }: Balancer): void {
    const followed = this.#followed.get(service)
    if (activeCalls > 0 || !followed?.isOnDemand) return
    const isEmpty = instanceList?.stale === false && instanceList.instances.length === 0
    if (isEmpty || (instanceList === undefined && followed.wasRefused)) this.#forget(followed)
  }

  async close(): Promise<void> {
    for (const { balancer, stop } of this.#followed.values()) {
      stop.abort()
      balancer.close()
    }
    await Promise.all(this.#tasks)
  }

  /** At the limit, forgets an idle service: one without instances if possible, and otherwise the least recently used. */
  #makeRoom(): boolean {
    if (this.#followed.size < SERVICES_MAX) return true
    const idle = [...this.#followed.values()]
      .filter(({ isOnDemand, balancer }) => isOnDemand && balancer.activeCalls === 0)
      .sort((one, other) => one.usedAtMs - other.usedAtMs)
    const unwanted = idle.find(({ balancer }) => balancer.pool.listed.length === 0) ?? idle[0]
    if (unwanted !== undefined) this.#forget(unwanted)
    return unwanted !== undefined
  }

  #forget({ balancer, stop }: FollowedService): void {
    stop.abort()
    balancer.close()
    this.#followed.delete(balancer.service)
    this.#options.cache?.set(balancer.service, undefined)
  }

  #follow(service: string, isOnDemand: boolean): FollowedService {
    const { forwarding, log } = this.#options
    const balancer = new Balancer(service, forwarding, log, isOnDemand ? FIRST_LIST_MS : 0)
    const stop = new AbortController()
    const followed = { balancer, stop, isOnDemand, usedAtMs: 0, wasRefused: false }
    this.#followed.set(service, followed)
    const task = Promise.all([this.#watch(followed), this.#startFromCache(balancer, stop.signal)])
    this.#tasks.add(task)
    void task.then(() => this.#tasks.delete(task))
    return followed
  }

  async #startFromCache(balancer: Balancer, signal: AbortSignal): Promise<void> {
    const { cache } = this.#options
    const cached = cache?.get<InstanceList>(balancer.service)
    if (cached === undefined) return
    await pause(CACHE_FALLBACK_MS, signal)
    if (balancer.instanceList !== undefined || signal.aborted) return
    cache?.logFallbackOnce()
    balancer.setInstances({ ...cached, stale: true })
  }

  async #watch(followed: FollowedService): Promise<void> {
    const { balancer } = followed
    const { signal } = followed.stop
    const { client, lookup, log, cache } = this.#options
    const { service } = balancer
    using grace = new FailoverGrace()
    for (let failures = 1; !signal.aborted; failures += 1) {
      try {
        for await (const list of discover(client, service, { ...lookup, healthyOnly: true, signal })) {
          if (signal.aborted) return
          if (list.stale !== (balancer.instanceList?.stale ?? false)) logStaleChange(log, grace, service, list.stale)
          balancer.setInstances(list)
          if (!list.stale) cache?.set(service, list)
          failures = 1
        }
        return
      } catch (error) {
        followed.wasRefused = true
        log.warn({ service, reason: messageOf(error) }, 'cannot look for instances: using the last known ones')
        if (balancer.instanceList !== undefined) balancer.instanceList = { ...balancer.instanceList, stale: true }
      }
      await pause(backoffMs(failures, BACKOFF_MS_MAX), signal)
    }
  }
}

function logStaleChange(log: AgentLog, grace: FailoverGrace, service: string, isStale: boolean): void {
  if (isStale) grace.fail(() => log.warn({ service }, 'no server answers: using the last known instances'))
  else if (grace.end()) log.info({ service }, 'a server answers again')
}
