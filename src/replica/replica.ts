/**
 * A running member, which connects the Raft core to the store. It is synchronous and does no I/O; `driver.ts` runs it.
 *
 * One iteration is `poll`, `flushResults` (while the disk writes), then `markWritten`. Inputs may arrive between these calls.
 */

import assert from 'node:assert'
import type { Log } from '../platform/logger.ts'
import type { InstallSnapshot, Message, Propose } from '../raft/message.ts'
import { isVote } from '../raft/message.ts'
import { Raft, type RaftStatus } from '../raft/raft.ts'
import type { Ready, RoleView } from '../raft/ready.ts'
import { EntryKind, type Index, type MemberId, type SnapshotMeta, type Term } from '../raft/types.ts'
import type { Command } from '../store/commands/command.ts'
import type { StateMachine } from '../store/state-machine.ts'
import { Alarms } from './health/alarms.ts'
import { ReplicaStats } from './health/stats.ts'
import { Applier } from './iteration/applier.ts'
import { type DiskWrite, DiskWriteBuilder } from './iteration/disk-write.ts'
import { ReplicaInbox } from './iteration/inbox.ts'
import { IterationClock } from './iteration/iteration-clock.ts'
import { Outbox } from './iteration/outbox.ts'
import { mayWorkDuringWrite, type OverlapParts, workDuringWrite } from './iteration/overlap.ts'
import { Ticker } from './iteration/ticker.ts'
import { CommitAnnouncer } from './leader/commit-announcer.ts'
import { Expirer } from './leader/expirer.ts'
import { LeaderCommands } from './leader/leader-commands.ts'
import { LeaderView } from './leader/leader-view.ts'
import { successorOf } from './leader/successor.ts'
import { MemberChangeQueue, type MemberChangeResult } from './membership/member-changes.ts'
import type { MemberRequest } from './membership/member-entry.ts'
import { ReplicaMembers } from './membership/members.ts'
import type { ReplicaParts, StagedSnapshot } from './parts.ts'
import type { Clock, PeerEvents, RequestFailure } from './ports.ts'
import { Proposer } from './requests/proposer.ts'
import { Requests } from './requests/requests.ts'
import { type ReplicaWriteResult, RequestWaiters } from './requests/waiters.ts'
import { Checkpoints, type RepairReason } from './saving/checkpoints.ts'
import { Flusher } from './saving/flusher.ts'
import { StoreIndexSteps } from './saving/index-steps.ts'
import { LogRetention } from './saving/log-retention.ts'

export class Replica implements PeerEvents {
  readonly id: MemberId
  readonly alarms: Alarms
  readonly stats = new ReplicaStats()
  readonly #outbox: Outbox
  readonly #clock: Clock
  readonly #log: Log
  readonly #wake: () => void
  readonly #scheduleCommitBroadcast: ReplicaParts['scheduleCommitBroadcast']
  readonly #raft: Raft
  readonly #waiters: RequestWaiters
  readonly #changes = new MemberChangeQueue()
  readonly #requests: Requests
  /** The members of the cluster. Callers must only read it. */
  readonly members: ReplicaMembers
  readonly #ticker: Ticker
  readonly #commits: CommitAnnouncer
  readonly #leaderCommands: LeaderCommands
  readonly #retention: LogRetention
  readonly #applier: Applier
  readonly #writer: DiskWriteBuilder
  readonly #leader: LeaderView
  readonly #iterationClock: IterationClock
  readonly #flusher = new Flusher()
  readonly #checkpoints: Checkpoints
  readonly #inbox: ReplicaInbox
  readonly #proposer: Proposer
  readonly #overlapParts: OverlapParts
  readonly #store: StateMachine
  #messagesAfterSync: readonly Message[] = []
  #iterationOpen = false
  /** The open iteration includes a batch from the Raft core. */
  #hasRaftBatch = false

  constructor(parts: ReplicaParts) {
    const { settings, restored, store, clock, log, isDiskSpaceLow } = parts
    const { electionTimeoutMs, requestTimeoutMs } = settings
    const { membership, hardState, entries } = restored
    const { appliedIndex, appliedTerm } = store
    const id = restored.identity.memberId
    this.id = id
    this.#outbox = new Outbox(parts.transport, this.stats)
    this.#clock = clock
    this.#log = log
    this.alarms = new Alarms(log)
    this.#wake = parts.wake
    this.#scheduleCommitBroadcast = parts.scheduleCommitBroadcast
    this.#store = store
    const snapshot = { ...restored.logStart, membership }
    const isDemoted = store.members.isRemoved(id)
    this.#raft = new Raft(settings.raft, { hardState, snapshot, entries, appliedIndex, isDemoted })
    const waiters = new RequestWaiters(settings.requestsMax, settings.requestBytesMax)
    const retention = new LogRetention(settings.log)
    for (const entry of entries) if (entry.index <= appliedIndex) retention.recordApplied(entry)
    this.#waiters = waiters
    const changes = this.#changes
    this.#requests = new Requests({ ...parts, id, waiters, changes, waitMsMax: requestTimeoutMs })
    const members = new ReplicaMembers({ ...parts, id, raft: this.#raft, stats: this.stats })
    this.members = members
    this.#retention = retention
    this.#checkpoints = new Checkpoints(settings.checkpoint, snapshot.index, parts.checkpointCapacity)
    this.#inbox = new ReplicaInbox(settings.inboxMax)
    this.#proposer = new Proposer(this.#raft, waiters, settings.largeWrites)
    const expirer = new Expirer()
    const indexSteps = new StoreIndexSteps()
    this.#leaderCommands = new LeaderCommands({ ...parts, raft: this.#raft, requests: this.#requests, expirer })
    this.#applier = new Applier({ id, waiters, expirer, retention, members, changes, indexSteps, appliedTerm })
    const saving = { raft: this.#raft, store, flusher: this.#flusher, checkpoints: this.#checkpoints }
    this.#writer = new DiskWriteBuilder({ ...saving, members, retention, indexSteps, isDiskSpaceLow }, snapshot.index)
    const { term } = hardState
    this.#leader = new LeaderView({ id, clock, log, clockAheadMsMax: electionTimeoutMs, term, stats: this.stats })
    const timeouts = { electionTimeoutMs, electionTicks: settings.raft.electionTicks, diskTimeoutMs: requestTimeoutMs }
    this.#iterationClock = new IterationClock({ ...timeouts, clock, log, raft: this.#raft, leader: this.#leader })
    const shared = { ...saving, iterationClock: this.#iterationClock }
    this.#ticker = new Ticker({ ...shared, settings, members, waiters, requests: this.#requests, alarms: this.alarms })
    this.#commits = new CommitAnnouncer(this.#raft)
    this.#overlapParts = {
      ...shared,
      inbox: this.#inbox,
      outbox: this.#outbox,
      proposer: this.#proposer,
      applier: this.#applier,
      leader: this.#leader,
      commits: this.#commits,
      log,
    }
    if (members.isOnlyVoter) this.#raft.campaign()
  }

  // Inputs from clients

  /** Proposes `command`. `done` is called once: immediately if it is rejected, otherwise in `flushResults`. See `Requests.write`. */
  write(command: Command, done: (result: ReplicaWriteResult) => void, isSpaceReserved = false): void {
    if (this.#requests.write(command, done, isSpaceReserved)) this.#wakeUp()
  }

  /** Calls `done(undefined)` once the tree may be read linearizably; see `write` for when. */
  quorumRead(done: (failure: RequestFailure | undefined) => void, waitMsMax?: number): void {
    if (this.#requests.read(done, waitMsMax)) this.#wakeUp()
  }

  /** Requests a membership change. `done` is called once this member has applied it; see `write`. */
  changeMembers(request: MemberRequest, done: (result: MemberChangeResult) => void): void {
    if (this.#requests.changeMembers(request, done)) this.#wakeUp()
  }

  // Inputs from peers

  receive(messages: readonly Message[]): void {
    const nowMs = this.#clock.monotonicMs()
    this.#leader.recordPeerContact(nowMs)
    this.stats.countReceived(messages, nowMs)
    this.stats.messagesDropped += this.#inbox.add(this.members.filterTrusted(messages))
    this.#wakeUp()
  }

  onUnreachable(id: MemberId, unsent: readonly Propose[] = []): void {
    this.stats.countDropped(id)
    this.#raft.reportUnreachable(id)
    this.#waiters.requeueUnsent(unsent)
  }

  onConnected(): void {
    this.#raft.reportConnected()
    this.#wakeUp()
  }

  onPeerGone(id: MemberId): void {
    if (this.#leader.roleView.leader === id)
      this.#log.warn({ member: id }, 'the leader is gone: its port refuses connections')
    this.#raft.reportGone(id)
    this.#wakeUp()
  }

  onSnapshotSent(id: MemberId, ok: boolean): void {
    this.#raft.reportSnapshot(id, ok)
    this.#wakeUp()
  }

  /**
   * Offers a received snapshot to the core.
   *
   * @param done Receives whether the core accepted it. If not, the caller must delete the staged generation.
   */
  offerStagedSnapshot(message: InstallSnapshot, staged: StagedSnapshot, done: (accepted: boolean) => void): void {
    if (this.#requests.isStopped || !this.#inbox.addOffer({ message, staged, done })) done(false)
    else this.#wakeUp()
  }

  /** Sends the commit index to the followers, even if there is nothing else to send. */
  broadcastCommit(): void {
    this.#raft.broadcastCommit()
    this.#wakeUp()
  }

  /** Advances logical time. It is also called while the disk is unresponsive. */
  tick(): void {
    const nowMs = this.#clock.monotonicMs()
    this.#inbox.addTicks(this.#iterationClock.ticksUntil(nowMs))
    this.#iterationClock.stepDownIfStalled(nowMs, this.#iterationOpen)
    this.#waiters.failTimedOut(nowMs, (waiter) => this.#leader.timeoutCode(waiter.startedMs))
    this.#changes.failTimedOut(nowMs)
    this.flushResults()
    this.#wakeUp()
  }

  // One iteration

  /**
   * Drains the inbox into the core, applies committed entries and builds this iteration's disk write.
   *
   * @returns The write, or undefined if there is nothing to do. Call `flushResults` in both cases, and `markWritten` only after a write
   * (even an empty one).
   */
  poll(): DiskWrite | undefined {
    assert(!this.#iterationOpen, 'one iteration at a time')
    this.#iterationClock.begin(this.members.isOnlyVoter)
    // Ticks and messages both queue up behind a slow write. The messages are read before the last tick checks timeouts, so that their
    // senders do not count as silent.
    const ticks = this.#inbox.takeTicks()
    if (ticks > 1) this.#raft.advanceTimers(ticks - 1)
    this.#drainInbox()
    if (ticks > 0) this.#ticker.tick()
    this.#propose()
    this.#ticker.updatePace(ticks > 0, this.#leader.roleView.role === 'leader')
    if (this.#leader.roleView.leader !== undefined) this.#proposer.submitReads()
    this.#commits.announceIfDue(this.#iterationClock.beganMs)
    const ready = this.#raft.ready()
    if (this.#raft.hasUnsentCommit) this.#scheduleCommitBroadcast?.(this.#raft.commitIndex)
    if (ready === undefined) {
      this.#inbox.resolveOffer(false)
      const write = this.#writer.build(undefined)
      this.#iterationOpen = write !== undefined
      return write
    }

    this.#iterationOpen = true
    this.#hasRaftBatch = true
    this.#outbox.send(ready.messages, this.#iterationClock.beganMs)
    if (ready.roleView !== undefined && this.#leader.update(ready.roleView, this.#iterationClock.beganMs))
      this.stats.reset()
    const generation = ready.snapshot === undefined ? undefined : this.#installSnapshot(ready.snapshot)
    this.#inbox.resolveOffer(false)
    this.#apply(ready)
    this.#messagesAfterSync = ready.messagesAfterSync
    return this.#writer.build(ready, generation)
  }

  /** Continues working while the disk writes (`overlap.ts`). If it returns true, call `flushResults`. */
  workDuringWrite(): boolean {
    return this.#iterationOpen && workDuringWrite(this.#overlapParts)
  }

  /** Delivers the available results to the waiting clients. */
  flushResults(): void {
    this.#waiters.flush()
    this.#changes.flush()
  }

  /** The write of the last `poll` is on disk. */
  markWritten(): void {
    assert(this.#iterationOpen, 'markWritten() ends an iteration that poll() began')
    this.#iterationOpen = false
    if (this.#leader.roleView.role === 'candidate') this.#iterationClock.resetStallTimer()
    if (this.#iterationClock.isWriteSlow && this.#messagesAfterSync.some(isVote))
      this.#raft.extendElectionTimeout(this.#inbox.ticks)
    if (this.#hasRaftBatch) this.#raft.markWritten()
    this.#hasRaftBatch = false
    const messages = this.#messagesAfterSync
    this.#messagesAfterSync = []
    this.#outbox.send(messages, this.#iterationClock.beganMs)
    this.#flusher.markWritten()
  }

  // Shutdown

  /** Transfers leadership to the most up-to-date follower. Returns whether a transfer is in progress. */
  transferLeadership(): boolean {
    const successor = successorOf(this.#raft.status())
    if (successor === undefined || !this.#raft.transferLeadership(successor)) return false
    this.#log.info({ to: successor }, 'handing leadership over')
    this.#wakeUp()
    return true
  }

  /** Calls `done` when the current commit index and binding table (`membership/binding-table.ts`) are on disk. */
  requestFlush(done: () => void): void {
    this.#flusher.request(done)
    this.#wakeUp()
  }

  /** Calls `done` when a checkpoint holds everything applied so far. @param repair Rewrites all data, and drops the log before it. */
  requestCheckpoint(done: () => void, repair?: RepairReason): void {
    this.#checkpoints.request(done, repair)
    this.#wakeUp()
  }

  /** Fails all waiting requests with `MUSTER_STOPPED`, and rejects new ones. */
  stop(): void {
    this.#inbox.resolveOffer(false)
    this.#requests.stop()
    this.flushResults()
  }

  get store(): StateMachine {
    return this.#store
  }

  get roleView(): RoleView {
    return this.#leader.roleView
  }

  get leaderSinceWallMs(): number {
    return this.#leader.sinceWallMs
  }

  get pendingRequestCount(): number {
    return this.#waiters.size
  }

  get commitIndex(): Index {
    return this.#raft.commitIndex
  }

  /** The sequence number of the latest request, from a client or from this member itself. */
  get lastSeq(): number {
    return this.#requests.lastSeq
  }

  /** How many ticks may pass between two calls of `tick`. It changes only in `poll`. */
  get ticksPerCall(): number {
    return this.#ticker.ticksPerCall
  }

  get term(): Term {
    return this.#raft.term
  }

  status(): RaftStatus {
    return this.#raft.status()
  }

  /** This member's estimate of the replicated clock, by which keys expire. It does not advance while there is no leader. */
  clockNowMs(): number {
    return this.#leader.clockNowMs()
  }

  #wakeUp(): void {
    if (!this.#iterationOpen || mayWorkDuringWrite(this.#overlapParts)) this.#wake()
  }

  #drainInbox(): void {
    const isLeader = this.#leader.roleView.role === 'leader'
    for (const message of this.#inbox.take()) this.#proposer.step(message, isLeader)
    const { offer } = this.#inbox
    if (offer !== undefined) this.#raft.step(offer.message)
    this.#leader.recordClock(this.#raft.clockMs, this.#iterationClock.beganMs)
  }

  #propose(): void {
    const isLeader = this.#leader.roleView.role === 'leader'
    if (isLeader) this.#leaderCommands.propose(this.members.membership)
    this.#changes.propose(this.#raft, this.#iterationClock.beganMs, this.#requests.changeProposer)
    this.#proposer.propose(isLeader, this.#iterationClock.beganMs, this.#store.appliedIndex)
  }

  #apply(ready: Ready): void {
    this.#applier.processBatch(ready, this.#store)
    if (!this.members.syncTransport()) return
    // Publishing a name and client URLs needs no flush. A flush pauses heartbeats, which on slow disks causes an election.
    const hasChange = ready.snapshot !== undefined || ready.committed.some(({ kind }) => kind === EntryKind.membership)
    // Majorities now depend on the change, and a removed member may never return, so the commit must survive a crash.
    if (hasChange || this.members.bindings.isUnsaved) this.#flusher.request(() => {})
    // Startup reads the checkpoint to learn whether this member was removed, and which peers to dial first.
    this.#checkpoints.request(() => {})
  }

  /** Installs the staged snapshot that the core accepted. Returns its generation, which this iteration's write activates. */
  #installSnapshot(snapshot: SnapshotMeta): number {
    const staged = this.#inbox.offer?.staged
    assert(staged !== undefined && staged.store.appliedIndex === snapshot.index, 'only a staged snapshot is installed')
    this.#store.install(staged.store)
    this.members.onSnapshotInstalled(snapshot.membership)
    this.#retention.reset()
    this.#applier.onSnapshotInstalled(snapshot)
    this.#log.info({ index: snapshot.index, term: snapshot.term }, 'installed a snapshot')
    this.#inbox.resolveOffer(true)
    return staged.generation
  }
}
