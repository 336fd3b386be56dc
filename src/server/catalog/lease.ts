/**
 * The TTL of one address, as a member sees it from one look to the next.
 *
 * Owns: when it is late and when overdue, and whether it is a lock. A renewal makes no event, and a key does not say how often it is renewed.
 * So this learns from how its deadline moves. All times are on the replicated clock.
 */
import type { ServiceInstance } from '../../catalog/record.ts'
import type { EventHistory } from '../../store/events/history.ts'
import type { Node } from '../../store/tree/node.ts'

/** An instance is overdue after so many of its intervals without a renewal. */
const INTERVALS_MAX = 1.5
/** It is late after this part of that time. */
const LATE_PART = 3 / 4
/** muster's agents renew at least so often in a TTL. */
const RENEWALS_PER_TTL = 3
/** Where the interval is not known yet, an instance is overdue for this last part of its TTL. */
const UNKNOWN_PART = 1 / 6

export class Lease {
  /** Its record is from one of muster's agents. */
  readonly isOfAgent: boolean
  ttlMs: number
  /** When the key expires, a hold included. */
  deadlineMs = 0
  /** When it would without the hold. 0: it was held before this member first looked. */
  ownDeadlineMs = 0
  isHeld = false
  /** This member has seen it held, now or earlier. */
  wasHeld = false
  /** The number of the last look that found it. */
  look = 0
  /** It is overdue with less left. */
  marginMs: number
  /** `record`: it has one. Otherwise how its key was made, if this member knows. */
  #origin: 'record' | 'set' | 'create' | undefined
  #createdIndex = 0
  /** The last look noted it, so a new deadline shows its TTL and interval. */
  #isFollowed = false

  constructor(instance: ServiceInstance, hasRecord: boolean, leftMs: number) {
    // In a record of somebody else, `ttl` may be that of DNS.
    this.isOfAgent = instance.ttl > 0 && instance.since !== ''
    this.ttlMs = this.isOfAgent ? instance.ttl * 1000 : leftMs
    this.marginMs = this.isOfAgent ? marginOf(this.ttlMs, 0) : this.ttlMs * UNKNOWN_PART
    this.#origin = hasRecord || this.isOfAgent ? 'record' : undefined
  }

  /** In doubt it is one: a held lock stops its waiters, while an address that is not held just expires as it would in etcd. */
  get mayBeLock(): boolean {
    return this.#origin === 'create' || this.#origin === undefined
  }

  /** An address that was written again while nobody looked may have another TTL. */
  isFor({ createdIndex }: Node): boolean {
    return this.#isFollowed || createdIndex === this.#createdIndex
  }

  /** Unseen renewals have moved it to `deadlineMs` or later. TTL and interval cannot be learnt from its next deadline. */
  skipTo(deadlineMs: number): void {
    this.ownDeadlineMs = Math.max(this.ownDeadlineMs, deadlineMs)
    this.#isFollowed = false
  }

  isLate(clockMs: number): boolean {
    return this.deadlineMs - clockMs < this.ttlMs - LATE_PART * (this.ttlMs - this.marginMs)
  }

  isOverdue(clockMs: number): boolean {
    return this.deadlineMs - clockMs < this.marginMs
  }

  note({ deadlineMs, createdIndex }: Node, isHeld: boolean, clockMs: number, history: EventHistory): void {
    if (this.#isFollowed && deadlineMs !== this.deadlineMs && !isHeld) {
      this.ttlMs = deadlineMs - clockMs
      const intervalMs = deadlineMs - this.deadlineMs
      // A hold or an expiry in between says nothing about the interval.
      const isRegular = !this.isHeld && intervalMs > 0 && intervalMs < this.ttlMs
      this.marginMs = isRegular ? marginOf(this.ttlMs, intervalMs) : Math.min(this.marginMs, marginOf(this.ttlMs, 0))
    }
    this.deadlineMs = deadlineMs
    this.#isFollowed = true
    this.isHeld = isHeld
    if (isHeld) this.wasHeld = true
    else this.ownDeadlineMs = deadlineMs
    if (this.#origin !== 'record' && createdIndex !== this.#createdIndex) this.#noteOrigin(createdIndex, history)
    this.#createdIndex = createdIndex
  }

  /** Only the event tells whether a key was made with `prevExist=false`. */
  #noteOrigin(createdIndex: number, history: EventHistory): void {
    const event = history.at(history.positionOf(createdIndex))
    if (event?.index === createdIndex && event.prevNode === undefined) {
      this.#origin = event.action === 'create' ? 'create' : 'set'
    } else if (createdIndex >= history.memoryFrom || this.#createdIndex !== 0) {
      // It was written again without a condition, which the owner of a lock has no reason to do.
      this.#origin ??= 'set'
    }
  }
}

/** Who renews late in its TTL is overdue halfway from there to the end. */
function marginOf(ttlMs: number, seenIntervalMs: number): number {
  const intervalMs = Math.max(seenIntervalMs, ttlMs / RENEWALS_PER_TTL)
  return Math.max(ttlMs - INTERVALS_MAX * intervalMs, (ttlMs - intervalMs) / 2)
}
