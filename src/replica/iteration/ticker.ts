/**
 * What a member does at a tick, and how soon it needs the next one.
 *
 * Waking up costs an idle member more than all its work. So it takes the ticks of a whole heartbeat interval at once, until something
 * happens.
 */
import type { Raft } from '../../raft/raft.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { Alarms } from '../health/alarms.ts'
import { LogConflictAlarm } from '../health/log-conflict-alarm.ts'
import { nextExpiryMs } from '../leader/expirer.ts'
import { LearnerPromotion } from '../leader/learner-promotion.ts'
import type { ReplicaMembers } from '../membership/members.ts'
import type { ReplicaSettings } from '../parts.ts'
import type { Requests } from '../requests/requests.ts'
import type { RequestWaiters } from '../requests/waiters.ts'
import type { IterationClock } from './iteration-clock.ts'

export interface TickerParts {
  readonly settings: ReplicaSettings
  readonly raft: Raft
  readonly store: StateMachine
  readonly members: ReplicaMembers
  readonly requests: Pick<Requests, 'changeProposer'>
  readonly waiters: Pick<RequestWaiters, 'writeCount'>
  readonly iterationClock: IterationClock
  readonly alarms: Alarms
}

export class Ticker {
  readonly #parts: TickerParts
  readonly #heartbeatMs: number
  readonly #promotion: LearnerPromotion
  readonly #conflictAlarm: LogConflictAlarm
  #isIdle = false

  constructor(parts: TickerParts) {
    const { electionTimeoutMs, removalGraceMs, raft } = parts.settings
    this.#parts = parts
    this.#heartbeatMs = (electionTimeoutMs * raft.heartbeatTicks) / raft.electionTicks
    this.#promotion = new LearnerPromotion({ roundMs: electionTimeoutMs, removalGraceMs })
    this.#conflictAlarm = new LogConflictAlarm(parts.alarms, parts.store.members)
  }

  /** How many ticks may pass between two calls of `Replica.tick`. */
  get ticksPerCall(): number {
    return this.#isIdle ? this.#parts.settings.raft.heartbeatTicks : 1
  }

  tick(): void {
    const { raft, store, members, requests, iterationClock } = this.#parts
    raft.tick()
    members.reportRolledBack(raft.voterWithDataLoss)
    this.#conflictAlarm.update(raft.logConflict)
    if (members.membership.learners.length > 0)
      this.#promotion.proposeIfDue(raft, store.members, iterationClock.beganMs, requests.changeProposer.toProposal)
  }

  /** Call this in each iteration, after its proposals. Idling begins only at a tick, since each change of pace restarts the timer. */
  updatePace(hasTicked: boolean, isLeader: boolean): void {
    if (!hasTicked && !this.#isIdle) return
    const { raft, store, waiters, iterationClock } = this.#parts
    const isExpiryNear =
      isLeader && (nextExpiryMs(store) ?? Number.POSITIVE_INFINITY) < raft.clockMs + this.#heartbeatMs
    const isIdle = raft.isIdle && waiters.writeCount === 0 && !isExpiryNear
    // The time spent idling must not use up a timeout that has just begun, such as the short one after the leader's exit.
    if (this.#isIdle && !isIdle) iterationClock.skipTicks()
    this.#isIdle = isIdle
  }
}
