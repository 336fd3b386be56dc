/**
 * Time as turns see it.
 *
 * Owns: when the present turn began, how far the replicated clock moves from one to the next, how many ticks have passed, and that a
 * leader leads no longer if it did nothing for an election timeout, or if its disk is far slower than those of the others. Leaves to `replica.ts` what a turn does.
 */
import type { Log } from '../../platform/logger.ts'
import type { Raft } from '../../raft/raft.ts'
import type { LeaderView } from '../leader/leader-view.ts'
import type { Clock } from '../ports.ts'

export interface TurnTimeParts {
  readonly clock: Clock
  readonly log: Log
  readonly raft: Pick<Raft, 'term' | 'stepDown' | 'campaign' | 'advanceClock' | 'lastIndex' | 'commitIndex'>
  readonly leader: Pick<LeaderView, 'role' | 'change'>
  /** The election timeout, milliseconds. */
  readonly awayMsMax: number
  /** The same in ticks. */
  readonly electionTicks: number
  /** A disk that takes longer hangs: no request waits for so long. Milliseconds. */
  readonly diskMsMax: number
}

/** Of an election timeout. */
const SLOW_SHARE = 0.1
/** Disks that are all slow differ by less, and a new leader would gain nothing. */
const OUTRUN_FACTOR = 2

export class TurnTime {
  readonly #parts: TurnTimeParts
  readonly #tickMs: number
  #beganMs: number
  #tickedMs: number
  /** Up to here the replicated clock was moved: when this member last took a turn, or went on beside one. */
  #clockedMs: number
  /** Where the log ended before the open turn. A later entry that is committed meanwhile did without this disk. */
  #writtenIndex = 0
  /** How long after the turn's beginning that first happened. */
  #othersMs = Number.POSITIVE_INFINITY

  constructor(parts: TurnTimeParts) {
    this.#parts = parts
    this.#tickMs = parts.awayMsMax / parts.electionTicks
    this.#beganMs = parts.clock.monotonicMs()
    this.#tickedMs = this.#beganMs
    this.#clockedMs = this.#beganMs
  }

  /** Monotonic time at which the latest turn began. */
  get beganMs(): number {
    return this.#beganMs
  }

  /**
   * How many ticks a call of the timer stands for. A timer does not make up for calls that it missed, and a process that gets little
   * CPU time would take ten times as long to notice that its leader is gone. At most half an election timeout at once, so that one
   * which was stopped reads what came meanwhile before it stands.
   */
  ticksUntil(nowMs: number): number {
    const ticks = Math.floor((nowMs - this.#tickedMs) / this.#tickMs)
    this.#tickedMs = nowMs
    return Math.max(1, Math.min(ticks, Math.floor(this.#parts.electionTicks / 2)))
  }

  /** A turn begins. A leader that was away and has nobody beside it stands again at once. */
  begin(isAlone: boolean): void {
    const { clock, raft } = this.#parts
    const nowMs = clock.monotonicMs()
    if (this.resignIfAway(nowMs, false) && isAlone) raft.campaign()
    this.#beganMs = nowMs
    this.#writtenIndex = raft.lastIndex
    this.#othersMs = Number.POSITIVE_INFINITY
    this.#moveClock(nowMs)
    // Only here: a turn shows the jump to readers, and whoever skips time asks again until it is shown.
    raft.advanceClock(clock.skippedMs?.() ?? 0)
  }

  /** Work goes on beside the open turn, and stamps its entries with the present. Returns the time; undefined if the disk hangs, or this member was away. */
  goOn(): number | undefined {
    const atMs = this.#parts.clock.monotonicMs()
    const { awayMsMax, diskMsMax } = this.#parts
    if (atMs - this.#clockedMs > awayMsMax || atMs - this.#beganMs > diskMsMax) return undefined
    this.#moveClock(atMs)
    return atMs
  }

  /** Whether the open turn has taken so long that heartbeats cannot wait for its end. */
  get isSlow(): boolean {
    return this.#tickedMs - this.#beganMs > this.#parts.awayMsMax * SLOW_SHARE
  }

  /** Leader, beside the open turn: whether it has taken an election timeout, and the other voters need far less. */
  isOutrun(nowMs: number): boolean {
    const { raft, awayMsMax } = this.#parts
    const tookMs = nowMs - this.#beganMs
    if (raft.commitIndex > this.#writtenIndex) this.#othersMs = Math.min(this.#othersMs, tookMs)
    return tookMs > Math.max(awayMsMax, OUTRUN_FACTOR * this.#othersMs)
  }

  /** A candidate has waited for its disk. If that write elects it, it was not away as a leader. */
  resume(): void {
    this.#moveClock(this.#parts.clock.monotonicMs())
  }

  #moveClock(nowMs: number): void {
    const { raft, clock, awayMsMax } = this.#parts
    raft.advanceClock((nowMs - this.#clockedMs) * (clock.pace?.() ?? 1), awayMsMax)
    this.#clockedMs = nowMs
  }

  /**
   * After an election timeout of silence others may have elected a leader, and keys may seem due that their owners refreshed there.
   *
   * @param isWriting whether it is the disk that has not answered.
   * @returns whether this member was away for so long, leader or not.
   */
  resignIfAway(nowMs: number, isWriting: boolean): boolean {
    const { awayMsMax, raft, leader, log } = this.#parts
    const awayMs = nowMs - this.#clockedMs
    if (awayMs <= awayMsMax) return false
    // Whatever clients are shown: it may have been elected while the disk wrote.
    raft.stepDown()
    if (leader.role.role === 'leader') {
      const what = isWriting ? 'the disk of this leader has not answered' : 'this leader was away'
      log.warn({ awayMs: Math.round(awayMs) }, `${what} for longer than an election timeout: it steps down`)
      leader.change({ role: 'follower', term: raft.term, leader: undefined }, nowMs)
    }
    return true
  }
}
