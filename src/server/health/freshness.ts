/**
 * Tracks how stale this member's data may be.
 *
 * It issues a linearizable read twice a second. When one succeeds, the member has every write that was acknowledged before the read began.
 * Heartbeats would not prove that, since a member with a hung or full disk receives them too.
 */

import type { FreshnessView } from '../../http/ports.ts'
import { runEvery } from '../../platform/every.ts'
import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'

const POLL_INTERVAL_MS = 500
/** The staleness threshold is this plus two election timeouts, which an ordinary failover may take. */
const STALE_THRESHOLD_BASE_MS = 3_000
/** A stale member ends waiting requests once in this many polls. Ending them at once would make clients retry in a tight loop. */
const EVICT_EVERY_POLLS = 10

const STALE_MESSAGE =
  'this member is stale: it cannot confirm that its data is current. Check its disk, and whether it reaches a majority. Until then it serves what it has, and sends watchers to other members'

export interface FreshnessListener {
  onStale(): void
  membersChanged(): void
}

export class Freshness implements FreshnessView {
  isStale = false
  /** Until the first confirmation, `ageMs` counts from the start of the process, though the data may be much older. */
  wasConfirmed = false
  readonly #replica: Pick<Replica, 'quorumRead' | 'alarms' | 'members' | 'store'>
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #staleThresholdMs: number
  #confirmedMs: number
  #isProbing = false
  /** The number of consecutive polls that found the data too old. */
  #stalePolls = 0

  constructor(
    replica: Pick<Replica, 'quorumRead' | 'alarms' | 'members' | 'store'>,
    clock: Pick<Clock, 'monotonicMs'>,
    electionMs: number,
  ) {
    this.#replica = replica
    this.#clock = clock
    this.#staleThresholdMs = STALE_THRESHOLD_BASE_MS + 2 * electionMs
    this.#confirmedMs = clock.monotonicMs()
  }

  get ageMs(): number {
    return this.#replica.members.isOnlyVoter ? 0 : Math.round(this.#clock.monotonicMs() - this.#confirmedMs)
  }

  start(listener: FreshnessListener, stopping: AbortSignal): void {
    const { members } = this.#replica.store
    let { version } = members
    runEvery(POLL_INTERVAL_MS, stopping, () => {
      this.#poll(listener)
      if (members.version !== version) listener.membersChanged()
      version = members.version
    })
  }

  /** A linearizable read that also counts as a confirmation. */
  confirm(done: (isConfirmed: boolean) => void, timeoutMs?: number): void {
    const startedMs = this.#clock.monotonicMs()
    this.#replica.quorumRead((failure) => {
      if (failure === undefined) this.#recordConfirmation(startedMs)
      done(failure === undefined)
    }, timeoutMs)
  }

  #recordConfirmation(atMs: number): void {
    this.#confirmedMs = Math.max(this.#confirmedMs, atMs)
    this.wasConfirmed = true
    if (this.ageMs > this.#staleThresholdMs) return
    this.#stalePolls = 0
    this.isStale = false
    this.#replica.alarms.clear('MUSTER_STALE')
  }

  #poll(listener: FreshnessListener): void {
    if (this.#replica.members.isOnlyVoter) this.#recordConfirmation(this.#clock.monotonicMs())
    else this.#probe()
    if (this.ageMs <= this.#staleThresholdMs) return
    this.#stalePolls += 1
    // Wait for the second poll, so that a process that was paused has time to complete a read.
    if (this.#stalePolls % EVICT_EVERY_POLLS !== 2) return
    this.isStale = true
    this.#replica.alarms.warn('MUSTER_STALE', STALE_MESSAGE)
    listener.onStale()
  }

  #probe(): void {
    if (this.#isProbing) return
    this.#isProbing = true
    this.confirm((isConfirmed) => {
      this.#isProbing = false
      // A read that was pending throughout an outage confirms only an old time, so probe again at once.
      if (isConfirmed && this.isStale) this.#probe()
    })
  }
}
