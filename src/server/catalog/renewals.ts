/**
 * Counts which instances of one service are renewing their registrations, and which have stopped.
 *
 * `lease.ts` tracks the timing of one instance. `hold-policy.ts` acts on the counts.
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
  readonly address: Node
  readonly record: Node | undefined
  readonly markPath: string
  readonly lease: Pick<Lease, 'ttlMs' | 'ownDeadlineMs' | 'wasHeld'>
}

/** The result of one scan of a service. */
export class RenewalStats {
  /** Instances confirmed by a renewal. */
  renewing = 0
  /** The renewing instances whose next renewal is late. */
  late = 0
  /** Instances that count as confirmed but are never held: permanent instances, and addresses that may be locks. */
  others = 0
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
  obsoleteMarks: readonly Node[] = []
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
  #unmarked: { readonly meta: Node | undefined; readonly size: number | undefined } | undefined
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
      for (const lease of this.#leases.values()) lease.skipTo(cache.earliestDeadlineMs)
    }
    this.#budget = new ReadBudget()
    const stats = this.#count(directory, clockMs, history)
    if (this.#budget.isSpent) {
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
    { renewing, late, holdsExpired, obsoleteMarks }: RenewalStats,
  ): DeadlineCache | undefined {
    if (renewing === 0 || renewing < this.#leases.size || late + holdsExpired + obsoleteMarks.length > 0)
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
    const marks = this.#marksIn(directory.children?.get(META_NAME))
    const stats = new RenewalStats()
    let found = 0
    for (const address of directory.children?.values() ?? []) {
      if (address.deadlineMs === 0 || address.dir) continue
      this.isIdle = false
      const known = this.#leases.get(address.key)
      const lease = known?.matches(address) === true ? known : this.#createLease(directory, address, clockMs)
      if (lease === undefined) continue
      const mark = marks.size === 0 ? undefined : metaOf(directory, address, UNCONFIRMED_SUFFIX)
      // A renewal gives the address key a later index than its marker key.
      const isHeld = mark !== undefined && mark.modifiedIndex > address.modifiedIndex
      if (isHeld) marks.delete(mark)
      lease.update(address, isHeld, clockMs, history)
      lease.lastScan = this.#scanCount
      found += 1
      countInstance(stats, directory, address, lease, clockMs)
    }
    if (this.#leases.size > found) this.#countGone(stats, clockMs)
    const hasLapsed = stats.overdue.length + stats.held.length > 0
    if (hasLapsed && this.#hasPermanent(directory)) stats.others += 1
    this.#confirmedSinceMs = stats.renewing + stats.others > 0 ? (this.#confirmedSinceMs ?? clockMs) : undefined
    stats.confirmedForMs = clockMs - (this.#confirmedSinceMs ?? clockMs)
    stats.obsoleteMarks = [...marks]
    return stats
  }

  /** A new marker key increases the directory's size, and a removal replaces its node. If neither happened, the records are not scanned. */
  #marksIn(meta: Node | undefined): Set<Node> {
    const size = meta?.children?.size
    const isUnchanged = this.#unmarked?.meta === meta && this.#unmarked?.size === size
    const marks = new Set(isUnchanged ? [] : [...(meta?.children?.values() ?? [])].filter(isMark))
    this.#unmarked = marks.size === 0 ? { meta, size } : undefined
    return marks
  }

  /** Returns undefined if the key is not a registration. */
  #createLease(directory: Node, address: Node, clockMs: number): Lease | undefined {
    const instance = this.#readInstance(directory, address)
    if (instance === undefined) return undefined
    const lease = new Lease(instance, metaOf(directory, address) !== undefined, address.deadlineMs - clockMs)
    this.#leases.set(address.key, lease)
    return lease
  }

  #hasPermanent(directory: Node): boolean {
    for (const node of directory.children?.values() ?? []) {
      const instance = node.deadlineMs === 0 && !node.dir ? this.#readInstance(directory, node) : undefined
      if (instance !== undefined && isRoutable(instance)) return true
    }
    return false
  }

  #readInstance(directory: Node, node: Node): ServiceInstance | undefined {
    const id = idOf(directory, node)
    if (this.#nonInstances.has(node) || isHiddenName(id) || IN_ORDER_KEY.test(id)) return undefined
    const record = metaOf(directory, node)?.value
    if (!this.#budget.take(node.value, record)) return undefined
    const instance = readInstance('', id, node.value, record)
    if (instance === undefined) this.#nonInstances.add(node)
    return instance
  }

  /** An instance that disappeared before its deadline has deregistered. */
  #countGone(stats: RenewalStats, clockMs: number): void {
    for (const [key, lease] of this.#leases) {
      if (lease.lastScan === this.#scanCount) continue
      const { ownDeadlineMs, ttlMs, isHeld } = lease
      const isRecent = ownDeadlineMs <= clockMs && clockMs < ownDeadlineMs + ttlMs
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
    if (clockMs < lease.ownDeadlineMs) stats.newlyHeld += 1
  } else if (lease.mayBeLock) {
    if (!lease.isLate(clockMs)) stats.others += 1
  } else if (lease.isOverdue(clockMs)) {
    stats.overdue.push(lapsedInstanceOf(directory, address, lease))
  } else {
    stats.renewing += 1
    if (lease.isLate(clockMs)) stats.late += 1
  }
}

function lapsedInstanceOf(directory: Node, address: Node, lease: Lease): LapsedInstance {
  const markPath = `${directory.key}/${META_NAME}/${idOf(directory, address)}${UNCONFIRMED_SUFFIX}`
  return { address, lease, markPath, record: metaOf(directory, address) }
}

function idOf(directory: Node, { key }: Node): string {
  return key.slice(directory.key.length + 1)
}

function metaOf(directory: Node, address: Node, suffix = ''): Node | undefined {
  return directory.children?.get(META_NAME)?.children?.get(idOf(directory, address) + suffix)
}

/** The leader deletes marker keys, so a user's key must never be mistaken for one. */
function isMark({ key, value = '', deadlineMs }: Node): boolean {
  return key.endsWith(UNCONFIRMED_SUFFIX) && deadlineMs !== 0 && /^[\d-]+T[\d:]+Z$/.test(value)
}
