/**
 * How old the data of this member may be.
 *
 * Owns: asking for a linearizable read twice a second. When one succeeds, the member has all that was acknowledged before it was asked.
 * Heartbeats would not show that: a member with a hung or full disk hears them too. Leaves to others: what clients are told (`http/`).
 */

import type { FreshnessView } from '../../http/ports.ts'
import { every } from '../../platform/every.ts'
import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'

const POLL_INTERVAL_MS = 500
/** Beyond two election timeouts, which an ordinary failover may take. */
const STALE_MS_BASE = 3_000
/** Whoever begins to wait at a stale member is sent away within so many looks. At once would make its loop spin. */
const REMIND_LOOKS = 10

const STALE =
  'this member is stale: it cannot confirm that its data is current. Check its disk, and whether it reaches a majority. Until then it serves what it has, and sends watchers to other members'

export interface FreshnessListener {
  sendWaitersAway(): void
  membersChanged(): void
}

export class Freshness implements FreshnessView {
  isStale = false
  /** Until then `ageMs` counts from the start of the process, though the data may be much older. */
  wasConfirmed = false
  readonly #replica: Pick<Replica, 'quorumRead' | 'alarms' | 'members' | 'store'>
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #staleMs: number
  #confirmedMs: number
  #isAsking = false
  /** Looks in a row that found it too old. */
  #oldLooks = 0

  constructor(
    replica: Pick<Replica, 'quorumRead' | 'alarms' | 'members' | 'store'>,
    clock: Pick<Clock, 'monotonicMs'>,
    electionMs: number,
  ) {
    this.#replica = replica
    this.#clock = clock
    this.#staleMs = STALE_MS_BASE + 2 * electionMs
    this.#confirmedMs = clock.monotonicMs()
  }

  get ageMs(): number {
    return this.#replica.members.isAlone ? 0 : Math.round(this.#clock.monotonicMs() - this.#confirmedMs)
  }

  begin(listener: FreshnessListener, stopping: AbortSignal): void {
    const { members } = this.#replica.store
    let { version } = members
    every(POLL_INTERVAL_MS, stopping, () => {
      this.#poll(listener)
      if (members.version !== version) listener.membersChanged()
      version = members.version
    })
  }

  /** A linearizable read that also counts as a confirmation. */
  confirm(done: (isConfirmed: boolean) => void, waitMsMax?: number): void {
    const askedMs = this.#clock.monotonicMs()
    this.#replica.quorumRead((refused) => {
      if (refused === undefined) this.#confirmed(askedMs)
      done(refused === undefined)
    }, waitMsMax)
  }

  #confirmed(atMs: number): void {
    this.#confirmedMs = Math.max(this.#confirmedMs, atMs)
    this.wasConfirmed = true
    if (this.ageMs > this.#staleMs) return
    this.#oldLooks = 0
    this.isStale = false
    this.#replica.alarms.clear('MUSTER_STALE')
  }

  #poll(listener: FreshnessListener): void {
    if (this.#replica.members.isAlone) this.#confirmed(this.#clock.monotonicMs())
    else this.#ask()
    if (this.ageMs <= this.#staleMs) return
    this.#oldLooks += 1
    // Not at the first look: a process that was paused gets the time to ask.
    if (this.#oldLooks % REMIND_LOOKS !== 2) return
    this.isStale = true
    this.#replica.alarms.warn('MUSTER_STALE', STALE)
    listener.sendWaitersAway()
  }

  #ask(): void {
    if (this.#isAsking) return
    this.#isAsking = true
    this.confirm((isConfirmed) => {
      this.#isAsking = false
      // One that has waited through an outage proves little.
      if (isConfirmed && this.isStale) this.#ask()
    })
  }
}
