/**
 * Which instances of one service renew their registrations, and which have stopped.
 *
 * Owns: what is a registration, and the count. Leaves to others: the times of one instance (`lease.ts`), what follows (`last-resort.ts`).
 */

import { META_NAME, readInstance, UNCONFIRMED_SUFFIX } from '../../catalog/layouts/services.ts'
import { ReadBudget } from '../../catalog/read-budget.ts'
import { isRoutable, type ServiceInstance } from '../../catalog/record.ts'
import type { EventHistory } from '../../store/events/history.ts'
import { isHiddenName } from '../../store/tree/children.ts'
import type { Node } from '../../store/tree/node.ts'
import { Calm } from './calm.ts'
import { Lease } from './lease.ts'

/** The name of a key that was created in order. A place in the queue of a lock holds `host:pid`, which looks like an address. */
const IN_ORDER = /^\d{20}$/

export interface SilentInstance {
  readonly address: Node
  readonly record: Node | undefined
  readonly markPath: string
  readonly lease: Pick<Lease, 'ttlMs' | 'ownDeadlineMs' | 'wasHeld'>
}

/** One service at one moment. */
export class Census {
  /** Confirmed by a renewal. */
  renewing = 0
  /** Of these, those whose next renewal should have come. */
  late = 0
  /** Confirmed too, but never held: permanent instances, and addresses that may be locks. */
  others = 0
  /** For how long it has had a confirmed instance, without a break. */
  confirmedForMs = 0
  /** The smallest `Lease.marginMs` among the instances that may still need a hold. */
  shortestMarginMs = Number.POSITIVE_INFINITY
  readonly overdue: SilentInstance[] = []
  readonly held: SilentInstance[] = []
  /** Of these, those whose own TTL still runs. The others are no evidence of what happens now. */
  newlyHeld = 0
  /** Gone without deregistering, within the last TTL. */
  expired = 0
  /** Those whose hold has run out since the last look. */
  givenUp = 0
  /** Of instances that have renewed, or are gone. */
  spentMarks: readonly Node[] = []
}

/** Of one service. A look goes through all of them in one step. */
const LEASES_MAX = 50_000

export class Renewals {
  /** By key. Bounded by the keys that the service has, or had within a TTL. */
  readonly #leases = new Map<string, Lease>()
  /** Keys that are no instances. Finding that out again would mean parsing each. */
  readonly #foreign = new WeakSet<Node>()
  #looks = 0
  #confirmedSinceMs: number | undefined
  /** The directory of records, as it was when it had no mark. */
  #unmarked: { readonly meta: Node | undefined; readonly size: number | undefined } | undefined
  /** The last look found no key with a TTL, and none is remembered. */
  isIdle = true
  #calm: { readonly proof: Calm; readonly census: Census } | undefined

  /** Of the present look. */
  #budget = new ReadBudget()

  get size(): number {
    return this.#leases.size
  }

  /** The census is empty until all instances have been read, which may take several looks. Undefined: there are more than `leasesMax`. */
  look(directory: Node, clockMs: number, history: EventHistory, leasesMax: number): Census | undefined {
    if (countsMore(directory, Math.min(leasesMax, LEASES_MAX))) return undefined
    if (this.#calm !== undefined) {
      const { proof, census } = this.#calm
      if (proof.lasts(directory, clockMs)) return census
      for (const lease of this.#leases.values()) lease.skipTo(proof.earliestDeadlineMs)
    }
    this.#budget = new ReadBudget()
    const census = this.#count(directory, clockMs, history)
    if (this.#budget.isSpent) {
      this.#calm = undefined
      return new Census()
    }
    const proof = this.#calmOf(directory, census)
    this.#calm = proof?.lasts(directory, clockMs) === true ? { proof, census } : undefined
    return census
  }

  /** Only with muster's agents, whose records state the TTL. That of others is learnt by watching each renewal. */
  #calmOf(directory: Node, { renewing, late, givenUp, spentMarks }: Census): Calm | undefined {
    if (renewing === 0 || renewing < this.#leases.size || late + givenUp + spentMarks.length > 0) return undefined
    let marginMs = 0
    for (const lease of this.#leases.values()) {
      if (!lease.isOfAgent) return undefined
      marginMs = Math.max(marginMs, lease.marginMs)
    }
    return new Calm(directory, marginMs)
  }

  #count(directory: Node, clockMs: number, history: EventHistory): Census {
    this.#looks += 1
    this.isIdle = this.#leases.size === 0
    const marks = this.#marksIn(directory.children?.get(META_NAME))
    const census = new Census()
    let found = 0
    for (const address of directory.children?.values() ?? []) {
      if (address.deadlineMs === 0 || address.dir) continue
      this.isIdle = false
      const known = this.#leases.get(address.key)
      const lease = known?.isFor(address) === true ? known : this.#meet(directory, address, clockMs)
      if (lease === undefined) continue
      const mark = marks.size === 0 ? undefined : metaOf(directory, address, UNCONFIRMED_SUFFIX)
      // A renewal gives the address a later index than its mark has.
      const isHeld = mark !== undefined && mark.modifiedIndex > address.modifiedIndex
      if (isHeld) marks.delete(mark)
      lease.note(address, isHeld, clockMs, history)
      lease.look = this.#looks
      found += 1
      count(census, directory, address, lease, clockMs)
    }
    if (this.#leases.size > found) this.#countGone(census, clockMs)
    const isInDoubt = census.overdue.length + census.held.length > 0
    if (isInDoubt && this.#hasPermanent(directory)) census.others += 1
    this.#confirmedSinceMs = census.renewing + census.others > 0 ? (this.#confirmedSinceMs ?? clockMs) : undefined
    census.confirmedForMs = clockMs - (this.#confirmedSinceMs ?? clockMs)
    census.spentMarks = [...marks]
    return census
  }

  /** A new mark makes the directory larger, and a removal replaces its node. Without either the records need not be looked at. */
  #marksIn(meta: Node | undefined): Set<Node> {
    const size = meta?.children?.size
    const isAsBefore = this.#unmarked?.meta === meta && this.#unmarked?.size === size
    const marks = new Set(isAsBefore ? [] : [...(meta?.children?.values() ?? [])].filter(isMark))
    this.#unmarked = marks.size === 0 ? { meta, size } : undefined
    return marks
  }

  /** Undefined: the key is no registration. */
  #meet(directory: Node, address: Node, clockMs: number): Lease | undefined {
    const instance = this.#read(directory, address)
    if (instance === undefined) return undefined
    const lease = new Lease(instance, metaOf(directory, address) !== undefined, address.deadlineMs - clockMs)
    this.#leases.set(address.key, lease)
    return lease
  }

  #hasPermanent(directory: Node): boolean {
    for (const node of directory.children?.values() ?? []) {
      const instance = node.deadlineMs === 0 && !node.dir ? this.#read(directory, node) : undefined
      if (instance !== undefined && isRoutable(instance)) return true
    }
    return false
  }

  #read(directory: Node, node: Node): ServiceInstance | undefined {
    const id = idOf(directory, node)
    if (this.#foreign.has(node) || isHiddenName(id) || IN_ORDER.test(id)) return undefined
    const record = metaOf(directory, node)?.value
    if (!this.#budget.take(node.value, record)) return undefined
    const instance = readInstance('', id, node.value, record)
    if (instance === undefined) this.#foreign.add(node)
    return instance
  }

  /** One that went before its deadline has deregistered. */
  #countGone(census: Census, clockMs: number): void {
    for (const [key, lease] of this.#leases) {
      if (lease.look === this.#looks) continue
      const { ownDeadlineMs, ttlMs, isHeld } = lease
      const isRecent = ownDeadlineMs <= clockMs && clockMs < ownDeadlineMs + ttlMs
      if (isRecent && !isHeld && !lease.mayBeLock) census.expired += 1
      else this.#leases.delete(key)
      if (isHeld && lease.deadlineMs <= clockMs) census.givenUp += 1
    }
  }
}

/** Whether a directory has more keys with a TTL than that. */
function countsMore({ children }: Node, max: number): boolean {
  if (children === undefined || children.size <= max) return false
  let found = 0
  for (const { deadlineMs } of children.values()) if (deadlineMs !== 0 && ++found > max) return true
  return false
}

function count(census: Census, directory: Node, address: Node, lease: Lease, clockMs: number): void {
  if (!lease.isHeld && !lease.mayBeLock) census.shortestMarginMs = Math.min(census.shortestMarginMs, lease.marginMs)
  if (lease.isHeld) {
    census.held.push(silentOf(directory, address, lease))
    if (clockMs < lease.ownDeadlineMs) census.newlyHeld += 1
  } else if (lease.mayBeLock) {
    if (!lease.isLate(clockMs)) census.others += 1
  } else if (lease.isOverdue(clockMs)) {
    census.overdue.push(silentOf(directory, address, lease))
  } else {
    census.renewing += 1
    if (lease.isLate(clockMs)) census.late += 1
  }
}

function silentOf(directory: Node, address: Node, lease: Lease): SilentInstance {
  const markPath = `${directory.key}/${META_NAME}/${idOf(directory, address)}${UNCONFIRMED_SUFFIX}`
  return { address, lease, markPath, record: metaOf(directory, address) }
}

function idOf(directory: Node, { key }: Node): string {
  return key.slice(directory.key.length + 1)
}

function metaOf(directory: Node, address: Node, suffix = ''): Node | undefined {
  return directory.children?.get(META_NAME)?.children?.get(idOf(directory, address) + suffix)
}

/** The leader removes marks, so nobody else's key may pass for one. */
function isMark({ key, value = '', deadlineMs }: Node): boolean {
  return key.endsWith(UNCONFIRMED_SUFFIX) && deadlineMs !== 0 && /^[\d-]+T[\d:]+Z$/.test(value)
}
