/**
 * The public interface of the Raft core. It is synchronous and deterministic (see DESIGN.md), and delegates role-specific rules to the
 * other files.
 */

import assert from 'node:assert'
import type { RaftConfig } from './config.ts'
import { checkRaftConfig } from './config.ts'
import { dispatchMessage, sendPending } from './dispatch.ts'
import { campaign, countOwnVote, extendElectionTimeout, retryTimeoutNow } from './election.ts'
import { advanceFollowerTimers, onLeaderGone, queueForwardedProposals, tickFollower } from './follower.ts'
import type { ProposeResult } from './leader.ts'
import {
  acknowledgeOwnWrite,
  advanceLeaderTimers,
  appendProposals,
  beginTransfer,
  broadcastCommit,
  changeMembership,
  onFollowerGone,
  onSnapshotReport,
  probeFollower,
  retainAfterIndex,
  stepDown,
  tickLeader,
  transferAndStepDown,
} from './leader.ts'
import { isMember } from './membership.ts'
import type { Message } from './message.ts'
import { addRead } from './reads.ts'
import type { EarlyReady, Ready } from './ready.ts'
import { replicatedIndex } from './replication.ts'
import type { LogConflict, PersistedRaftState, RaftState } from './state.ts'
import { changedHardState, changedRoleView, checkInvariants, createState, currentTimestampMs } from './state.ts'
import type { RaftStatus } from './status.ts'
import { statusOf } from './status.ts'
import { handleEarlierTerm, handleLaterTerm } from './terms.ts'
import type { Entry, Index, MemberId, Membership, MembershipChange, Proposal, Term } from './types.ts'

export type { ProposeResult } from './leader.ts'
export type { LogConflict, PersistedRaftState } from './state.ts'
export type { FollowerStatus, RaftStatus } from './status.ts'

const NO_ENTRIES: readonly Entry[] = []

/**
 * One member's Raft state machine.
 *
 * Only one batch is outstanding at a time. Between `ready()` and `markWritten()`, inputs and `earlyReady()` are allowed, but not another
 * `ready()`.
 */
export class Raft {
  readonly #state: RaftState
  #writing = false
  /** The last batch holds a snapshot. */
  #isInstalling = false

  /** Starts as a follower from the persisted state. Throws if that state is inconsistent. */
  constructor(config: RaftConfig, restored: PersistedRaftState) {
    checkRaftConfig(config)
    this.#state = createState(config, restored)
    checkInvariants(this.#state)
  }

  /** The replicated clock: the cluster's time, which only the leader advances and by which keys expire. In whole milliseconds. */
  get clockMs(): number {
    return currentTimestampMs(this.#state)
  }

  get term(): Term {
    return this.#state.term
  }

  /** The highest index that this member knows to be committed. */
  get commitIndex(): Index {
    return this.#state.log.commitIndex
  }

  get lastIndex(): Index {
    return this.#state.log.lastIndex
  }

  /** On a leader, the index after which an active follower still needs entries. Otherwise Infinity. */
  get retainAfterIndex(): Index {
    return retainAfterIndex(this.#state)
  }

  /** Every member has the log up to here, so no leader will have to send those entries again. */
  get replicatedIndex(): Index {
    return replicatedIndex(this.#state)
  }

  /** On a leader: a voter whose disk has lost entries that it had acknowledged. Undefined if none is known. */
  get voterWithDataLoss(): MemberId | undefined {
    return this.#state.voterWithDataLoss
  }

  /** The known conflict with another member about committed entries. Undefined if there is none, or that member was removed. */
  get logConflict(): LogConflict | undefined {
    const { logConflict, membership } = this.#state
    return logConflict !== undefined && isMember(membership, logConflict.member) ? logConflict : undefined
  }

  /** Whether a follower has not been sent the commit index yet. It is sent at the next tick, or earlier after `broadcastCommit`. */
  get hasUnsentCommit(): boolean {
    return this.#state.hasUnsentCommit
  }

  /** Whether no timeout can fire and no message is due for a heartbeat interval, so that its ticks may come all at once. */
  get isIdle(): boolean {
    const { role, log, config, membership, heartbeatElapsed, electionElapsed } = this.#state
    if (!this.hasEarlyReady || log.appliedIndex < log.lastIndex || membership.learners.length > 0) return false
    return role === 'leader' ? heartbeatElapsed === 0 : electionElapsed <= 2 * config.heartbeatTicks
  }

  /** Makes the next batch send the commit index to the followers. */
  broadcastCommit(): void {
    broadcastCommit(this.#state)
  }

  /**
   * Advances the timers for a period in which this member could not read its messages. Timeouts fire only at the next `tick`. Pass the
   * queued messages to `step` before that, so that their senders do not count as silent.
   */
  advanceTimers(ticks: number): void {
    if (this.#state.role === 'leader') advanceLeaderTimers(this.#state, ticks)
    else advanceFollowerTimers(this.#state, ticks)
  }

  /** Advances logical time by one unit, and acts on timeouts. */
  tick(): void {
    const state = this.#state
    if (state.role === 'leader') {
      tickLeader(state)
    } else {
      if (tickFollower(state)) campaign(state)
      else retryTimeoutNow(state)
    }
    checkInvariants(state)
  }

  /**
   * Advances a leader's replicated clock by the monotonic milliseconds (0 or more) since the last call. Does nothing in other roles.
   *
   * @param aheadMsMax How far the clock may get ahead of an uncommitted entry. No client can renew a key while commits are stalled.
   */
  advanceClock(elapsedMs: number, aheadMsMax = Number.POSITIVE_INFINITY): void {
    assert(Number.isFinite(elapsedMs) && elapsedMs >= 0, 'monotonic time never goes back')
    const { role, log, clockMs } = this.#state
    if (role !== 'leader') return
    const leftMs = log.commitIndex < log.lastIndex ? log.stampAt(log.commitIndex + 1) + aheadMsMax - clockMs : elapsedMs
    this.#state.clockMs += Math.max(0, Math.min(elapsedMs, leftMs))
  }

  /** Handles a decoded and validated message from a peer. A message addressed to another member is ignored. */
  step(message: Message): void {
    const state = this.#state
    if (message.to !== state.id || message.from === state.id) return
    if (message.term > state.term && !handleLaterTerm(state, message)) return
    if (message.term < state.term && !handleEarlierTerm(state, message)) return
    dispatchMessage(state, message)
    checkInvariants(state)
  }

  /**
   * Proposes a batch, which is accepted or rejected as a whole. On a follower, `accepted` only means that it is forwarded. The leader
   * silently drops proposals that it cannot accept.
   */
  propose(proposals: readonly Proposal[]): ProposeResult {
    const state = this.#state
    if (state.role === 'leader') return appendProposals(state, proposals)
    if (state.leader === undefined) return 'noLeader'
    return queueForwardedProposals(state, proposals) ? 'accepted' : 'overloaded'
  }

  /** Requests a linearizable read. `context` is returned in `Ready.reads` or `Ready.readsDropped`. */
  requestRead(context: number): void {
    addRead(this.#state, context)
  }

  /** Starts an election now, with a pre-vote. Does nothing on a leader, or if this member may not campaign. */
  campaign(): void {
    campaign(this.#state)
    checkInvariants(this.#state)
  }

  /**
   * Transfers leadership to `to`. Proposals are rejected as `noLeader` until it leads, or for an election timeout. Returns false if this
   * member is not the leader, or if `to` is this member or not a voter.
   */
  transferLeadership(to: MemberId): boolean {
    return this.#state.role === 'leader' && beginTransfer(this.#state, to)
  }

  /** Makes a leader step down, for example after it was stalled for too long. Does nothing in other roles. */
  stepDown(): void {
    if (this.#state.role === 'leader') stepDown(this.#state)
    checkInvariants(this.#state)
  }

  /** Makes a leader with a slow disk yield to another voter. Returns the messages for the transfer, which may be sent immediately. */
  transferAndStepDown(): readonly Message[] {
    transferAndStepDown(this.#state)
    return this.#state.messages.splice(0)
  }

  /** Gives the current election more time, because saving a vote took `ticks`. */
  extendElectionTimeout(ticks: number): void {
    extendElectionTimeout(this.#state, ticks)
  }

  /**
   * Reports a new connection to a member. A leader sends heartbeats now, because a starting member serves no clients until it receives one.
   */
  reportConnected(): void {
    if (this.#state.role === 'leader') this.#state.heartbeatDue = true
  }

  /** Reports that the member's process has exited: its connection closed, and a redial was refused. */
  reportGone(id: MemberId): void {
    const state = this.#state
    if (state.role === 'leader') onFollowerGone(state, id)
    else if (state.leader === id) onLeaderGone(state)
    checkInvariants(state)
  }

  /** A message to the member was dropped: pipelining stops, probing starts. */
  reportUnreachable(id: MemberId): void {
    if (this.#state.role === 'leader') probeFollower(this.#state, id)
  }

  /** Reports that the snapshot transfer to the member has ended. If `ok`, the member has saved the snapshot. */
  reportSnapshot(id: MemberId, ok: boolean): void {
    if (this.#state.role === 'leader') onSnapshotReport(this.#state, id, ok)
  }

  /**
   * Every replica must call this for each membership entry that it applies. Returns the new membership, or the same object if nothing
   * changed.
   */
  applyMembership(change: MembershipChange): Membership {
    const state = this.#state
    changeMembership(state, change)
    checkInvariants(state)
    return state.membership
  }

  /** Call this when the state in an installed snapshot shows that this member was demoted. */
  markDemoted(): void {
    this.#state.isDemoted = true
  }

  /** Discards entries up to `index`, which must be applied. Does nothing if they are already compacted. */
  compact(index: Index): void {
    this.#state.log.compact(index)
  }

  /** Returns the next batch of work, or undefined if there is nothing to do. */
  ready(): Ready | undefined {
    assert(!this.#writing, 'the previous batch must be written before the next call to ready()')
    const state = this.#state
    sendPending(state)
    const hardState = changedHardState(state)
    const roleView = changedRoleView(state)
    const { log, messages, messagesAfterSync, readsReady, readsDropped, snapshot } = state
    if (
      hardState === undefined &&
      roleView === undefined &&
      snapshot === undefined &&
      !log.hasUnwritten() &&
      !log.hasCommitted() &&
      messages.length + messagesAfterSync.length + readsReady.length + readsDropped.length === 0
    ) {
      return undefined
    }
    const before = state.prevHardState
    const entries = log.takeUnwritten()
    const mustSync =
      entries.length > 0 ||
      snapshot !== undefined ||
      (hardState !== undefined && (hardState.term !== before.term || hardState.vote !== before.vote))
    // A snapshot is installed first. The entries after it are applied in the next batch.
    const { appliedBytesMax, appliedCountMax } = state.config
    const committed = snapshot === undefined ? log.takeCommitted(appliedBytesMax, appliedCountMax) : NO_ENTRIES
    state.messages = []
    state.messagesAfterSync = []
    state.readsReady = []
    state.readsDropped = []
    state.snapshot = undefined
    if (hardState !== undefined) state.prevHardState = hardState
    if (roleView !== undefined) state.prevRoleView = roleView
    this.#writing = true
    this.#isInstalling = snapshot !== undefined
    return {
      hardState,
      entries,
      snapshot,
      messages,
      messagesAfterSync,
      committed,
      reads: readsReady,
      readsDropped,
      roleView,
      mustSync,
    }
  }

  /** Whether `earlyReady` returns a value: the caller knows the current leader, and leadership is not changing. */
  get hasEarlyReady(): boolean {
    const state = this.#state
    return state.leader !== undefined && changedRoleView(state) === undefined && state.transferTarget === undefined
  }

  /**
   * Returns the work that may be sent and applied while the last batch is still being written (thesis, 10.2.1). New entries and the commit
   * index go to the disk with the next batch.
   */
  earlyReady(): EarlyReady | undefined {
    if (!this.hasEarlyReady) return undefined
    const state = this.#state
    sendPending(state)
    const { log, config } = state
    const waitsForNextBatch = this.#isInstalling || log.hasUnappliedMembership()
    return {
      messages: state.messages.splice(0),
      committed: waitsForNextBatch ? NO_ENTRIES : log.takeCommitted(config.appliedBytesMax, config.appliedCountMax),
      reads: state.readsReady.splice(0),
      readsDropped: state.readsDropped.splice(0),
    }
  }

  /** Reports that the last batch is on disk. Its `messagesAfterSync` may now be sent. */
  markWritten(): void {
    assert(this.#writing, 'markWritten() needs a pending batch from ready()')
    this.#writing = false
    const state = this.#state
    state.log.markWritten()
    if (state.role === 'leader') acknowledgeOwnWrite(state)
    else countOwnVote(state)
    checkInvariants(state)
  }

  /** A copy of the state, for statistics, tests and scripts. */
  status(): RaftStatus {
    return statusOf(this.#state)
  }
}
