/**
 * Counts which instances of one service are renewing their registrations, and which have stopped.
 *
 * An instance has an address key with a TTL, and may have a record with its metadata. An instance that has stopped renewing may be held:
 * the leader extends its TTL and writes a marker key beside its record. `lease.ts` tracks the timing of one instance. `hold-policy.ts` acts
 * on the counts.
 */

import { META_NAME, readInstance, UNCONFIRMED_SUFFIX } from '../../catalog/layouts/services.ts'
import { ReadBudget } from '../../catalog/read-budget.ts'
import { isRoutable, type ServiceInstance } from '../../catalog/record.ts'
import type { EventHistory } from '../../store/events/history.ts'
import { isHiddenName } from '../../store/tree/children.ts'
import type { Node } from '../../store/tree/node.ts'
import { DeadlineCache } from './deadline-cache.ts'
import { Lease } from './lease.ts'

/** The name of an in-order key. A lock's queue entries are such keys, and their value `host:pid` looks like an address. */
const IN_ORDER_KEY = /^\d{20}$/

export interface LapsedInstance {
  /** The key that holds the instance's address. */
  readonly address: Node
  /** The key that holds the instance's metadata, if there is one. */
  readonly record: Node | undefined
  /** The path of the key that marks the instance as unconfirmed. */
  readonly markerPath: string
  readonly lease: Pick<Lease, 'ttlMs' | 'unheldDeadlineMs' | 'nearlyOverdueAfterMs' | 'wasHeld'>
}

/** The result of one scan of a service. */
export class RenewalStats {
  /** Instances confirmed by a renewal. */
  renewing = 0
  /** The renewing instances that will soon be overdue. */
  nearlyOverdue = 0
  /** Instances that count as confirmed but are never held: permanent instances, and addresses that may be locks. */
  confirmedWithoutLease = 0
  /** How long the service has continuously had a confirmed instance. */
  confirmedForMs = 0
  /** The smallest `Lease.marginMs` among the instances that may still need a hold. */
  shortestMarginMs = Number.POSITIVE_INFINITY
  readonly overdue: LapsedInstance[] = []
  readonly held: LapsedInstance[] = []
  /** The held instances whose own TTL has not ended yet. Older holds are not evidence of a current outage. */
  newlyHeld = 0
  /** Instances that expired without deregistering, within the last TTL. */
  expired = 0
  /** Instances whose hold has expired since the last scan. */
  holdsExpired = 0
  /** The marker keys of instances that have renewed or are gone. */
  obsoleteMarkers: readonly Node[] = []
}

/** The limit for one service. A scan visits all its leases without yielding. */
const LEASES_MAX = 50_000

export class RenewalTracker {
  /** By key. Bounded by the keys that the service has, or had within a TTL. */
  readonly #leases = new Map<string, Lease>()
  /** Keys that are not instances, cached to avoid parsing them again. */
  readonly #nonInstances = new WeakSet<Node>()
  #scanCount = 0
  #confirmedSinceMs: number | undefined
  /** The node and size of the records directory when it last had no marker keys. */
  #markerFreeDirectory: { readonly meta: Node | undefined; readonly size: number | undefined } | undefined
  /** The last scan found no key with a TTL, and no lease is tracked. */
  isIdle = true
  #cached: { readonly cache: DeadlineCache; readonly stats: RenewalStats } | undefined

  /** The read budget of the current scan. */
  #budget = new ReadBudget()

  get size(): number {
    return this.#leases.size
  }

  /**
   * The stats are empty until all instances have been read, which may take several scans. Returns undefined if there are more than
   * `leasesMax` instances.
   */
  scan(directory: Node, clockMs: number, history: EventHistory, leasesMax: number): RenewalStats | undefined {
    if (hasMoreTtlKeysThan(directory, Math.min(leasesMax, LEASES_MAX))) return undefined
    if (this.#cached !== undefined) {
      const { cache, stats } = this.#cached
      if (cache.isStillValid(directory, clockMs)) return stats
      for (const lease of this.#leases.values()) lease.recordUnobservedRenewals(cache.earliestDeadlineMs)
    }
    this.#budget = new ReadBudget()
    const stats = this.#count(directory, clockMs, history)
    if (this.#budget.isExhausted) {
      this.#cached = undefined
      return new RenewalStats()
    }
    const cache = this.#createDeadlineCache(directory, stats)
    this.#cached = cache?.isStillValid(directory, clockMs) === true ? { cache, stats } : undefined
    return stats
  }

  /** Caching works only for muster's agents, whose records state the TTL. Other TTLs are inferred by observing each renewal. */
  #createDeadlineCache(
    directory: Node,
    { renewing, nearlyOverdue, holdsExpired, obsoleteMarkers }: RenewalStats,
  ): DeadlineCache | undefined {
    if (renewing === 0 || renewing < this.#leases.size || nearlyOverdue + holdsExpired + obsoleteMarkers.length > 0)
      return undefined
    let marginMs = 0
    for (const lease of this.#leases.values()) {
      if (!lease.isFromAgent) return undefined
      marginMs = Math.max(marginMs, lease.marginMs)
    }
    return new DeadlineCache(directory, marginMs)
  }

  #count(directory: Node, clockMs: number, history: EventHistory): RenewalStats {
    this.#scanCount += 1
    this.isIdle = this.#leases.size === 0
    const markers = this.#markersIn(directory.children?.get(META_NAME))
    const stats = new RenewalStats()
    let found = 0
    for (const address of directory.children?.values() ?? []) {
      if (address.deadlineMs === 0 || address.dir) continue
      this.isIdle = false
      const known = this.#leases.get(address.key)
      const lease = known?.matches(address) === true ? known : this.#createLease(directory, address, clockMs)
      if (lease === undefined) continue
      const marker = markers.size === 0 ? undefined : recordNodeOf(directory, address, UNCONFIRMED_SUFFIX)
      // A renewal gives the address key a later index than its marker key.
      const isHeld = marker !== undefined && marker.modifiedIndex > address.modifiedIndex
      if (isHeld) markers.delete(marker)
      lease.update(address, isHeld, clockMs, history)
      lease.lastScanNumber = this.#scanCount
      found += 1
      countInstance(stats, directory, address, lease, clockMs)
    }
    if (this.#leases.size > found) this.#countRemoved(stats, clockMs)
    const hasLapsed = stats.overdue.length + stats.held.length > 0
    if (hasLapsed && this.#hasPermanentInstance(directory)) stats.confirmedWithoutLease += 1
    this.#confirmedSinceMs =
      stats.renewing + stats.confirmedWithoutLease > 0 ? (this.#confirmedSinceMs ?? clockMs) : undefined
    stats.confirmedForMs = clockMs - (this.#confirmedSinceMs ?? clockMs)
    stats.obsoleteMarkers = [...markers]
    return stats
  }

  /** A new marker key increases the directory's size, and a removal replaces its node. If neither happened, the records are not scanned. */
  #markersIn(meta: Node | undefined): Set<Node> {
    const size = meta?.children?.size
    const isUnchanged = this.#markerFreeDirectory?.meta === meta && this.#markerFreeDirectory?.size === size
    const markers = new Set(isUnchanged ? [] : [...(meta?.children?.values() ?? [])].filter(isHoldMarker))
    this.#markerFreeDirectory = markers.size === 0 ? { meta, size } : undefined
    return markers
  }

  /** Returns undefined if the key is not a registration. */
  #createLease(directory: Node, address: Node, clockMs: number): Lease | undefined {
    const instance = this.#readInstance(directory, address)
    if (instance === undefined) return undefined
    const lease = new Lease(instance, recordNodeOf(directory, address) !== undefined, address.deadlineMs - clockMs)
    this.#leases.set(address.key, lease)
    return lease
  }

  #hasPermanentInstance(directory: Node): boolean {
    for (const node of directory.children?.values() ?? []) {
      const instance = node.deadlineMs === 0 && !node.dir ? this.#readInstance(directory, node) : undefined
      if (instance !== undefined && isRoutable(instance)) return true
    }
    return false
  }

  #readInstance(directory: Node, node: Node): ServiceInstance | undefined {
    const id = idOf(directory, node)
    if (this.#nonInstances.has(node) || isHiddenName(id) || IN_ORDER_KEY.test(id)) return undefined
    const record = recordNodeOf(directory, node)?.value
    if (!this.#budget.take(node.value, record)) return undefined
    const instance = readInstance('', id, node.value, record)
    if (instance === undefined) this.#nonInstances.add(node)
    return instance
  }

  /** An instance that disappeared before its deadline has deregistered. */
  #countRemoved(stats: RenewalStats, clockMs: number): void {
    for (const [key, lease] of this.#leases) {
      if (lease.lastScanNumber === this.#scanCount) continue
      const { unheldDeadlineMs, ttlMs, isHeld } = lease
      const isRecent = unheldDeadlineMs <= clockMs && clockMs < unheldDeadlineMs + ttlMs
      if (isRecent && !isHeld && !lease.mayBeLock) stats.expired += 1
      else this.#leases.delete(key)
      if (isHeld && lease.deadlineMs <= clockMs) stats.holdsExpired += 1
    }
  }
}

/** Whether a directory has more than `max` keys with a TTL. */
function hasMoreTtlKeysThan({ children }: Node, max: number): boolean {
  if (children === undefined || children.size <= max) return false
  let found = 0
  for (const { deadlineMs } of children.values()) if (deadlineMs !== 0 && ++found > max) return true
  return false
}

function countInstance(stats: RenewalStats, directory: Node, address: Node, lease: Lease, clockMs: number): void {
  if (!lease.isHeld && !lease.mayBeLock) stats.shortestMarginMs = Math.min(stats.shortestMarginMs, lease.marginMs)
  if (lease.isHeld) {
    stats.held.push(lapsedInstanceOf(directory, address, lease))
    if (clockMs < lease.unheldDeadlineMs) stats.newlyHeld += 1
  } else if (lease.mayBeLock) {
    if (!lease.isNearlyOverdue(clockMs)) stats.confirmedWithoutLease += 1
  } else if (lease.isOverdue(clockMs)) {
    stats.overdue.push(lapsedInstanceOf(directory, address, lease))
  } else {
    stats.renewing += 1
    if (lease.isNearlyOverdue(clockMs)) stats.nearlyOverdue += 1
  }
}

function lapsedInstanceOf(directory: Node, address: Node, lease: Lease): LapsedInstance {
  const markerPath = `${directory.key}/${META_NAME}/${idOf(directory, address)}${UNCONFIRMED_SUFFIX}`
  return { address, lease, markerPath, record: recordNodeOf(directory, address) }
}

function idOf(directory: Node, { key }: Node): string {
  return key.slice(directory.key.length + 1)
}

function recordNodeOf(directory: Node, address: Node, suffix = ''): Node | undefined {
  return directory.children?.get(META_NAME)?.children?.get(idOf(directory, address) + suffix)
}

/** The leader deletes marker keys, so a user's key must never be mistaken for one. */
function isHoldMarker({ key, value = '', deadlineMs }: Node): boolean {
  return key.endsWith(UNCONFIRMED_SUFFIX) && deadlineMs !== 0 && /^[\d-]+T[\d:]+Z$/.test(value)
}
