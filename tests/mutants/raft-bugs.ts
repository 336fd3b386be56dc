/** Bugs in the Raft core: votes, the log, commits, snapshots, membership changes and reads. */
import type { Bug } from './bug.ts'

const RAFT = 'src/raft/raft.ts'
const LOG = 'src/raft/log.ts'
const ELECTION = 'src/raft/election.ts'
const FOLLOWER = 'src/raft/follower.ts'
const LEADER = 'src/raft/leader.ts'
const PROGRESS = 'src/raft/progress.ts'
const READS = 'src/raft/reads.ts'
const ROLES = 'src/raft/roles.ts'
const STATE = 'src/raft/state.ts'

/** Where messages of an earlier term are turned away. */
const EARLIER = 'if (message.term < state.term && !handleEarlierTerm(state, message)) return'

function admitting(kind: string): string {
  return `if (message.term < state.term && message.kind !== '${kind}' && !handleEarlierTerm(state, message)) return`
}

const VOTES: readonly Bug[] = [
  {
    name: 'a vote is answered before the disk has it',
    file: ELECTION,
    find: "state.messagesAfterSync.push({ kind: 'voteReply'",
    put: "state.messages.push({ kind: 'voteReply'",
    risks: 'data',
    seenToo: 'tests/raft/paper.test.ts',
  },
  {
    name: 'a vote is not synced when the term was known before',
    file: RAFT,
    find: '(hardState.term !== before.term || hardState.vote !== before.vote)',
    put: 'hardState.term !== before.term',
    risks: 'data',
    seenToo: 'tests/raft/vote-sync.test.ts',
  },
  {
    name: 'term and vote are not synced',
    file: RAFT,
    find: '(hardState.term !== before.term || hardState.vote !== before.vote)',
    put: 'before === undefined',
    risks: 'data',
    seenToo: 'tests/raft/vote-sync.test.ts',
  },
  {
    name: 'a second candidate gets a vote in the same term',
    file: ELECTION,
    find: 'state.vote === message.from || (state.vote === undefined && state.leader === undefined)',
    put: 'state.leader === undefined',
    risks: 'data',
  },
  {
    name: 'votes go to any log',
    file: LOG,
    find: 'return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex)',
    put: 'return lastTerm >= 0 && lastIndex >= 0',
    risks: 'data',
  },
  {
    name: 'the longer log gets the votes, whatever its last term',
    file: LOG,
    find: 'return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex)',
    put: 'return lastTerm >= 0 && lastIndex >= this.lastIndex',
    risks: 'data',
    seenToo: 'tests/raft/log.test.ts',
  },
  {
    name: 'the later last term gets the votes, however short the log',
    file: LOG,
    find: 'return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex)',
    put: 'return lastTerm >= this.lastTerm && lastIndex >= 0',
    risks: 'data',
  },
  {
    name: 'a vote of an earlier term counts',
    file: RAFT,
    find: EARLIER,
    put: admitting('voteReply'),
    risks: 'data',
    seenToo: 'tests/raft/paper.test.ts',
  },
  {
    name: 'half of the voters are a majority',
    file: 'src/raft/membership.ts',
    find: 'return Math.floor(voters / 2) + 1',
    put: 'return Math.ceil(voters / 2)',
    risks: 'data',
  },
  {
    name: 'the vote of the term before holds in the next',
    file: ROLES,
    find: '    state.vote = undefined\n',
    put: '',
    risks: 'progress',
  },
  {
    name: 'all wait equally long before they stand',
    file: STATE,
    find: 'return ticks + randomTicks(config, ticks) +',
    put: 'return ticks +',
    risks: 'neither',
    test: 'tests/raft/paper.test.ts',
  },
  {
    name: 'who hears from its leader stands all the same',
    file: FOLLOWER,
    find: "  state.electionElapsed = 0\n  if (state.role !== 'follower' || state.leader !== leader)",
    put: "  if (state.role !== 'follower' || state.leader !== leader)",
    risks: 'progress',
  },
  {
    name: 'a candidate overrides the lease of a leader that is alive',
    file: 'src/raft/terms.ts',
    find: '      if (!message.transfer && holdsLease(state)) return false\n',
    put: '',
    risks: 'neither',
    test: 'tests/raft/paper.test.ts',
  },
  {
    name: 'a pre-vote is granted while the leader is alive',
    file: ELECTION,
    find: '  if (message.term > state.term && holdsLease(state)) return\n',
    put: '',
    risks: 'neither',
    test: 'tests/raft/paper.test.ts',
  },
]

const ENTRIES: readonly Bug[] = [
  {
    name: 'entries are acknowledged before the disk has them',
    file: FOLLOWER,
    find: "  state.messagesAfterSync.push({\n    kind: 'appendReply'",
    put: "  state.messages.push({\n    kind: 'appendReply'",
    risks: 'data',
  },
  {
    name: 'entries are not synced',
    file: RAFT,
    find: '      entries.length > 0 ||\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'a leader counts entries that its own disk does not have',
    file: LEADER,
    find: 'matchIndexes.push(state.progress.get(voter)?.matchIndex ?? 0)',
    put: 'matchIndexes.push(voter === state.id ? log.lastIndex : (state.progress.get(voter)?.matchIndex ?? 0))',
    risks: 'data',
  },
  {
    name: 'a new leader appends nothing of its own term',
    file: ROLES,
    find: '  appendProposal(state, { kind: EntryKind.noop,',
    put: '  void ({ kind: EntryKind.noop,',
    risks: 'progress',
  },
  {
    name: 'entries of an earlier term are committed by counting copies',
    file: LEADER,
    find: 'if (index <= before || log.termAt(index) !== state.term) return',
    put: 'if (index <= before) return',
    risks: 'data',
    seenToo: 'tests/raft/paper.test.ts',
  },
  {
    name: 'an append is taken whatever stands before it',
    file: LOG,
    find: 'return index <= this.#commitIndex || this.termAt(index) === term',
    put: 'return term >= 0 && index <= this.lastIndex',
    risks: 'data',
  },
  {
    name: 'an old, shorter append cuts off what came after it',
    file: LOG,
    find: '    if (skip >= entries.length) return\n',
    put: `    if (skip >= entries.length) {
      const end = Math.max(prevIndex + entries.length, this.#commitIndex) + 1
      if (end <= this.lastIndex) this.#truncateFrom(end)
      return
    }
`,
    risks: 'data',
  },
  {
    name: 'a follower commits entries that the append did not confirm',
    file: FOLLOWER,
    find: 'log.commitTo(Math.min(message.commitIndex, lastNewIndex))',
    put: 'log.commitTo(Math.min(message.commitIndex, log.lastIndex))',
    risks: 'data',
    seenToo: 'tests/raft/follower.test.ts',
  },
  {
    name: 'heartbeats tell a commit index beyond what the follower matches',
    file: 'src/raft/replication.ts',
    find: 'commitIndex: Math.min(follower.matchIndex, state.log.commitIndex)',
    put: 'commitIndex: state.log.commitIndex',
    risks: 'data',
  },
  {
    name: 'an acknowledgement of an earlier term counts',
    file: RAFT,
    find: EARLIER,
    put: admitting('appendReply'),
    risks: 'data',
    seenToo: 'tests/raft/late-messages.test.ts',
  },
  {
    name: 'entries of a deposed leader are taken',
    file: RAFT,
    find: EARLIER,
    put: admitting('append'),
    risks: 'data',
  },
  {
    name: 'proposals of an earlier term are taken',
    file: RAFT,
    find: EARLIER,
    put: admitting('propose'),
    risks: 'data',
    seenToo: 'tests/raft/leader.test.ts',
  },
  {
    name: 'what was cut off and replaced is not written again',
    file: LOG,
    find: '    this.#submittedIndex = Math.min(this.#submittedIndex, index - 1)\n    this.#writtenIndex',
    put: '    this.#writtenIndex',
    risks: 'data',
  },
  {
    name: 'a leader does not look for the place where the logs agree',
    file: PROGRESS,
    find: 'Math.max(Math.min(rejectedIndex, hintIndex + 1), this.matchIndex + 1)',
    put: 'Math.max(Math.min(rejectedIndex + 1, hintIndex + 1 + rejectedIndex), this.matchIndex + 1)',
    risks: 'progress',
  },
  {
    name: 'an append that was lost is never sent again',
    file: PROGRESS,
    find: '    if (this.matchIndex < lastIndex) this.appendDue = true\n',
    put: '',
    risks: 'progress',
  },
  {
    name: 'a probe that was lost is never repeated',
    file: PROGRESS,
    find: '    this.awaitsHeartbeatReply = false\n    this.probeSent = false\n',
    put: '    this.awaitsHeartbeatReply = false\n',
    risks: 'progress',
  },
  {
    name: 'a window full of lost appends never opens again',
    file: PROGRESS,
    find: '    if (this.isFull) this.#freeFirst()\n',
    put: '',
    risks: 'progress',
  },
]

const SNAPSHOTS: readonly Bug[] = [
  {
    name: 'a snapshot that is older than the log is installed',
    file: FOLLOWER,
    find: 'if (snapshot.index > log.commitIndex) {',
    put: 'if (snapshot.index >= 0) {',
    risks: 'data',
    seenToo: 'tests/raft/late-messages.test.ts',
  },
  {
    name: 'a snapshot of a part of the log throws away what follows it',
    file: FOLLOWER,
    find: 'if (log.termAt(snapshot.index) === snapshot.term) {',
    put: 'if (log.lastIndex === snapshot.index && log.lastTerm === snapshot.term) {',
    risks: 'data',
    seenToo: 'tests/raft/paper.test.ts',
  },
  {
    name: 'a snapshot does not bring its membership',
    file: FOLLOWER,
    find: '      state.membership = snapshot.membership\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'a follower whose snapshot failed is never sent anything again',
    file: PROGRESS,
    find: '    this.snapshotIndex = 0\n    this.becomeProbe()\n',
    put: '    this.snapshotIndex = 0\n',
    risks: 'progress',
  },
]

const CHANGES: readonly Bug[] = [
  {
    name: 'a second change of the members is taken while one is in the log',
    file: LEADER,
    find: 'return hasCommittedInTerm(state) && state.pendingMembershipIndex <= state.log.appliedIndex',
    put: 'return hasCommittedInTerm(state)',
    risks: 'data',
    seenToo: 'tests/raft/leader.test.ts',
  },
  {
    name: 'members are changed before the leader has committed in its term',
    file: LEADER,
    find: 'return hasCommittedInTerm(state) && state.pendingMembershipIndex <= state.log.appliedIndex',
    put: 'return state.pendingMembershipIndex <= state.log.appliedIndex',
    risks: 'data',
    seenToo: 'tests/raft/leader.test.ts',
  },
  {
    name: 'a member stands though it has yet to apply a change of the members',
    file: ELECTION,
    find: 'isPromotable(state) && !state.log.hasUnappliedMembership()',
    put: 'isPromotable(state)',
    risks: 'data',
    seenToo: 'tests/raft/election.test.ts',
  },
  {
    name: 'copies of members without a vote count for a majority',
    file: LEADER,
    find: 'for (const voter of state.membership.voters) matchIndexes.push(state.progress.get(voter)?.matchIndex ?? 0)',
    put: 'for (const { matchIndex } of state.progress.values()) matchIndexes.push(matchIndex)',
    risks: 'data',
    seenToo: 'tests/raft/leader.test.ts',
  },
  {
    name: 'a member that was demoted never stands',
    file: STATE,
    find: '(isVoter(membership, id) || (isDemoted && isMember(membership, id)))',
    put: '(isVoter(membership, id) || (isDemoted && !isMember(membership, id)))',
    risks: 'progress',
    seenToo: 'tests/raft/scripts.test.ts',
  },
  {
    name: 'a hand-over that nobody answers is never given up',
    file: LEADER,
    find: 'if (state.transferTarget !== undefined && state.transferElapsed < state.config.electionTicks) return',
    put: 'if (state.transferTarget !== undefined) return',
    risks: 'progress',
    seenToo: 'tests/raft/leader.test.ts',
  },
  {
    name: 'a leader that no majority answers goes on leading',
    file: LEADER,
    find: 'return active >= majority(state.membership.voters.length)',
    put: 'return active > 0',
    risks: 'progress',
    seenToo: 'tests/raft/paper.test.ts',
  },
]

const READS_AND_CLOCK: readonly Bug[] = [
  {
    name: "a follower's request for a read always counts as a majority",
    file: READS,
    find: 'confirming >= majority(membership.voters.length) && ',
    put: 'confirming >= Math.min(1, majority(membership.voters.length)) && ',
    risks: 'data',
    test: 'tests/raft/reads.test.ts',
  },
  {
    name: 'a quorum read is answered without asking the others',
    file: READS,
    find: 'if (majorityIndex(confirmedRounds) >= reads.round) finishReadRound(state)',
    put: 'if (majorityIndex(confirmedRounds) >= 0) finishReadRound(state)',
    risks: 'data',
    seenToo: 'tests/raft/reads.test.ts',
  },
  {
    name: 'a quorum read is answered before the leader has committed in its term',
    file: READS,
    find: '  if (!hasCommittedInTerm(state)) return false\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'a late answer to an earlier heartbeat proves leadership for later reads',
    file: LEADER,
    find: 'follower.readRound = reply.readRound',
    put: 'follower.readRound = Math.max(reply.readRound, state.reads.round)',
    risks: 'data',
    seenToo: 'tests/raft/reads.test.ts',
  },
  {
    name: 'the answer to an earlier question releases later reads',
    file: READS,
    find: 'if (message.round === state.reads.round) releaseReads(state, message.index)',
    put: 'if (state.reads.round !== 0) releaseReads(state, message.index)',
    risks: 'data',
    seenToo: 'tests/raft/reads.test.ts',
  },
  {
    name: 'a new leader goes on from the highest clock that it ever heard',
    file: STATE,
    find: 'if (stampMs > state.clockMs || state.clockTerm < state.term) state.clockMs = stampMs',
    put: 'if (stampMs > state.clockMs) state.clockMs = stampMs',
    risks: 'data',
    regression: { seed: 244, kind: 'changing' },
    seenToo: 'tests/raft/follower.test.ts',
  },
  {
    name: 'the clock of keys goes on where nobody leads',
    file: RAFT,
    find: "    if (role !== 'leader') return\n",
    put: '',
    risks: 'data',
  },
]

export const RAFT_BUGS: readonly Bug[] = [...VOTES, ...ENTRIES, ...SNAPSHOTS, ...CHANGES, ...READS_AND_CLOCK]
