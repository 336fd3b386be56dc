/** Tests the leader: proposals, acknowledgements, commits, check-quorum and leadership transfer. Compares whole batches. */
import { describe, expect, test } from 'vitest'
import type { MembershipChange } from '../../src/raft/types.ts'
import { EntryKind, memberId } from '../../src/raft/types.ts'
import {
  acknowledgeAll,
  append,
  appendReply,
  batch,
  CONFIG,
  heartbeat,
  make,
  makeEntry,
  makeLeader,
  makeProposal,
  makeSettledLeader,
  membership,
  messagesOf,
  proposalBytes,
  ticks,
  turn,
  turns,
} from './builders.ts'

const two = memberId('2')
const three = memberId('3')
const change = makeProposal(1, { kind: EntryKind.membership })

describe('proposals', () => {
  test('proposals are timestamped with the cluster clock, which never goes backwards', () => {
    const raft = makeSettledLeader()
    raft.advanceClock(10.9)
    raft.propose([makeProposal()])
    raft.advanceClock(0.2)
    raft.propose([makeProposal()])
    expect(turn(raft).entries.map((entry) => entry.stampMs)).toEqual([10, 11])
    expect(() => raft.advanceClock(-1)).toThrow('never goes back')
    expect(() => raft.advanceClock(Number.NaN)).toThrow('never goes back')
  })

  test('a new leader starts its clock at the highest timestamp that it has seen', () => {
    const raft = makeLeader({ snapshot: { index: 3, term: 1, stampMs: 500 }, term: 1 })
    expect(raft.clockMs).toBe(500)
    expect(raft.status().lastIndex).toBe(4)
  })

  test('a proposal forwarded by a follower is appended with its origin and sequence number', () => {
    const raft = makeSettledLeader()
    const proposal = makeProposal(1, { origin: three, seq: 77 })
    raft.step(make('propose', { from: '3', proposals: [proposal] }))
    expect(turn(raft).entries).toEqual([makeEntry(2, 1, { origin: three, seq: 77 })])
  })

  test('a proposal forwarded in an earlier term is dropped, so that proposals stay in term order', () => {
    const raft = makeSettledLeader({ term: 1 })
    raft.step(make('propose', { from: '3', term: 1, proposals: [makeProposal()] }))
    expect([raft.status().term, raft.ready()]).toEqual([2, undefined])
  })

  test('a call that exceeds the uncommitted byte limit is rejected entirely until entries commit', () => {
    const raft = makeSettledLeader({ config: { uncommittedBytesMax: proposalBytes(1) * 2 } })
    expect(raft.propose([makeProposal()])).toBe('accepted')
    expect(raft.propose([makeProposal(), makeProposal()])).toBe('overloaded')
    expect(raft.propose([makeProposal()])).toBe('accepted')
    expect(raft.propose([makeProposal(0)])).toBe('overloaded')
    expect(turn(raft).entries).toHaveLength(2)
    acknowledgeAll(raft)
    expect(raft.propose([makeProposal(500)])).toBe('accepted')
  })

  test('uncommitted entries from earlier leaders count towards the uncommitted byte limit', () => {
    const raft = makeLeader({ log: [1, 1], term: 1, config: { uncommittedBytesMax: proposalBytes(1) * 3 } })
    expect(raft.propose([makeProposal()])).toBe('overloaded')
    acknowledgeAll(raft)
    expect(raft.propose([makeProposal()])).toBe('accepted')
  })
})

describe('membership changes', () => {
  test('a change is rejected until the leader has committed an entry in its own term', () => {
    const raft = makeLeader({ log: [1], term: 1, commitIndex: 1 })
    expect(raft.propose([change])).toBe('membershipPending')
    raft.step(appendReply('2', 2, { term: 2 }))
    expect(raft.propose([change])).toBe('accepted')
  })

  test('a change is rejected while another is unapplied, and so are two changes in one call', () => {
    const raft = makeSettledLeader()
    expect(raft.propose([change, change])).toBe('membershipPending')
    expect(raft.propose([makeProposal(), change])).toBe('accepted')
    expect(raft.propose([change])).toBe('membershipPending')
    expect(raft.propose([makeProposal()])).toBe('accepted')
    turn(raft)
    acknowledgeAll(raft)
    expect(raft.propose([change])).toBe('membershipPending')
    turns(raft)
    expect(raft.propose([change])).toBe('accepted')
  })

  test('a change is rejected until entries from earlier leaders, which may contain one, are applied', () => {
    const raft = makeLeader({ log: [1, 1], term: 1, config: { appliedBytesMax: 1 } })
    acknowledgeAll(raft)
    turn(raft)
    expect(raft.status()).toMatchObject({ commitIndex: 3, appliedIndex: 1 })
    expect(raft.propose([change])).toBe('membershipPending')
    turn(raft)
    expect(raft.propose([change])).toBe('accepted')
  })

  test('a new learner is probed from the end of the log', () => {
    const raft = makeSettledLeader()
    const after = raft.applyMembership({ kind: 'addLearner', id: memberId('4') })
    expect(after).toEqual(membership('123', '4'))
    expect(turn(raft)).toEqual(batch({ messages: [append(1, 1, [], 1, { from: '1', to: '4' })] }))
    expect(raft.status().progress.map(({ id, state, recentActive }) => [id, state, recentActive])).toEqual([
      ['2', 'replicate', true],
      ['3', 'replicate', true],
      ['4', 'probe', true],
    ])
  })

  test('removing a voter commits entries that the smaller majority already has', () => {
    const raft = makeSettledLeader({ voters: '1234' })
    raft.propose([makeProposal()])
    turn(raft)
    raft.step(appendReply('2', 2))
    expect(raft.status().commitIndex).toBe(1)
    raft.applyMembership({ kind: 'remove', id: memberId('4') })
    expect(raft.status().commitIndex).toBe(2)
  })

  test('replies from a removed member are ignored', () => {
    const raft = makeSettledLeader()
    raft.applyMembership({ kind: 'remove', id: three })
    raft.propose([makeProposal()])
    turn(raft)
    raft.step(appendReply('3', 2))
    raft.step(make('heartbeatReply', { from: '3', readRound: 1 }))
    expect(raft.status().commitIndex).toBe(1)
  })

  test('a no-op change leaves the state unchanged', () => {
    const raft = makeSettledLeader()
    const before = raft.status()
    const nothing: MembershipChange = { kind: 'addVoter', id: two }
    expect(raft.applyMembership(nothing)).toBe(before.membership)
    expect([raft.status(), raft.ready()]).toEqual([before, undefined])
  })

  test('a leader that removes itself transfers leadership to the voter with the longest log and steps down', () => {
    const raft = makeSettledLeader({ learners: '4' })
    raft.propose([makeProposal()])
    turn(raft)
    raft.step(appendReply('4', 2))
    raft.step(appendReply('3', 2))
    turns(raft)
    raft.applyMembership({ kind: 'remove', id: memberId('1') })
    expect(turn(raft)).toEqual(
      batch({
        messages: [make('timeoutNow', { from: '1', to: '3' })],
        roleView: { role: 'follower', term: 1, leader: undefined },
      }),
    )
  })

  test('a demoted leader keeps replicating, but rejects proposals, until another member takes over', () => {
    const raft = makeSettledLeader({ voters: '12' })
    raft.propose([makeProposal()])
    turn(raft)
    raft.applyMembership({ kind: 'demote', id: memberId('1') })
    expect(raft.status()).toMatchObject({ role: 'leader', commitIndex: 1 })
    expect(raft.propose([makeProposal()])).toBe('noLeader')
    // The answers of the one voter that is left are the majority now, and it is asked to stand when it has everything.
    raft.step(appendReply('2', 2))
    expect(messagesOf(turn(raft), 'timeoutNow')).toHaveLength(1)
    expect(raft.status().commitIndex).toBe(2)
    ticks(raft, CONFIG.heartbeatTicks)
    expect(messagesOf(turn(raft), 'timeoutNow')).toHaveLength(1)
    raft.step(make('append', { term: 2, prevIndex: 2, prevTerm: 1, entries: [], commitIndex: 2 }))
    expect(raft.status()).toMatchObject({ role: 'follower', leader: '2' })
  })

  test('a demoted leader tries each voter as transferee and does not count itself towards the quorum', () => {
    const raft = makeSettledLeader()
    raft.applyMembership({ kind: 'demote', id: memberId('1') })
    const asked = (): readonly string[] => [
      ...new Set(
        turns(raft)
          .flatMap((ready) => messagesOf(ready, 'timeoutNow'))
          .map(({ to }) => to),
      ),
    ]
    expect(asked()).toEqual(['2'])
    ticks(raft, CONFIG.electionTicks - 1)
    raft.step(appendReply('2', 1))
    raft.step(appendReply('3', 1))
    raft.tick()
    expect(asked()).toEqual(['3'])
    // One of the two voters is heard all the time; together with itself that would be a majority.
    for (let rounds = 0; rounds < 2; rounds++) {
      raft.step(appendReply('3', 1))
      ticks(raft, CONFIG.electionTicks)
    }
    expect(raft.status().role).toBe('follower')
  })

  test('a candidate that is removed from the cluster stops campaigning', () => {
    const raft = makeSettledLeader()
    raft.stepDown()
    raft.campaign()
    raft.applyMembership({ kind: 'remove', id: memberId('1') })
    expect(raft.status().role).toBe('follower')
  })
})

describe('acknowledgements', () => {
  test('an acknowledgement beyond the end of the log is ignored', () => {
    const raft = makeSettledLeader()
    raft.step(appendReply('2', 9))
    raft.step(appendReply('3', 9))
    expect([raft.status().commitIndex, raft.ready()]).toEqual([1, undefined])
  })

  test('a stale acknowledgement or rejection changes nothing', () => {
    const raft = makeSettledLeader()
    raft.step(appendReply('2', 0))
    raft.step(appendReply('2', 1, { rejected: true }))
    expect(raft.status().progress[0]).toMatchObject({ state: 'replicate', matchIndex: 1, nextIndex: 2 })
  })

  test('acknowledgements from learners do not count towards a commit', () => {
    const raft = makeSettledLeader({ voters: '12', learners: '34' })
    raft.propose([makeProposal()])
    turn(raft)
    raft.step(appendReply('3', 2))
    raft.step(appendReply('4', 2))
    expect(raft.status().commitIndex).toBe(1)
  })

  test('the leader counts its own copy of an entry only after the batch is written', () => {
    const raft = makeSettledLeader({ voters: '1' })
    raft.propose([makeProposal()])
    raft.ready()
    expect(raft.status().commitIndex).toBe(1)
    raft.markWritten()
    expect(raft.status().commitIndex).toBe(2)
  })

  test('an entry proposed during a disk write does not count as written when that write completes', () => {
    const raft = makeSettledLeader({ voters: '1' })
    raft.propose([makeProposal()])
    raft.ready()
    raft.propose([makeProposal()])
    raft.markWritten()
    expect(raft.status()).toMatchObject({ commitIndex: 2, lastIndex: 3 })
  })
})

describe('a follower that lost acknowledged entries', () => {
  const lost = { rejected: true }

  test('is replicated to from the start if it is a learner, which counts in no majority', () => {
    const raft = makeSettledLeader({ learners: '4' })
    raft.reportUnreachable(memberId('4'))
    turn(raft)
    raft.step(appendReply('4', 1, lost))
    expect(raft.status().progress.at(-1)).toMatchObject({ state: 'probe', matchIndex: 0, nextIndex: 1 })
    expect(messagesOf(turn(raft), 'append')).toMatchObject([{ to: '4', prevIndex: 0 }])
    raft.step(appendReply('4', 1))
    expect(raft.status().progress.at(-1)).toMatchObject({ state: 'replicate', matchIndex: 1 })
    expect(raft.voterWithDataLoss).toBeUndefined()
  })

  test('is probed once per heartbeat if it is a voter, and reported as lost after repeated rejections', () => {
    const raft = makeSettledLeader()
    raft.reportUnreachable(two)
    expect(messagesOf(turn(raft), 'append')).toHaveLength(1)
    raft.step(appendReply('2', 1, lost))
    expect(raft.status().progress[0]).toMatchObject({ matchIndex: 1, paused: true })
    expect(raft.ready()).toBeUndefined()
    for (let probes = 1; probes < 4; probes++) {
      // Copies of one refusal prove nothing.
      raft.step(appendReply('2', 1, lost))
      expect(raft.voterWithDataLoss).toBeUndefined()
      ticks(raft, CONFIG.heartbeatTicks)
      turn(raft)
      raft.step(make('heartbeatReply', { from: '2', readRound: 0 }))
      expect(messagesOf(turn(raft), 'append')).toHaveLength(1)
      raft.step(appendReply('2', 1, lost))
    }
    expect(raft.voterWithDataLoss).toBe(two)
  })
})

describe('check-quorum', () => {
  test('a leader stays in office only while a majority of voters reply within each election timeout', () => {
    const raft = makeSettledLeader({ learners: '4' })
    ticks(raft, CONFIG.electionTicks)
    raft.step(appendReply('3', 1))
    ticks(raft, CONFIG.electionTicks)
    expect(raft.status().role).toBe('leader')
    raft.step(appendReply('4', 1))
    ticks(raft, CONFIG.electionTicks)
    expect(raft.status()).toMatchObject({ role: 'follower', leader: undefined })
  })

  test('replies that were queued while the leader was stalled count as activity', () => {
    const raft = makeSettledLeader()
    for (let writes = 0; writes < 5; writes++) {
      raft.advanceTimers(CONFIG.electionTicks * 3)
      raft.step(appendReply('3', 1))
      raft.tick()
    }
    expect(raft.status().role).toBe('leader')
    raft.advanceTimers(CONFIG.electionTicks * 3)
    raft.tick()
    expect(raft.status().role).toBe('follower')
  })

  test('a follower that keeps replying stays marked as active across quorum checks', () => {
    const raft = makeSettledLeader()
    for (let tick = 0; tick < CONFIG.electionTicks * 3; tick++) {
      if (tick % CONFIG.heartbeatTicks === 0) raft.step(appendReply('2', 1))
      raft.tick()
      expect(raft.status().progress[0]?.recentActive, `after tick ${tick}`).toBe(true)
    }
    expect([raft.status().progress[1]?.recentActive, raft.retainAfterIndex]).toEqual([false, 1])
  })

  test('a follower whose process has exited counts as inactive', () => {
    const raft = makeSettledLeader()
    raft.reportGone(two)
    raft.reportGone(three)
    ticks(raft, CONFIG.electionTicks)
    expect(raft.status().role).toBe('follower')
  })

  test('a single voter stays leader without any replies', () => {
    const raft = makeSettledLeader({ voters: '1', learners: '2' })
    ticks(raft, CONFIG.electionTicks * 5)
    expect(raft.status().role).toBe('leader')
  })
})

describe('stepping down', () => {
  test('drops pending reads and leaves the member without a known leader', () => {
    const raft = makeSettledLeader()
    raft.requestRead(4)
    raft.stepDown()
    expect(turn(raft)).toEqual(batch({ readsDropped: [4], roleView: { role: 'follower', term: 1, leader: undefined } }))
  })
})

describe('leadership transfer', () => {
  test('brings the transferee up to date first, and rejects proposals in the meantime', () => {
    const raft = makeSettledLeader()
    raft.propose([makeProposal()])
    turn(raft)
    expect(raft.transferLeadership(two)).toBe(true)
    expect(raft.propose([makeProposal()])).toBe('noLeader')
    raft.step(make('propose', { from: '3', proposals: [makeProposal()] }))
    expect(raft.ready()).toBeUndefined()
    raft.step(appendReply('2', 2))
    expect(messagesOf(turn(raft), 'timeoutNow')).toEqual([make('timeoutNow', { from: '1', to: '2' })])
  })

  test('resends timeoutNow with every heartbeat, and is aborted after an election timeout', () => {
    const raft = makeSettledLeader()
    raft.transferLeadership(two)
    turn(raft)
    ticks(raft, CONFIG.heartbeatTicks)
    expect(messagesOf(turn(raft), 'timeoutNow')).toHaveLength(1)
    ticks(raft, CONFIG.electionTicks - CONFIG.heartbeatTicks - 1)
    expect(raft.propose([makeProposal()])).toBe('noLeader')
    raft.tick()
    expect(raft.propose([makeProposal()])).toBe('accepted')
  })

  test('switches to a new transferee, and ignores a repeated request for the same one', () => {
    const raft = makeSettledLeader()
    raft.transferLeadership(two)
    expect(raft.transferLeadership(two)).toBe(true)
    expect(raft.transferLeadership(three)).toBe(true)
    expect(messagesOf(turn(raft), 'timeoutNow').map((message) => message.to)).toEqual(['2', '3'])
  })

  test('is refused for a learner, a non-member and the leader itself', () => {
    const raft = makeSettledLeader({ learners: '4' })
    expect(['1', '4', '9'].map((id) => raft.transferLeadership(memberId(id)))).toEqual([false, false, false])
    expect(raft.propose([makeProposal()])).toBe('accepted')
  })

  test('is aborted when the transferee is removed', () => {
    const raft = makeSettledLeader()
    raft.transferLeadership(two)
    raft.applyMembership({ kind: 'remove', id: two })
    expect(raft.propose([makeProposal()])).toBe('accepted')
  })
})

test('a leader that sees a second leader in its term steps down and records the conflict without crashing', () => {
  const raft = makeSettledLeader()
  raft.step(heartbeat(0))
  expect(raft.status()).toMatchObject({ role: 'follower', leader: undefined })
  expect(raft.logConflict).toEqual({ kind: 'twoLeaders', member: two, term: 1, index: 1 })
})

test('a leader ignores messages that are meant for followers and candidates', () => {
  const raft = makeSettledLeader()
  raft.step(make('timeoutNow', {}))
  raft.step(make('voteReply', { granted: true }))
  raft.step(make('preVoteReply', { term: 2, granted: true }))
  raft.step(make('readIndexReply', { round: 0, index: 9 }))
  expect(raft.ready()).toBeUndefined()
})

describe('a leader that learns of committed entries missing from its log', () => {
  const claim = appendReply('3', 0, { term: 2, rejected: true, hintIndex: 5, hintTerm: 1 })

  test('steps down if it has not committed yet, so that a member with those entries can lead', () => {
    const raft = makeLeader({ log: [1, 1], term: 1 })
    raft.step(claim)
    expect([raft.status().role, raft.logConflict]).toEqual(['follower', undefined])
  })

  test('records a conflict if it has already committed, and excludes that member from appends and quorum', () => {
    const raft = makeLeader({ log: [1, 1], term: 1 })
    raft.step(appendReply('2', 3, { term: 2 }))
    raft.step(claim)
    turns(raft)
    expect(raft.logConflict).toEqual({ kind: 'missingEntries', member: three, term: 2, index: 5 })
    raft.propose([makeProposal()])
    expect(messagesOf(turn(raft), 'append').map(({ to }) => to)).toEqual(['2'])
    ticks(raft, CONFIG.electionTicks * 3)
    expect(raft.status().role).not.toBe('leader')
  })

  test('stays leader if its log has a later term, because that member could not be elected', () => {
    const raft = makeLeader({ log: [1, 2], term: 2 })
    raft.step({ ...claim, term: 3 })
    expect(raft.status().role).toBe('leader')
  })
})

test('a new peer connection triggers one immediate round of heartbeats', () => {
  const raft = makeSettledLeader()
  raft.reportConnected()
  expect(messagesOf(turn(raft), 'heartbeat').map(({ to }) => to)).toEqual([two, three])
  expect(raft.ready()).toBeUndefined()
})
