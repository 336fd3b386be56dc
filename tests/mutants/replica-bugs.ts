/** Bugs of what joins core and store: answers to clients, rows, snapshots, expiry, members that come and go. */
import type { Bug } from './bug.ts'

const REPLICA = 'src/replica/replica.ts'
const DRIVER = 'src/replica/driver.ts'
const WAITERS = 'src/replica/waiters.ts'
const TURN = 'src/replica/turn.ts'
const PAGES = 'src/replica/log-pages.ts'
const ROWS = 'src/replica/raft-rows.ts'
const TIME_OF_TURNS = 'src/replica/turn-time.ts'
const SNAPSHOTS = 'src/replica/snapshots.ts'
const STEWARDSHIP = 'src/replica/learner-promotion.ts'

const ANSWERS: readonly Bug[] = [
  {
    name: 'a write that may still be applied is called refused',
    file: WAITERS,
    find: "waiter.proposedTerm === 0 ? 'MUSTER_NO_LEADER' : explain(waiter)",
    put: "waiter.proposedTerm <= 0 || explain(waiter) !== undefined ? 'MUSTER_NO_LEADER' : explain(waiter)",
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
    file: 'src/replica/applier.ts',
    find: '    waiters.applied(snapshot.index)\n',
    put: '',
    risks: 'progress',
    seenToo: 'tests/replica/applier.test.ts',
  },
  {
    name: 'a dropped read is asked for again at once, for ever',
    file: WAITERS,
    find: 'this.#dropped.push(...batch.reads)',
    put: 'this.#unasked.push(...batch.reads)',
    risks: 'progress',
  },
  {
    name: 'a client is answered with the outcome of somebody else',
    file: 'src/replica/applier.ts',
    find: 'const own = entry.origin === this.#parts.id',
    put: 'const own = entry.origin !== undefined',
    risks: 'data',
  },
  {
    name: 'a member that restarts numbers its requests from 1 again',
    file: 'src/replica/requests.ts',
    find: 'this.#nextSeq = parts.firstSeq',
    put: 'this.#nextSeq = Math.min(parts.firstSeq, 1)',
    risks: 'data',
  },
]

const DISK: readonly Bug[] = [
  {
    name: 'what a turn promises leaves before the disk has its rows',
    file: DRIVER,
    find: 'if (writing !== undefined) await writing',
    put: 'writing?.catch(() => {})',
    risks: 'data',
  },
  {
    name: 'a vote is left out of its row',
    file: ROWS,
    find: "[state.term, state.vote ?? '', state.commitIndex]",
    put: "[state.term, '', state.commitIndex]",
    risks: 'data',
    seenToo: 'tests/replica/raft-rows.test.ts',
  },
  {
    name: 'the log is trimmed before the disk has what its entries did',
    file: REPLICA,
    find: '    for (const row of this.#store.drainRows()) rows.push(row)\n',
    put: '    if (this.#store.undrainedEvents > 3) for (const row of this.#store.drainRows()) rows.push(row)\n',
    risks: 'data',
  },
  {
    name: 'one page too many is trimmed',
    file: TURN,
    find: '(this.#pageStarts[gone + 1] ?? this.#lastIndex + 1) <= start.index + 1',
    put: '(this.#pageStarts[gone] ?? this.#lastIndex + 1) <= start.index + 1',
    risks: 'data',
  },
  {
    name: 'entries that were overwritten come back after a restart',
    file: PAGES,
    find: 'if (entry.index <= logStart || entry.index >= nextIndex) continue',
    put: 'if (entry.index <= logStart || nextIndex < 0) continue',
    risks: 'data',
    seenToo: 'tests/replica/log-pages.test.ts',
  },
  {
    name: 'pages that a new leader made void stay on the disk',
    file: TURN,
    find: '      this.#dropPagesFrom(first.index, rows)\n',
    put: '',
    risks: 'data',
    seenToo: 'tests/replica/turn.test.ts',
  },
  {
    name: 'the row of the members is not written with the state',
    file: REPLICA,
    find: '    this.#logRows.membership(this.members.membership, rows)\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'a change of the members that counts already may be forgotten in a crash',
    file: REPLICA,
    find: 'if (this.members.tellTransport()) this.#flusher.request(() => {})',
    put: 'this.members.tellTransport()',
    risks: 'data',
    seenToo: 'tests/replica/members.test.ts',
  },
  {
    name: 'a damaged page of the log is believed',
    file: PAGES,
    find: 'value.readUInt32BE(end) === crc32(value.subarray(0, end))',
    put: 'value.readUInt32BE(end) >= 0',
    risks: 'data',
    test: 'tests/replica/log-pages.test.ts',
  },
]

const SENT_SNAPSHOTS: readonly Bug[] = [
  {
    name: 'a snapshot lacks what was applied a moment before',
    file: DRIVER,
    find: '    await this.#flushed()\n    return openOutgoing',
    put: '    return openOutgoing',
    risks: 'progress',
    seenToo: 'tests/replica/driver.test.ts',
  },
  {
    name: 'a snapshot is staged over the rows of the one before',
    file: DRIVER,
    find: 'this.#nextGeneration++',
    put: 'this.#nextGeneration',
    risks: 'data',
    seenToo: 'tests/sim/scenarios.test.ts',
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
    find: 'term: appliedTerm, stampMs, membership }',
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
    find: '    this.#moveClock(atMs)\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'a leader goes on beside its disk with members that the disk does not have yet',
    file: 'src/replica/overlap.ts',
    find: ' || flusher.isUnderWay',
    put: '',
    risks: 'data',
  },
  {
    name: 'a change of members is applied beside an open turn',
    file: 'src/raft/raft.ts',
    find: 'state.membershipIndex <= state.log.appliedIndex && ',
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
    file: REPLICA,
    find: 'this.#expirer.due(this.#store.nextDeadlineMs(), this.#raft.clockMs, this.#raft.term)',
    put: 'this.#expirer.due(this.#store.nextDeadlineMs(), this.#clock.wallMs(), this.#raft.term)',
    risks: 'neither',
    test: 'tests/replica/expiry-time.test.ts',
  },
  {
    name: 'after one expiry no other is ever proposed',
    file: 'src/replica/expirer.ts',
    find: 'if (seq === this.#seq) this.#seq = 0',
    put: 'if (seq === this.#seq) this.#seq = seq',
    risks: 'progress',
  },
]

const MEMBERS: readonly Bug[] = [
  {
    name: 'a member that died before it caught up gets a vote',
    file: STEWARDSHIP,
    find: '          learner?.answers === true &&\n          learner.state',
    put: '          learner !== undefined &&\n          learner.state',
    risks: 'progress',
    seenToo: 'tests/replica/learner-promotion.test.ts',
  },
  {
    name: 'a removed member is let go at once',
    file: STEWARDSHIP,
    find: 'if (nowMs - sinceMs >= farewellMs)',
    put: 'if (nowMs - sinceMs >= Math.min(farewellMs, 0))',
    risks: 'progress',
    seenToo: 'tests/replica/learner-promotion.test.ts',
  },
  {
    name: 'a change that a snapshot covers is proposed again, for ever',
    file: 'src/replica/member-changes.ts',
    find: 'if ((this.#waiting[at]?.seqs.length ?? 0) > 0)',
    put: 'if ((this.#waiting[at]?.seqs.length ?? 0) < 0)',
    risks: 'data',
    seenToo: 'tests/replica/member-changes.test.ts',
  },
]

export const REPLICA_BUGS: readonly Bug[] = [...ANSWERS, ...DISK, ...SENT_SNAPSHOTS, ...TIME, ...MEMBERS]
