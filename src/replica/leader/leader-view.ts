/**
 * The view of leadership that clients see: the current leader, when it changed, and the replicated clock (by which keys expire)
 * interpolated between updates. It only mirrors the Raft core.
 */
import type { Log } from '../../platform/logger.ts'
import type { RoleView } from '../../raft/ready.ts'
import type { MemberId, Term } from '../../raft/types.ts'
import type { Clock, RequestFailureCode } from '../ports.ts'

export interface LeaderViewParts {
  readonly id: MemberId
  readonly clock: Clock
  readonly log: Log
  /** How long the replicated clock is extrapolated without an update. */
  readonly clockAheadMsMax: number
  /** The member's term when it starts. */
  readonly term: Term
  /** Where changes of the leader are counted. */
  readonly stats: { leaderChanges: number }
}

export class LeaderView {
  readonly #parts: LeaderViewParts
  #roleView: RoleView
  #sinceWallMs = 0
  /** The monotonic time of the last leader change. */
  #changedMs: number
  #lastContactMs: number
  #clockSeenMs = 0
  #clockSeenAtMs: number

  constructor(parts: LeaderViewParts) {
    this.#parts = parts
    this.#roleView = { role: 'follower', term: parts.term, leader: undefined }
    this.#changedMs = parts.clock.monotonicMs()
    this.#lastContactMs = this.#changedMs
    this.#clockSeenAtMs = this.#changedMs
  }

  get roleView(): RoleView {
    return this.#roleView
  }

  /** Wall time at which the leader became known, or was lost; 0 when there never was one. */
  get sinceWallMs(): number {
    return this.#sinceWallMs
  }

  recordPeerContact(nowMs: number): void {
    this.#lastContactMs = nowMs
  }

  /** Chooses the failure code of a write that began at `startedMs`, was sent to a leader and has timed out. */
  timeoutCode(startedMs: number): RequestFailureCode {
    if (this.#changedMs >= startedMs) return 'MUSTER_TIMEOUT_LEADER_LOST'
    return this.#lastContactMs < startedMs ? 'MUSTER_TIMEOUT_CONNECTION_LOST' : 'MUSTER_TIMEOUT'
  }

  /** Records a new role, term or leader. Returns whether this member has just become the leader. */
  update(view: RoleView, nowMs: number): boolean {
    const before = this.#roleView
    const { id, clock, log, stats } = this.#parts
    this.#roleView = view
    if (before.leader !== view.leader) {
      this.#changedMs = nowMs
      this.#sinceWallMs = clock.wallMs()
      if (view.leader !== undefined) stats.leaderChanges += 1
      if (view.leader === undefined) log.warn({ term: view.term }, 'there is no leader')
      else if (view.leader === id) log.info({ term: view.term }, 'this member is the leader')
      else log.info({ term: view.term, leader: view.leader }, 'following a leader')
    }
    return before.role !== view.role && view.role === 'leader'
  }

  /** Records the core's replicated clock as of `nowMs`. */
  recordClock(clockMs: number, nowMs: number): void {
    if (clockMs === this.#clockSeenMs) return
    this.#clockSeenMs = clockMs
    this.#clockSeenAtMs = nowMs
  }

  /** This member's estimate of the replicated clock. It does not advance while there is no leader. */
  clockNowMs(): number {
    if (this.#roleView.leader === undefined) return this.#clockSeenMs
    const sinceMs = this.#parts.clock.monotonicMs() - this.#clockSeenAtMs
    return this.#clockSeenMs + Math.min(Math.max(sinceMs, 0), this.#parts.clockAheadMsMax)
  }
}
