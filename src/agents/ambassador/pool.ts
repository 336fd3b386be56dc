/**
 * The load balancer of one service: picks the instance for the next connection or request, and backs off from instances that fail.
 *
 * It does no I/O, and the caller passes in the time. `balancer.ts` makes the attempts. An HTTP request in flight counts as a connection here.
 */
import assert from 'node:assert'
import { formatAddress } from '../../catalog/names.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import { backoffMs } from '../../platform/backoff.ts'
import type { BalanceAlgorithm } from './settings.ts'

/** One instance at one address. The object is kept for as long as the instance is listed or has connections. */
export interface Backend {
  readonly id: string
  readonly address: string
  instance: ServiceInstance
  /** The instance is in the current list, so it can get new connections. */
  isListed: boolean
  /** Aborts when the instance leaves the list. An instance that comes back gets a new one. */
  listing: AbortController
  /** Open connections, including those that are still connecting. */
  activeConnections: number
  /** Total connections accepted. */
  acceptedCount: number
  /** Total failures. */
  failureCount: number
  consecutiveFailures: number
  /** The backend is skipped until this time. */
  backoffUntilMs: number
  /** The current weight in smooth weighted round robin. The backend with the highest value is next. */
  currentWeight: number
  /** The sequence number of the last `choose` call that picked this backend. */
  lastChoiceNumber: number
}

export class BackendPool {
  readonly #balance: BalanceAlgorithm
  readonly #backoffMsMax: number
  readonly #backends = new Map<string, Backend>()
  #listed: readonly Backend[] = []
  #choiceCount = 0

  constructor(balance: BalanceAlgorithm, backoffMsMax: number) {
    this.#balance = balance
    this.#backoffMsMax = backoffMsMax
  }

  /** The listed backends, and unlisted ones that still have connections. */
  get backends(): Iterable<Backend> {
    return this.#backends.values()
  }

  /** The backends that may get new connections. */
  get listed(): readonly Backend[] {
    return this.#listed
  }

  /** Replaces the instance list. A changed address makes a new backend. UDP instances and those with weight 0 are skipped. */
  replace(instances: readonly ServiceInstance[]): void {
    for (const backend of this.#backends.values()) backend.isListed = false
    for (const instance of instances) {
      if (instance.proto !== 'tcp' || instance.weight === 0) continue
      const address = formatAddress(instance)
      const key = `${instance.id} ${address}`
      const known = this.#backends.get(key)
      if (known === undefined) this.#backends.set(key, newBackend(instance, address))
      else {
        known.instance = instance
        known.isListed = true
        if (known.listing.signal.aborted) known.listing = new AbortController()
      }
    }
    const total = instances.reduce((sum, { weight }) => sum + weight, 0)
    for (const backend of this.#backends.values()) {
      // Clamp the current weight. Otherwise a value built up next to a huge weight would skew the rotation long after that weight is gone.
      backend.currentWeight = Math.max(-total, Math.min(total, backend.currentWeight))
      if (!backend.isListed) backend.listing.abort()
      this.#removeIfUnused(backend)
    }
    this.#listed = [...this.#backends.values()].filter(({ isListed }) => isListed)
  }

  /**
   * Picks the backend for the next connection and counts it as active. Returns undefined if all listed backends were tried.
   * @param tried Backends to skip.
   */
  choose(nowMs: number, tried: ReadonlySet<Backend>, probeMs: number): Backend | undefined {
    const untried = tried.size === 0 ? this.#listed : this.#listed.filter((backend) => !tried.has(backend))
    const chosen = this.#pickByBalance(preferredOf(untried, nowMs)) ?? earliestRetry(untried)
    if (chosen === undefined) return undefined
    this.#choiceCount += 1
    chosen.lastChoiceNumber = this.#choiceCount
    chosen.activeConnections += 1
    // A backend that has failed is probed by one connection at a time.
    if (chosen.consecutiveFailures > 0) chosen.backoffUntilMs = Math.max(chosen.backoffUntilMs, nowMs + probeMs)
    return chosen
  }

  /** The earliest end of a backoff among the listed backends, which may be in the past. Undefined if none is listed. */
  get nextRetryAtMs(): number | undefined {
    return earliestRetry(this.#listed)?.backoffUntilMs
  }

  /** Records that the backend accepted a connection. */
  recordSuccess(backend: Backend): void {
    backend.acceptedCount += 1
    backend.consecutiveFailures = 0
    backend.backoffUntilMs = 0
  }

  /**
   * Records that the backend did not accept a connection, or broke it before any byte was sent.
   * @param failuresBefore Its consecutive failures when it was chosen. So a connection that broke before any byte was sent does not reset
   * them, and connections that fail together count as one.
   */
  recordFailure(backend: Backend, nowMs: number, failuresBefore: number): void {
    backend.failureCount += 1
    backend.consecutiveFailures = Math.max(failuresBefore + 1, backend.consecutiveFailures)
    backend.backoffUntilMs = nowMs + backoffMs(backend.consecutiveFailures, this.#backoffMsMax)
  }

  /** Records that a connection to the backend has ended. */
  release(backend: Backend): void {
    assert(backend.activeConnections > 0, 'a backend must have an active connection when one of its connections ends')
    backend.activeConnections -= 1
    this.#removeIfUnused(backend)
  }

  #removeIfUnused(backend: Backend): void {
    if (!backend.isListed && backend.activeConnections === 0) this.#backends.delete(`${backend.id} ${backend.address}`)
  }

  #pickByBalance(candidates: readonly Backend[]): Backend | undefined {
    return this.#balance === 'least' ? leastConnections(candidates) : weightedRoundRobin(candidates)
  }
}

function newBackend(instance: ServiceInstance, address: string): Backend {
  return {
    id: instance.id,
    address,
    instance,
    isListed: true,
    listing: new AbortController(),
    activeConnections: 0,
    acceptedCount: 0,
    failureCount: 0,
    consecutiveFailures: 0,
    backoffUntilMs: 0,
    currentWeight: 0,
    lastChoiceNumber: 0,
  }
}

/** Of the backends that are not in backoff, those with the lowest priority number. It runs for each request, so it makes one pass. */
function preferredOf(backends: readonly Backend[], nowMs: number): readonly Backend[] {
  const preferred: Backend[] = []
  let lowest = Number.POSITIVE_INFINITY
  for (const backend of backends) {
    const { priority } = backend.instance
    if (backend.backoffUntilMs > nowMs || priority > lowest) continue
    if (priority < lowest) preferred.length = 0
    lowest = priority
    preferred.push(backend)
  }
  return preferred
}

function earliestRetry(backends: readonly Backend[]): Backend | undefined {
  return backends.reduce<Backend | undefined>(
    (best, each) => (best === undefined || each.backoffUntilMs < best.backoffUntilMs ? each : best),
    undefined,
  )
}

/** Smooth weighted round robin: each candidate's current weight grows by its weight, and the total weight is subtracted from the winner's. */
function weightedRoundRobin(candidates: readonly Backend[]): Backend | undefined {
  let total = 0
  let best: Backend | undefined
  for (const candidate of candidates) {
    candidate.currentWeight += candidate.instance.weight
    total += candidate.instance.weight
    if (best === undefined || candidate.currentWeight > best.currentWeight) best = candidate
  }
  if (best !== undefined) best.currentWeight -= total
  return best
}

function leastConnections(candidates: readonly Backend[]): Backend | undefined {
  const load = ({ activeConnections, instance }: Backend): number => activeConnections / instance.weight
  return candidates.reduce<Backend | undefined>((best, each) => {
    if (best === undefined) return each
    const difference = load(each) - load(best)
    return difference < 0 || (difference === 0 && each.lastChoiceNumber < best.lastChoiceNumber) ? each : best
  }, undefined)
}
