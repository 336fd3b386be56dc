/**
 * Which instances of one service renew their registrations, and which have stopped.
 *
 * Owns: what is a registration, when it is overdue, and what counts as most of them. A renewal makes no event, and a key does not say how often
 * it is renewed. So this learns from how deadlines move between two looks. All times are on the replicated clock.
 */
import { META_NAME, readInstance, UNCONFIRMED_SUFFIX } from '../../catalog/layouts/services.ts'
import { isHiddenName } from '../../store/tree/children.ts'
import type { Node } from '../../store/tree/node.ts'

/** Fewer instances may well die together. */
const LAPSED_MIN = 3
/** An instance is overdue after so many of its intervals without a renewal. */
const INTERVALS_MAX = 1.5
/** muster's agents renew at least so often in a TTL. */
const RENEWALS_PER_TTL = 3
/** Where the interval is not known yet, an instance is overdue for this last part of its TTL. */
const UNKNOWN_PART = 1 / 6
/** The name of a key that was created in order. A place in the queue of a lock holds `host:pid`, which looks like an address. */
const IN_ORDER = /^\d{20}$/

/** The keys of one instance. */
export interface InstanceKeys {
  readonly address: Node
  readonly record: Node | undefined
  readonly markPath: string
}

export interface RenewalCensus {
  /** All that have a TTL and an address. */
  readonly listed: number
  readonly overdue: readonly InstanceKeys[]
  readonly unconfirmed: number
  /** Within the last TTL. */
  readonly expired: number
  /** Of instances that have renewed, or are gone. */
  readonly spentMarks: readonly Node[]
}

interface Seen {
  deadlineMs: number
  ttlMs: number
  /** It is overdue with less left. */
  marginMs: number
  isHeld: boolean
  /** The number of the last look that found it. */
  look: number
}

/** Whether most instances have stopped renewing without deregistering. */
export function isMassExpiry({ listed, overdue, unconfirmed, expired }: RenewalCensus): boolean {
  const lapsed = overdue.length + unconfirmed + expired
  return lapsed >= LAPSED_MIN && 2 * lapsed > listed + expired
}

export class Renewals {
  /** By key. Bounded by the keys that the service has, or had within a TTL. */
  readonly #seen = new Map<string, Seen>()
  /** The values of keys that were no registrations at the last look. Finding that out again would cost an exception for each. */
  #foreign = new Map<string, string | undefined>()
  #looks = 0
  /** The directory of records, as it was when it had no mark. */
  #unmarked: { readonly meta: Node | undefined; readonly size: number | undefined } | undefined

  get hasForeign(): boolean {
    return this.#foreign.size > 0
  }

  look(directory: Node, clockMs: number): RenewalCensus {
    this.#looks += 1
    const meta = directory.children?.get(META_NAME)
    const records = meta?.children
    const marks = this.#marksIn(meta)
    const idOf = ({ key }: Node): string => key.slice(directory.key.length + 1)
    const overdue: InstanceKeys[] = []
    const foreign = new Map<string, string | undefined>()
    let listed = 0
    let unconfirmed = 0
    for (const address of directory.children?.values() ?? []) {
      if (address.deadlineMs === 0 || address.dir) continue
      const isForeign = this.hasForeign && this.#foreign.get(address.key) === address.value
      const seen = isForeign
        ? undefined
        : (this.#seen.get(address.key) ?? this.#meet(idOf(address), address, records?.get(idOf(address)), clockMs))
      if (seen === undefined) {
        foreign.set(address.key, address.value)
        continue
      }
      const mark = marks.size === 0 ? undefined : records?.get(idOf(address) + UNCONFIRMED_SUFFIX)
      // A renewal gives the address a later index than its mark has.
      const isHeld = mark !== undefined && mark.modifiedIndex > address.modifiedIndex
      this.#note(seen, address, isHeld, clockMs)
      listed += 1
      if (isHeld) {
        unconfirmed += 1
        marks.delete(mark)
      } else if (address.deadlineMs - clockMs < seen.marginMs) {
        const id = idOf(address)
        overdue.push({
          address,
          record: records?.get(id),
          markPath: `${directory.key}/${META_NAME}/${id}${UNCONFIRMED_SUFFIX}`,
        })
      }
    }
    this.#foreign = foreign
    const expired = this.#seen.size > listed ? this.#countExpired(clockMs) : 0
    return { listed, overdue, unconfirmed, expired, spentMarks: [...marks] }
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
  #meet(id: string, { key, value, deadlineMs }: Node, record: Node | undefined, clockMs: number): Seen | undefined {
    const instance = isHiddenName(id) || IN_ORDER.test(id) ? undefined : readInstance('', id, value, record?.value)
    if (instance === undefined) return undefined
    // In a record of somebody else, `ttl` may be that of DNS.
    const isAgents = instance.ttl > 0 && instance.since !== ''
    const ttlMs = isAgents ? instance.ttl * 1000 : deadlineMs - clockMs
    const seen = {
      deadlineMs,
      ttlMs,
      marginMs: isAgents ? marginOf(ttlMs, 0) : ttlMs * UNKNOWN_PART,
      isHeld: false,
      look: 0,
    }
    this.#seen.set(key, seen)
    return seen
  }

  #note(seen: Seen, { deadlineMs }: Node, isHeld: boolean, clockMs: number): void {
    if (deadlineMs !== seen.deadlineMs && !isHeld) {
      seen.ttlMs = deadlineMs - clockMs
      const intervalMs = deadlineMs - seen.deadlineMs
      // A hold or an expiry in between says nothing about the interval.
      const isRegular = !seen.isHeld && intervalMs > 0 && intervalMs < seen.ttlMs
      seen.marginMs = isRegular ? marginOf(seen.ttlMs, intervalMs) : Math.min(seen.marginMs, marginOf(seen.ttlMs, 0))
    }
    seen.deadlineMs = deadlineMs
    seen.isHeld = isHeld
    seen.look = this.#looks
  }

  /** One that went before its deadline has deregistered. */
  #countExpired(clockMs: number): number {
    let expired = 0
    for (const [key, { look, deadlineMs, ttlMs }] of this.#seen) {
      if (look === this.#looks) continue
      if (deadlineMs <= clockMs && clockMs < deadlineMs + ttlMs) expired += 1
      else this.#seen.delete(key)
    }
    return expired
  }
}

/** The leader removes marks, so nobody else's key may pass for one. */
function isMark({ key, value = '', deadlineMs }: Node): boolean {
  return key.endsWith(UNCONFIRMED_SUFFIX) && deadlineMs !== 0 && /^[\d-]+T[\d:]+Z$/.test(value)
}

/** Who renews late in its TTL is overdue halfway from there to the end. */
function marginOf(ttlMs: number, seenIntervalMs: number): number {
  const intervalMs = Math.max(seenIntervalMs, ttlMs / RENEWALS_PER_TTL)
  return Math.max(ttlMs - INTERVALS_MAX * intervalMs, (ttlMs - intervalMs) / 2)
}
