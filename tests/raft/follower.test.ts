/** Tests how a follower handles messages from its leader. Compares whole batches. */
import { describe, expect, test } from 'vitest'
import { EntryKind, memberId } from '../../src/raft/types.ts'
import {
  append,
  appendReply,
  batch,
  CONFIG,
  heartbeat,
  make,
  makeEntry,
  makeProposal,
  makeRaft,
  membership,
  messagesOf,
  proposalBytes,
  ticks,
  turn,
} from './builders.ts'

const to2 = { to: '2' }

/** A follower of member 2 in term 1, that has handed out what it learnt so far. */
function makeFollower(options: Parameters<typeof makeRaft>[0] = {}) {
  const raft = makeRaft({ term: 1, ...options })
  raft.step(heartbeat(0))
  turn(raft)
  return raft
}

describe('appends', () => {
  test('entries are acknowledged after they are written, and committed entries are applied immediately', () => {
    const raft = makeFollower()
    const entries = [makeEntry(1, 1), makeEntry(2, 1)]
    raft.step(append(0, 0, entries, 1))
    expect(turn(raft)).toEqual(
      batch({
        hardState: { term: 1, vote: undefined, commitIndex: 1 },
        entries,
        messagesAfterSync: [appendReply('1', 2, to2)],
        committed: [makeEntry(1, 1)],
        mustSync: true,
      }),
    )
  })

  test('all appends in one iteration get a single acknowledgement', () => {
    const raft = makeFollower()
    raft.step(append(0, 0, [makeEntry(1, 1)], 0))
    raft.step(append(1, 1, [makeEntry(2, 1)], 0))
    raft.step(append(0, 0, [makeEntry(1, 1)], 0))
    expect(turn(raft).messagesAfterSync).toEqual([appendReply('1', 2, to2)])
  })

  test('a rejection between two accepted appends keeps its position among the replies', () => {
    const raft = makeFollower()
    raft.step(append(0, 0, [makeEntry(1, 1)], 0))
    raft.step(append(5, 1, [], 0))
    raft.step(append(1, 1, [makeEntry(2, 1)], 0))
    expect(turn(raft).messagesAfterSync).toEqual([
      appendReply('1', 1, to2),
      appendReply('1', 5, { ...to2, rejected: true, hintIndex: 1, hintTerm: 1 }),
      appendReply('1', 2, to2),
    ])
  })

  test('an append that only advances the commit index gets no reply, but a repeat of it does', () => {
    const raft = makeFollower()
    raft.step(append(0, 0, [makeEntry(1, 1)], 0))
    turn(raft)
    raft.step(append(1, 1, [], 1))
    expect(turn(raft)).toEqual(
      batch({ hardState: { term: 1, vote: undefined, commitIndex: 1 }, committed: [makeEntry(1, 1)] }),
    )
    raft.step(append(1, 1, [], 1))
    expect(turn(raft)).toEqual(batch({ messagesAfterSync: [appendReply('1', 1, to2)] }))
  })

  test('a new leader gets an acknowledgement for an index already acknowledged to the old leader', () => {
    const raft = makeFollower()
    raft.step(append(0, 0, [makeEntry(1, 1)], 0))
    turn(raft)
    raft.step(append(1, 1, [], 1, { from: '3', term: 2 }))
    expect(turn(raft).messagesAfterSync).toEqual([appendReply('1', 1, { to: '3', term: 2 })])
  })

  test('an append of already committed entries is acknowledged with the commit index', () => {
    const raft = makeFollower({ log: [1, 1, 1], commitIndex: 2 })
    raft.step(append(0, 0, [makeEntry(1, 1)], 1))
    expect(turn(raft)).toEqual(batch({ messagesAfterSync: [appendReply('1', 2, to2)] }))
  })

  test('an append advances the commit index only up to its own last entry', () => {
    const raft = makeFollower({ log: [1, 1, 1] })
    raft.step(append(0, 0, [makeEntry(1, 1)], 3))
    expect(turn(raft).hardState).toEqual({ term: 1, vote: undefined, commitIndex: 1 })
  })

  test('conflicting entries are rewritten starting from the first mismatch', () => {
    const raft = makeFollower({ log: [1, 1, 1] })
    raft.step(append(1, 1, [makeEntry(2, 1), makeEntry(3, 2)], 0, { term: 2 }))
    expect(turn(raft).entries).toEqual([makeEntry(3, 2)])
  })

  test('entries that arrive during a disk write are written and acknowledged in the next batch', () => {
    const raft = makeFollower()
    raft.step(append(0, 0, [makeEntry(1, 1)], 0))
    raft.ready()
    raft.step(append(1, 1, [makeEntry(2, 1)], 0))
    raft.markWritten()
    expect(turn(raft)).toEqual(
      batch({ entries: [makeEntry(2, 1)], messagesAfterSync: [appendReply('1', 2, to2)], mustSync: true }),
    )
  })

  test("the follower's cluster clock follows entry timestamps, not local time", () => {
    const raft = makeFollower()
    raft.step(append(0, 0, [makeEntry(1, 1, { stampMs: 70 })], 0))
    expect(raft.clockMs).toBe(70)
    raft.advanceClock(1000)
    expect(raft.clockMs).toBe(70)
  })

  test('committed entries are returned in batches of bounded size', () => {
    const raft = makeFollower({ config: { appliedBytesMax: proposalBytes(1) * 2 } })
    raft.step(append(0, 0, [makeEntry(1, 1), makeEntry(2, 1), makeEntry(3, 1)], 3))
    expect(turn(raft).committed.map((entry) => entry.index)).toEqual([1, 2])
    expect(turn(raft)).toEqual(batch({ committed: [makeEntry(3, 1)] }))
  })
})

describe('heartbeats', () => {
  test('a heartbeat gets an immediate reply and advances the commit index and the clock', () => {
    const raft = makeFollower({ log: [1, 1] })
    raft.step(heartbeat(1, { readRound: 7, stampMs: 90 }))
    expect(turn(raft)).toEqual(
      batch({
        hardState: { term: 1, vote: undefined, commitIndex: 1 },
        messages: [make('heartbeatReply', { from: '1', to: '2', readRound: 7 })],
        committed: [makeEntry(1, 1)],
      }),
    )
    expect(raft.clockMs).toBe(90)
    raft.step(heartbeat(0, { stampMs: 10 }))
    expect([raft.status().commitIndex, raft.clockMs]).toEqual([1, 90])
  })

  test("a new leader's heartbeat can set the clock back, but not before the last entry's timestamp", () => {
    const raft = makeFollower()
    raft.step(append(0, 0, [makeEntry(1, 1, { stampMs: 40 })], 0))
    raft.step(heartbeat(0, { stampMs: 90 }))
    raft.step(heartbeat(0, { from: '3', term: 2, stampMs: 50 }))
    expect(raft.clockMs).toBe(50)
    raft.step(heartbeat(0, { from: '3', term: 3, stampMs: 20 }))
    expect(raft.clockMs).toBe(40)
  })

  test('a heartbeat with a later term gets a reply in that term', () => {
    const raft = makeFollower()
    raft.step(heartbeat(0, { from: '3', term: 5 }))
    expect(turn(raft)).toEqual(
      batch({
        hardState: { term: 5, vote: undefined, commitIndex: 0 },
        messages: [make('heartbeatReply', { from: '1', to: '3', term: 5, readRound: 0 })],
        roleView: { role: 'follower', term: 5, leader: memberId('3') },
        mustSync: true,
      }),
    )
  })
})

describe('snapshots', () => {
  const snapshot = { index: 4, term: 1, stampMs: 0, membership: membership('12') }

  test('a snapshot that is not ahead of the commit index is acknowledged and discarded', () => {
    const raft = makeFollower({ log: [1, 1, 1, 1, 1], commitIndex: 4 })
    raft.step(make('installSnapshot', { snapshot }))
    expect(turn(raft)).toEqual(batch({ messagesAfterSync: [appendReply('1', 4, to2)] }))
    expect(raft.status().membership).toEqual(membership('123'))
  })

  test('entries received in the same iteration as a snapshot are written with it and applied in the next', () => {
    const raft = makeFollower()
    raft.step(make('installSnapshot', { snapshot }))
    raft.step(append(4, 1, [makeEntry(5, 1)], 5))
    expect(turn(raft)).toEqual(
      batch({
        hardState: { term: 1, vote: undefined, commitIndex: 5 },
        entries: [makeEntry(5, 1)],
        snapshot,
        messagesAfterSync: [appendReply('1', 5, to2)],
        mustSync: true,
      }),
    )
    expect(turn(raft)).toEqual(batch({ committed: [makeEntry(5, 1)] }))
  })
})

describe('proposals', () => {
  test('the proposals of one iteration are forwarded to the leader in messages of bounded size', () => {
    const raft = makeFollower({ config: { proposeBytesMax: proposalBytes(1) * 2 } })
    const proposals = [1, 2, 3, 4, 5].map((seq) => makeProposal(1, { seq }))
    expect(raft.propose(proposals.slice(0, 2))).toBe('accepted')
    expect(raft.propose(proposals.slice(2))).toBe('accepted')
    expect(turn(raft)).toEqual(
      batch({
        messages: [
          make('propose', { from: '1', to: '2', proposals: proposals.slice(0, 2) }),
          make('propose', { from: '1', to: '2', proposals: proposals.slice(2, 4) }),
          make('propose', { from: '1', to: '2', proposals: proposals.slice(4) }),
        ],
      }),
    )
    expect(raft.ready()).toBeUndefined()
  })

  test('a proposal larger than the message size limit is sent in its own message', () => {
    const raft = makeFollower({ config: { proposeBytesMax: 10 } })
    raft.propose([makeProposal(500), makeProposal(500)])
    expect(messagesOf(turn(raft), 'propose').map((message) => message.proposals.length)).toEqual([1, 1])
  })

  test('a membership change is sent in its own message', () => {
    const raft = makeFollower()
    const change = makeProposal(1, { kind: EntryKind.membership })
    raft.propose([makeProposal(), change, makeProposal(), makeProposal()])
    expect(messagesOf(turn(raft), 'propose').map((message) => message.proposals.length)).toEqual([1, 1, 2])
  })

  test('a call that exceeds the byte limit for one iteration is rejected entirely as overloaded', () => {
    const raft = makeFollower({ config: { uncommittedBytesMax: proposalBytes(1) * 2 } })
    expect(raft.propose([makeProposal()])).toBe('accepted')
    expect(raft.propose([makeProposal(), makeProposal()])).toBe('overloaded')
    expect(raft.propose([makeProposal()])).toBe('accepted')
    expect(messagesOf(turn(raft), 'propose')[0]?.proposals).toHaveLength(2)
  })

  test('proposals are rejected without a leader, and unsent ones are dropped when the leader is lost', () => {
    const raft = makeFollower()
    raft.propose([makeProposal()])
    raft.reportGone(memberId('2'))
    expect(raft.propose([makeProposal()])).toBe('noLeader')
    expect(messagesOf(turn(raft), 'propose')).toEqual([])
    raft.campaign()
    expect(raft.propose([makeProposal()])).toBe('noLeader')
  })

  test('proposals from other members are not forwarded', () => {
    const raft = makeFollower()
    raft.step(make('propose', { from: '3', proposals: [makeProposal()] }))
    expect(raft.ready()).toBeUndefined()
  })
})

test('a follower ignores messages and calls that are meant for a leader or candidate', () => {
  const raft = makeFollower()
  raft.step(appendReply('2', 9))
  raft.step(make('heartbeatReply', { readRound: 3 }))
  raft.step(make('readIndex', { round: 3 }))
  raft.step(make('voteReply', { granted: true }))
  raft.step(make('preVoteReply', { term: 2, granted: true }))
  raft.stepDown()
  raft.reportUnreachable(memberId('2'))
  raft.reportSnapshot(memberId('2'), false)
  expect([raft.transferLeadership(memberId('2')), raft.ready()]).toEqual([false, undefined])
})

test('a follower ignores messages addressed to another member or sent from its own id', () => {
  const raft = makeFollower()
  raft.step(heartbeat(0, { to: '3', term: 9 }))
  raft.step(heartbeat(0, { from: '1', term: 9 }))
  expect([raft.status().term, raft.ready()]).toEqual([1, undefined])
})

test('a heartbeat or append from the leader resets the election timer', () => {
  const raft = makeFollower()
  for (const message of [heartbeat(0), append(0, 0, [], 0)]) {
    ticks(raft, CONFIG.electionTicks - 1)
    raft.step(message)
  }
  ticks(raft, CONFIG.electionTicks - 1)
  expect(raft.status().role).toBe('follower')
  raft.tick()
  expect(raft.status().role).toBe('preCandidate')
})

test('after a stall, a follower campaigns at the next tick unless a heartbeat was queued', () => {
  const raft = makeFollower()
  raft.advanceTimers(CONFIG.electionTicks * 3)
  raft.step(heartbeat(0))
  raft.tick()
  expect(raft.status()).toMatchObject({ role: 'follower', leader: '2' })
  raft.advanceTimers(CONFIG.electionTicks * 3)
  expect(raft.status().role).toBe('follower')
  raft.tick()
  expect(raft.status().role).toBe('preCandidate')
})
