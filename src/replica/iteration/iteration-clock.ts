/**
 * Timekeeping for the replica loop: when the iteration began, how many ticks have passed, and how far the replicated clock (by which keys
 * expire) advances.
 *
 * It also detects a leader that was stalled for an election timeout, or whose disk is far slower than those of the other voters.
 */
import type { Log } from '../../platform/logger.ts'
import type { Raft } from '../../raft/raft.ts'
import type { LeaderView } from '../leader/leader-view.ts'
import type { Clock } from '../ports.ts'

export interface IterationClockParts {
  readonly clock: Clock
  readonly log: Log
  readonly raft: Pick<Raft, 'term' | 'stepDown' | 'campaign' | 'advanceClock' | 'lastIndex' | 'commitIndex'>
  readonly leader: Pick<LeaderView, 'roleView' | 'update'>
  readonly electionTimeoutMs: number
  /** The election timeout in ticks. */
  readonly electionTicks: number
  /** A write that takes longer counts as hung, since every request has timed out by then. */
  readonly diskTimeoutMs: number
}

/** A write is slow after this fraction of an election timeout. */
const SLOW_WRITE_FRACTION = 0.1
/** How much slower than the quorum a leader's disk must be. If all disks are slow they differ by less, and a new leader would not help. */
const SLOWER_DISK_FACTOR = 2

export class IterationClock {
  readonly #parts: IterationClockParts
  readonly #tickMs: number
  #beganMs: number
  #tickedMs: number
  /** When the replicated clock was last advanced, by an iteration or by work during its write. */
  #clockAdvancedMs: number
  /** The last log index before the open iteration. A later entry that commits meanwhile was committed without this member's disk. */
  #writtenIndex = 0
  /** How long after the start of the iteration the first such entry was committed. */
  #quorumCommitMs = Number.POSITIVE_INFINITY

  constructor(parts: IterationClockParts) {
    this.#parts = parts
    this.#tickMs = parts.electionTimeoutMs / parts.electionTicks
    this.#beganMs = parts.clock.monotonicMs()
    this.#tickedMs = this.#beganMs
    this.#clockAdvancedMs = this.#beganMs
  }

  /** The monotonic time at which the latest iteration began. */
  get beganMs(): number {
    return this.#beganMs
  }

  /**
   * Returns how many ticks one timer call stands for. Timers do not make up for missed calls, so a process that is starved of CPU would
   * otherwise take ten times as long to notice that its leader is gone. The result is capped at half an election timeout, so that a process
   * that was suspended reads its queued messages before it campaigns.
   */
  ticksUntil(nowMs: number): number {
    const ticks = Math.round((nowMs - this.#tickedMs) / this.#tickMs)
    this.#tickedMs = nowMs
    return Math.max(1, Math.min(ticks, Math.floor(this.#parts.electionTicks / 2)))
  }

  /** Makes the time from the last tick to this iteration count for no ticks. */
  skipTicks(): void {
    this.#tickedMs = this.#beganMs
  }

  /** Begins an iteration. A stalled leader that is the only voter campaigns again immediately. */
  begin(isOnlyVoter: boolean): void {
    const { clock, raft } = this.#parts
    const nowMs = clock.monotonicMs()
    if (this.stepDownIfStalled(nowMs, false) && isOnlyVoter) raft.campaign()
    this.#beganMs = nowMs
    this.#writtenIndex = raft.lastIndex
    this.#quorumCommitMs = Number.POSITIVE_INFINITY
    this.#advanceClock(nowMs)
    // Time that a test fast-forwards is applied only here, because an iteration makes it visible to readers. The test polls until then.
    raft.advanceClock(clock.skippedMs?.() ?? 0)
  }

  /** Advances the clock for work during the open iteration. Returns the time, or undefined if the disk hangs or this member was stalled. */
  advanceDuringWrite(): number | undefined {
    const atMs = this.#parts.clock.monotonicMs()
    const { electionTimeoutMs, diskTimeoutMs } = this.#parts
    if (atMs - this.#clockAdvancedMs > electionTimeoutMs || atMs - this.#beganMs > diskTimeoutMs) return undefined
    this.#advanceClock(atMs)
    return atMs
  }

  /** Whether the open iteration has taken so long that heartbeats cannot wait for its end. */
  get isWriteSlow(): boolean {
    return this.#tickedMs - this.#beganMs > this.#parts.electionTimeoutMs * SLOW_WRITE_FRACTION
  }

  /** On a leader: whether the open iteration has taken an election timeout, while the other voters commit much faster. */
  isSlowerThanQuorum(nowMs: number): boolean {
    const { raft, electionTimeoutMs } = this.#parts
    const tookMs = nowMs - this.#beganMs
    if (raft.commitIndex > this.#writtenIndex) this.#quorumCommitMs = Math.min(this.#quorumCommitMs, tookMs)
    return tookMs > Math.max(electionTimeoutMs, SLOWER_DISK_FACTOR * this.#quorumCommitMs)
  }

  /** Called after a candidate's disk write. If that write makes it the leader, the wait must not count as a stall. */
  resetStallTimer(): void {
    this.#advanceClock(this.#parts.clock.monotonicMs())
  }

  #advanceClock(nowMs: number): void {
    const { raft, clock, electionTimeoutMs } = this.#parts
    raft.advanceClock((nowMs - this.#clockAdvancedMs) * (clock.ttlRate?.() ?? 1), electionTimeoutMs)
    this.#clockAdvancedMs = nowMs
  }

  /**
   * Makes a stalled leader step down. After an election timeout the others may have elected a new leader, and keys that were refreshed
   * there may seem expired here.
   *
   * @param isWriting Whether the stall is a disk write.
   * @returns Whether this member was stalled for that long, in any role.
   */
  stepDownIfStalled(nowMs: number, isWriting: boolean): boolean {
    const { electionTimeoutMs, raft, leader, log } = this.#parts
    const stalledMs = nowMs - this.#clockAdvancedMs
    if (stalledMs <= electionTimeoutMs) return false
    // Regardless of the role that clients see, because the member may have been elected during the write.
    raft.stepDown()
    if (leader.roleView.role === 'leader') {
      const reason = isWriting ? 'the disk of this leader has not answered' : 'this leader was away'
      log.warn({ awayMs: Math.round(stalledMs) }, `${reason} for longer than an election timeout: it steps down`)
      leader.update({ role: 'follower', term: raft.term, leader: undefined }, nowMs)
    }
    return true
  }
}
