/**
 * Bugs in the replica, which connects the Raft core and the store: client responses, checkpoints, snapshots, expiry and membership changes.
 */
import type { Bug } from './bug.ts'

const REPLICA = 'src/replica/replica.ts'
const DRIVER = 'src/replica/driver.ts'
const WAITERS = 'src/replica/requests/waiters.ts'
const TURN = 'src/replica/iteration/disk-write.ts'
const CHECKPOINTS = 'src/replica/saving/checkpoints.ts'
const TIME_OF_TURNS = 'src/replica/iteration/iteration-clock.ts'
const SNAPSHOTS = 'src/replica/saving/snapshots.ts'
const STEWARDSHIP = 'src/replica/leader/learner-promotion.ts'

const ANSWERS: readonly Bug[] = [
  {
    name: 'a write that may still be applied is called refused',
    file: WAITERS,
    find: "waiter.proposedTerm === 0 ? 'MUSTER_NO_LEADER' : timeoutCode(waiter)",
    put: "waiter.proposedTerm <= 0 || timeoutCode(waiter) !== undefined ? 'MUSTER_NO_LEADER' : timeoutCode(waiter)",
    risks: 'data',
  },
  {
    name: 'a write that a snapshot may hold is called refused',
    file: WAITERS,
    find: "waiter.proposedTerm <= term) this.#fail(waiter, 'MUSTER_TIMEOUT_LEADER_LOST')",
    put: "waiter.proposedTerm <= term) this.#fail(waiter, 'MUSTER_NO_LEADER')",
    risks: 'data',
  },
  {
    name: 'a write is proposed again while it may still be applied',
    file: WAITERS,
    find: 'waiter.proposedTerm >= term) continue',
    put: 'waiter.proposedTerm > term) continue',
    risks: 'data',
  },
  {
    name: 'a write is proposed after its client was told that it is refused',
    file: WAITERS,
    find: 'if (isAnyUnproposed || this.#hasUnsent) this.#collectUnproposed()',
    put: 'if (this.#hasUnsent) this.#collectUnproposed()',
    risks: 'data',
  },
  {
    name: 'a quorum read is answered before its index is applied',
    file: WAITERS,
    find: 'if (batch.index === undefined || batch.index > appliedIndex) continue',
    put: 'if (batch.index === undefined || appliedIndex < 0) continue',
    risks: 'data',
  },
  {
    name: 'reads that a snapshot covers are never answered',
    file: 'src/replica/iteration/applier.ts',
    find: '    waiters.completeReadsUpTo(snapshot.index)\n',
    put: '',
    risks: 'progress',
    seenToo: 'tests/replica/iteration/applier.test.ts',
  },
  {
    name: 'a dropped read is asked for again at once, for ever',
    file: WAITERS,
    find: 'this.#droppedReads.push(...batch.reads)',
    put: 'this.#unsubmittedReads.push(...batch.reads)',
    risks: 'progress',
    regression: { seed: 4, kind: 'changing' },
  },
  {
    name: 'a client is answered with the outcome of somebody else',
    file: 'src/replica/iteration/applier.ts',
    find: 'const isOwn = entry.origin === this.#parts.id',
    put: 'const isOwn = entry.origin !== undefined',
    risks: 'data',
  },
  {
    name: 'a member that restarts numbers its requests from 1 again',
    file: 'src/replica/requests/requests.ts',
    find: 'this.#nextSeq = parts.firstSeq',
    put: 'this.#nextSeq = Math.min(parts.firstSeq, 1)',
    risks: 'data',
  },
]

const DISK: readonly Bug[] = [
  {
    name: 'what a turn promises leaves before the disk has it',
    file: DRIVER,
    find: 'if (write.sync) await writing',
    put: 'writing.catch(() => {})',
    risks: 'data',
  },
  {
    name: 'a vote is not written to the log',
    file: TURN,
    find: 'metadata.hardState = ready.hardState',
    put: 'metadata.hardState = { ...ready.hardState, vote: undefined }',
    risks: 'data',
    seenToo: 'tests/replica/iteration/disk-write.test.ts',
  },
  {
    name: 'the log is trimmed beyond the checkpoint',
    file: TURN,
    find: 'retention.takeTrimPosition(raft.retainAfterIndex, checkpoints.savedIndex,',
    put: 'retention.takeTrimPosition(raft.retainAfterIndex, this.#parts.store.appliedIndex,',
    risks: 'data',
    seenToo: 'tests/replica/iteration/disk-write.test.ts',
  },
  {
    name: 'a checkpoint counts as soon as it is cut',
    file: CHECKPOINTS,
    find: '    this.#inProgress += 1\n',
    put: '    this.#inProgress += 1\n    this.#savedIndex = data.stateMeta.appliedIndex\n',
    risks: 'data',
    seenToo: 'tests/replica/saving/checkpoints.test.ts',
  },
  {
    name: 'a checkpoint that failed is followed by one that has only the later changes',
    file: CHECKPOINTS,
    find: "      this.#dueRepair = 'damage'\n",
    put: '',
    risks: 'data',
    test: 'tests/replica/saving/checkpoints.test.ts',
  },
  {
    name: 'the log goes on after a snapshot as if nothing lay between',
    file: TURN,
    find: '      metadata.logStart = ready.snapshot\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'a change of the members that counts already may be forgotten in a crash',
    file: REPLICA,
    find: '    if (hasChange || this.members.bindings.isUnsaved) this.#flusher.request(() => {})\n    // Startup reads the checkpoint to learn whether this member was removed, and which peers to dial first.\n    this.#checkpoints.request(() => {})\n',
    put: '',
    risks: 'data',
    seenToo: 'tests/replica/membership/members.test.ts',
  },
]

const SENT_SNAPSHOTS: readonly Bug[] = [
  {
    name: 'a snapshot is staged over the state that counts',
    file: 'src/disk/storage.ts',
    find: '++this.#lastGeneration, blocks',
    put: 'Math.max(1, this.#lastGeneration), blocks',
    risks: 'data',
    seenToo: 'tests/sim/scenarios.integration.test.ts',
  },
  {
    name: 'a snapshot is sent in a term that cannot know what it shows',
    file: SNAPSHOTS,
    find: 'if (appliedTerm > offer.term) {',
    put: 'if (appliedTerm > offer.term + appliedTerm) {',
    risks: 'data',
    seenToo: 'tests/replica/driver.test.ts',
  },
  {
    name: 'a snapshot names the members of the moment when it was offered',
    file: SNAPSHOTS,
    find: 'term: appliedTerm, stampMs, membership: state.membership }',
    put: 'term: appliedTerm, stampMs, membership: offer.snapshot.membership }',
    risks: 'data',
  },
]

const TIME: readonly Bug[] = [
  {
    name: 'a leader that was away goes on as if it had not been',
    file: TIME_OF_TURNS,
    find: '    raft.stepDown()\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'a write beside an open turn is stamped with the time of that turn',
    file: TIME_OF_TURNS,
    find: '    this.#advanceClock(atMs)\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'a leader goes on beside its disk with members that the disk does not have yet',
    file: 'src/replica/iteration/overlap.ts',
    find: ' || flusher.isInProgress',
    put: '',
    risks: 'data',
  },
  {
    name: 'a change of members is applied beside an open turn',
    file: 'src/raft/raft.ts',
    find: ' || log.hasUnappliedMembership()',
    put: '',
    risks: 'data',
  },
  {
    name: 'the clock of keys follows the wall clock',
    file: TIME_OF_TURNS,
    find: 'const nowMs = clock.monotonicMs()',
    put: 'const nowMs = Math.max(this.#beganMs, clock.wallMs())',
    risks: 'data',
  },
  {
    name: 'expiry is proposed by wall time',
    file: 'src/replica/leader/leader-commands.ts',
    find: 'expirer.dueCommand(nextExpiryMs(store), raft.clockMs, raft.term)',
    put: 'expirer.dueCommand(nextExpiryMs(store), clock.wallMs(), raft.term)',
    risks: 'neither',
    test: 'tests/replica/expiry-time.test.ts',
  },
  {
    name: 'after one expiry no other is ever proposed',
    file: 'src/replica/leader/expirer.ts',
    find: 'if (seq === this.#seq) this.#seq = 0',
    put: 'if (seq === this.#seq) this.#seq = seq',
    risks: 'progress',
  },
]

const MEMBERS: readonly Bug[] = [
  {
    name: 'a member that died before it caught up gets a vote',
    file: STEWARDSHIP,
    find: '          learner?.repliedToHeartbeat === true &&\n          learner.state',
    put: '          learner !== undefined &&\n          learner.state',
    risks: 'progress',
    seenToo: 'tests/replica/leader/learner-promotion.test.ts',
  },
  {
    name: 'a removed member is let go at once',
    file: STEWARDSHIP,
    find: 'if (nowMs - sinceMs >= removalGraceMs)',
    put: 'if (nowMs - sinceMs >= Math.min(removalGraceMs, 0))',
    risks: 'progress',
    seenToo: 'tests/replica/leader/learner-promotion.test.ts',
  },
  {
    name: 'a change that a snapshot covers is proposed again, for ever',
    file: 'src/replica/membership/member-changes.ts',
    find: 'if ((this.#waiting[at]?.seqs.length ?? 0) > 0)',
    put: 'if ((this.#waiting[at]?.seqs.length ?? 0) < 0)',
    risks: 'data',
    seenToo: 'tests/replica/membership/member-changes.test.ts',
  },
]

export const REPLICA_BUGS: readonly Bug[] = [...ANSWERS, ...DISK, ...SENT_SNAPSHOTS, ...TIME, ...MEMBERS]
