/**
 * A test clock that fast-forwards TTLs on all members that share it.
 *
 * It offsets their wall time, has the leader advance the replicated clock (the time in the Raft log, by which keys expire), and waits until
 * every member has applied that. The replica expires keys as usual. Elections, timeouts and connections use real time, so skipping an hour
 * does not look like an outage.
 */
import { setTimeout as wait } from 'node:timers/promises'
import type { Clock } from '../replica/ports.ts'
import type { Replica } from '../replica/replica.ts'
import { systemClock } from './clock.ts'

/** The parts of a member that the test clock reads, and a function that wakes its replica loop. */
export interface AttachedMember {
  readonly clusterId: string
  readonly replica: Pick<Replica, 'roleView' | 'clockNowMs'> & {
    readonly store: Pick<Replica['store'], 'nextDeadlineMs'>
  }
  readonly wake: () => void
}

/** How long to wait for every member to apply the skipped time. An election may be in progress. */
const ADVANCE_TIMEOUT_MS = 30_000
const POLL_INTERVAL_MS = 1
/** A hundred years, which is longer than any TTL. */
const SKIP_MS_MAX = 100 * 365 * 24 * 3_600_000

/** A clock shared by any number of members, of one cluster or several. */
export class FastForwardClock {
  #aheadMs = 0
  #lastAdvance: Promise<void> = Promise.resolve()
  readonly #memberClocks = new Set<MemberClock>()

  /** How far wall time is ahead of the system's, milliseconds. */
  get aheadMs(): number {
    return this.#aheadMs
  }

  /** Creates the clock for one member. The member shares this time from `attach` until `detach`. */
  createMemberClock(): MemberClock {
    return new MemberClock(this, this.#memberClocks)
  }

  /**
   * Advances the time. Resolves once every running member has reached the new time and all keys due by then have expired. Concurrent calls
   * run one after another.
   *
   * @param ms whole milliseconds, 0 to `SKIP_MS_MAX`.
   * @throws RangeError for any other number; an Error if no member is running, or if some member has no leader for 30 s; the signal's
   * reason.
   */
  advance(ms: number, { signal }: { readonly signal?: AbortSignal } = {}): Promise<void> {
    const isValid = Number.isInteger(ms) && ms >= 0 && ms <= SKIP_MS_MAX
    if (!isValid) return Promise.reject(new RangeError(`time advances by 0 to ${SKIP_MS_MAX} ms, not ${ms}`))
    const advanced = this.#lastAdvance.then(() => this.#runAdvance(ms, signal))
    this.#lastAdvance = advanced.catch(() => {})
    return advanced
  }

  async #runAdvance(ms: number, signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted()
    this.#assertHasMembers()
    // Start from the most advanced clock in each cluster, since a follower's clock may lag.
    const targetsMs = new Map<string, number>()
    for (const { clusterId, clockMs } of this.#memberClocks) {
      targetsMs.set(clusterId, Math.max(targetsMs.get(clusterId) ?? 0, clockMs + ms))
    }
    const targetOf = ({ clusterId }: MemberClock): number => targetsMs.get(clusterId) ?? 0
    this.#aheadMs += ms
    const untilMs = systemClock.monotonicMs() + ADVANCE_TIMEOUT_MS
    for (;;) {
      this.#assertHasMembers()
      const members = [...this.#memberClocks]
      if (members.every((member) => member.hasReached(targetOf(member)))) return
      if (systemClock.monotonicMs() > untilMs) {
        throw new Error('not every server with this clock follows one leader: time did not pass for all of them')
      }
      for (const member of members) member.skipTo(targetOf(member))
      await wait(POLL_INTERVAL_MS, undefined, { ...(signal && { signal }) }).catch((error: unknown) => {
        throw signal?.reason ?? error
      })
    }
  }

  #assertHasMembers(): void {
    if (this.#memberClocks.size === 0) throw new Error('time passes only while a server runs with this clock')
  }
}

/** The clock of one member. */
class MemberClock implements Clock {
  readonly #sharedClock: FastForwardClock
  readonly #attachedClocks: Set<MemberClock>
  #member: AttachedMember | undefined
  #skippedMs = 0

  constructor(sharedClock: FastForwardClock, attachedClocks: Set<MemberClock>) {
    this.#sharedClock = sharedClock
    this.#attachedClocks = attachedClocks
  }

  /** Makes the member follow the shared time. */
  attach(member: AttachedMember): void {
    this.#member = member
    this.#attachedClocks.add(this)
  }

  /** Called when the member stops. */
  detach(): void {
    this.#attachedClocks.delete(this)
  }

  monotonicMs(): number {
    return systemClock.monotonicMs()
  }

  wallMs(): number {
    return systemClock.wallMs() + this.#sharedClock.aheadMs
  }

  skippedMs(): number {
    const ms = this.#skippedMs
    this.#skippedMs = 0
    return ms
  }

  get clusterId(): string {
    return this.#attachedMember.clusterId
  }

  /** The member's current value of the replicated clock, in milliseconds. */
  get clockMs(): number {
    return this.#attachedMember.replica.clockNowMs()
  }

  /** Whether the member's clock has reached `targetMs` and all keys due by then have expired. */
  hasReached(targetMs: number): boolean {
    const { store } = this.#attachedMember.replica
    return this.clockMs >= targetMs && (store.nextDeadlineMs() ?? Number.POSITIVE_INFINITY) > targetMs
  }

  /**
   * Makes the next iteration of the replica loop skip the remaining time, if the member is still the leader then. A leader that has just
   * been deposed skips nothing, and is not given the skip again.
   */
  skipTo(targetMs: number): void {
    const { replica, wake } = this.#attachedMember
    const isLeading = replica.roleView.role === 'leader'
    this.#skippedMs = isLeading ? Math.max(0, Math.ceil(targetMs - replica.clockNowMs())) : 0
    wake()
  }

  get #attachedMember(): AttachedMember {
    if (this.#member === undefined) throw new Error('a member attends before its clock is asked')
    return this.#member
  }
}
