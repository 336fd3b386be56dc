/**
 * Tracks the TTL of one instance's address key across scans: whether its renewal is overdue or nearly so, and whether the key may be a
 * lock.
 *
 * A renewal emits no event, and a key does not record its renewal interval, so the interval is inferred from how the deadline moves. All
 * times are on the replicated clock. A hold is an extension of the TTL by the leader, which keeps an instance listed during a mass expiry.
 */
import type { ServiceInstance } from '../../catalog/record.ts'
import type { EventHistory } from '../../store/events/history.ts'
import type { Node } from '../../store/tree/node.ts'

/** An instance is overdue after this many renewal intervals without a renewal. */
const OVERDUE_AFTER_INTERVALS = 1.5
/** An instance is nearly overdue after this fraction of the time until it is overdue. */
const NEARLY_OVERDUE_FRACTION = 3 / 4
/** muster's agents renew at least this many times per TTL. */
const RENEWALS_PER_TTL = 3
/** While the renewal interval is unknown, an instance is overdue during this last fraction of its TTL. */
const DEFAULT_MARGIN_FRACTION = 1 / 6

export class Lease {
  /** The instance's record (the key with its metadata) was written by one of muster's agents. */
  readonly isFromAgent: boolean
  ttlMs: number
  /** When the key expires, including any hold. */
  deadlineMs = 0
  /** When the key would expire without the hold. 0 if it was already held at this member's first scan. */
  unheldDeadlineMs = 0
  isHeld = false
  /** This member has seen the instance held, now or earlier. */
  wasHeld = false
  /** The number of the last scan that found the key. */
  lastScanNumber = 0
  /** The instance is overdue when less than this remains of its TTL. */
  marginMs: number
  /** `record` if the instance has a record. Otherwise the action that created its key, if known. */
  #origin: 'record' | 'set' | 'create' | undefined
  #createdIndex = 0
  /** The previous scan saw the key, so a new deadline reveals its TTL and renewal interval. */
  #wasSeenLastScan = false

  constructor(instance: ServiceInstance, hasRecord: boolean, remainingMs: number) {
    // In a record written by another tool, `ttl` may be the DNS TTL.
    this.isFromAgent = instance.ttl > 0 && instance.since !== ''
    this.ttlMs = this.isFromAgent ? instance.ttl * 1000 : remainingMs
    this.marginMs = this.isFromAgent ? marginOf(this.ttlMs, 0) : this.ttlMs * DEFAULT_MARGIN_FRACTION
    this.#origin = hasRecord || this.isFromAgent ? 'record' : undefined
  }

  /** True when in doubt. Holding a lock blocks its waiters, while an address that is not held just expires as it would in etcd. */
  get mayBeLock(): boolean {
    return this.#origin === 'create' || this.#origin === undefined
  }

  /** Whether this lease still describes the node. A key that was rewritten while scans were skipped may have another TTL. */
  matches({ createdIndex }: Node): boolean {
    return this.#wasSeenLastScan || createdIndex === this.#createdIndex
  }

  /**
   * Records that unobserved renewals have moved the deadline to `deadlineMs` or later. TTL and interval cannot be inferred from the next
   * deadline.
   */
  recordUnobservedRenewals(deadlineMs: number): void {
    this.unheldDeadlineMs = Math.max(this.unheldDeadlineMs, deadlineMs)
    this.#wasSeenLastScan = false
  }

  get nearlyOverdueAfterMs(): number {
    return this.deadlineMs - this.ttlMs + NEARLY_OVERDUE_FRACTION * (this.ttlMs - this.marginMs)
  }

  isNearlyOverdue(clockMs: number): boolean {
    return clockMs > this.nearlyOverdueAfterMs
  }

  isOverdue(clockMs: number): boolean {
    return this.deadlineMs - clockMs < this.marginMs
  }

  update({ deadlineMs, createdIndex }: Node, isHeld: boolean, clockMs: number, history: EventHistory): void {
    if (this.#wasSeenLastScan && deadlineMs !== this.deadlineMs && !isHeld) {
      this.ttlMs = deadlineMs - clockMs
      const intervalMs = deadlineMs - this.deadlineMs
      // The interval cannot be measured across a hold or an expiry.
      const isRegular = !this.isHeld && intervalMs > 0 && intervalMs < this.ttlMs
      // An agent's interval is known. A longer one means a lost renewal, and must not leave less time to hold the instance.
      const usualMs = this.isFromAgent ? 0 : intervalMs
      this.marginMs = isRegular ? marginOf(this.ttlMs, usualMs) : Math.min(this.marginMs, marginOf(this.ttlMs, 0))
    }
    this.deadlineMs = deadlineMs
    this.#wasSeenLastScan = true
    this.isHeld = isHeld
    if (isHeld) this.wasHeld = true
    else this.unheldDeadlineMs = deadlineMs
    if (this.#origin !== 'record' && createdIndex !== this.#createdIndex) this.#detectOrigin(createdIndex, history)
    this.#createdIndex = createdIndex
  }

  /** Only the event shows whether a key was created with `prevExist=false`. */
  #detectOrigin(createdIndex: number, history: EventHistory): void {
    const event = history.at(history.positionOf(createdIndex))
    if (event?.index === createdIndex && event.prevNode === undefined) {
      this.#origin = event.action === 'create' ? 'create' : 'set'
    } else if (createdIndex >= history.memoryFrom || this.#createdIndex !== 0) {
      // The key was rewritten unconditionally, which the owner of a lock has no reason to do.
      this.#origin ??= 'set'
    }
  }
}

/** For an instance that renews late in its TTL, the margin is half of the TTL that remains at its usual renewal. */
function marginOf(ttlMs: number, seenIntervalMs: number): number {
  const intervalMs = Math.max(seenIntervalMs, ttlMs / RENEWALS_PER_TTL)
  return Math.max(ttlMs - OVERDUE_AFTER_INTERVALS * intervalMs, (ttlMs - intervalMs) / 2)
}
