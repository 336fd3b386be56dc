/**
 * Tests starting elections and granting, rejecting and counting votes. Compares whole batches, and covers cases beyond those from the Raft
 * paper in `paper.test.ts`.
 */
import { describe, expect, test } from 'vitest'
import type { Entry } from '../../src/raft/types.ts'
import { EntryKind, memberId } from '../../src/raft/types.ts'
import {
  append,
  batch,
  CONFIG,
  heartbeat,
  make,
  makeEntry,
  makeNoop,
  makeRaft,
  makeSettledLeader,
  messagesOf,
  ticks,
  turn,
  turns,
} from './builders.ts'

describe('starting an election', () => {
  test('a single voter persists its vote before it leads, and its first entry before it commits', () => {
    const raft = makeRaft({ voters: '1' })
    raft.campaign()
    expect(turn(raft)).toEqual(
      batch({
        hardState: { term: 1, vote: memberId('1'), commitIndex: 0 },
        roleView: { role: 'candidate', term: 1, leader: undefined },
        mustSync: true,
      }),
    )
    expect(turn(raft)).toEqual(
      batch({
        entries: [makeNoop(1, 1)],
        roleView: { role: 'leader', term: 1, leader: memberId('1') },
        mustSync: true,
      }),
    )
    expect(turn(raft)).toEqual(
      batch({ hardState: { term: 1, vote: memberId('1'), commitIndex: 1 }, committed: [makeNoop(1, 1)] }),
    )
    expect(raft.ready()).toBeUndefined()
  })

  test("a candidate's own vote does not count until the batch that contains it is written", () => {
    const raft = makeRaft({ voters: '1' })
    raft.step(heartbeat(0, { term: 1 }))
    raft.ready()
    raft.campaign()
    raft.markWritten()
    expect(raft.status().role).toBe('candidate')
    turn(raft)
    expect(raft.status().role).toBe('leader')
  })

  test('a learner, a non-member and a leader do not start an election', () => {
    const learner = makeRaft({ voters: '23', learners: '1' })
    const stranger = makeRaft({ voters: '23' })
    for (const raft of [learner, stranger]) {
      raft.campaign()
      ticks(raft, CONFIG.electionTicks * 3)
      raft.step(make('timeoutNow', {}))
      expect(raft.status().role).toBe('follower')
    }
    const leader = makeSettledLeader()
    leader.campaign()
    expect(leader.ready()).toBeUndefined()
  })

  test('a learner forgets its leader after an election timeout without messages', () => {
    const raft = makeRaft({ voters: '23', learners: '1' })
    raft.step(heartbeat(0))
    ticks(raft, CONFIG.electionTicks)
    expect(raft.status()).toMatchObject({ role: 'follower', leader: undefined })
  })

  test('an election, even for a leadership transfer, waits until a committed membership change is applied', () => {
    const change: Entry = makeEntry(2, 1, { kind: EntryKind.membership })
    const raft = makeRaft({ log: [1], term: 1 })
    raft.step(append(1, 1, [change], 2))
    raft.campaign()
    raft.step(make('timeoutNow', {}))
    expect(raft.status().role).toBe('follower')
    expect(turn(raft).committed).toHaveLength(2)
    raft.applyMembership({ kind: 'remove', id: memberId('3') })
    raft.tick()
    expect(messagesOf(turn(raft), 'vote').map(({ to, transfer }) => [to, transfer])).toEqual([['2', true]])
  })

  test('a member does not campaign until an accepted snapshot has been returned in a batch', () => {
    const raft = makeRaft()
    const { membership } = raft.status()
    raft.step(make('installSnapshot', { snapshot: { index: 5, term: 1, stampMs: 0, membership } }))
    raft.campaign()
    expect(raft.status().role).toBe('follower')
    turn(raft)
    raft.campaign()
    expect(raft.status().role).toBe('preCandidate')
  })
})

describe('pre-votes', () => {
  test('a majority of grants makes a candidate; duplicate, learner and wrong-term grants do not count', () => {
    const raft = makeRaft({ voters: '12345', learners: '6', term: 1 })
    raft.campaign()
    turn(raft)
    for (const from of ['6', '2', '2']) raft.step(make('preVoteReply', { from, term: 2, granted: true }))
    raft.step(make('preVoteReply', { from: '3', term: 3, granted: true }))
    expect(raft.status()).toMatchObject({ role: 'preCandidate', term: 1 })
    raft.step(make('preVoteReply', { from: '3', term: 2, granted: true }))
    expect(raft.status()).toMatchObject({ role: 'candidate', term: 2, vote: '1' })
  })

  test('a pre-candidate becomes a follower when a majority rejects it', () => {
    const raft = makeRaft({ term: 1 })
    raft.campaign()
    for (const from of ['2', '3']) raft.step(make('preVoteReply', { from, term: 1, granted: false }))
    expect(raft.status()).toMatchObject({ role: 'follower', term: 1 })
  })

  test('a rejection with a later term makes the pre-candidate a follower in that term', () => {
    const raft = makeRaft({ term: 1 })
    raft.campaign()
    raft.step(make('preVoteReply', { term: 4, granted: false }))
    expect(raft.status()).toMatchObject({ role: 'follower', term: 4, leader: undefined })
  })

  test('a pre-vote for an earlier term gets a rejection with the current term, even during a leader lease', () => {
    const raft = makeRaft({ term: 3 })
    raft.step(heartbeat(0, { term: 3 }))
    turn(raft)
    raft.step(make('preVote', { from: '3', term: 2, lastIndex: 9, lastTerm: 1 }))
    expect(turn(raft)).toEqual(
      batch({ messages: [make('preVoteReply', { from: '1', to: '3', term: 3, granted: false })] }),
    )
  })
})

describe('votes', () => {
  test('voting for another member ends a pre-candidacy and resets the election timer', () => {
    const raft = makeRaft({ term: 1 })
    ticks(raft, CONFIG.electionTicks)
    expect(raft.status().role).toBe('preCandidate')
    raft.step(make('vote', { term: 1, lastIndex: 0, lastTerm: 0, transfer: false }))
    ticks(raft, CONFIG.electionTicks - 1)
    expect(raft.status()).toMatchObject({ role: 'follower', vote: '2' })
  })

  test('a vote request is rejected when the leader of that term is already known', () => {
    const raft = makeRaft({ term: 1 })
    raft.step(heartbeat(0))
    raft.step(make('vote', { from: '3', lastIndex: 9, lastTerm: 9, transfer: true }))
    expect(messagesOf(turn(raft), 'voteReply')[0]?.granted).toBe(false)
  })

  test('a leader ignores vote requests unless they are part of a leadership transfer', () => {
    const raft = makeSettledLeader()
    raft.step(make('vote', { term: 5, lastIndex: 9, lastTerm: 4, transfer: false }))
    expect([raft.status().role, raft.ready()]).toEqual(['leader', undefined])
    raft.step(make('vote', { term: 5, lastIndex: 9, lastTerm: 4, transfer: true }))
    expect(raft.status()).toMatchObject({ role: 'follower', term: 5, vote: '2' })
  })

  test('a follower grants votes again after the leader lease expires', () => {
    const raft = makeRaft({ term: 1, config: { random: () => 0.99 } })
    raft.step(heartbeat(0))
    ticks(raft, CONFIG.electionTicks)
    raft.step(make('vote', { from: '3', term: 2, lastIndex: 0, lastTerm: 0, transfer: false }))
    expect(raft.status()).toMatchObject({ term: 2, vote: '3' })
  })
})

describe("elections after the leader's process exits", () => {
  test('a follower ends the leader lease and campaigns after a shortened timeout', () => {
    const raft = makeRaft({ term: 1, config: { random: () => 0.99 } })
    raft.step(heartbeat(0))
    turn(raft)
    raft.reportGone(memberId('2'))
    expect(turn(raft)).toEqual(batch({ roleView: { role: 'follower', term: 1, leader: undefined } }))
    ticks(raft, CONFIG.leaderGoneTicksMax - 1)
    expect(raft.status().role).toBe('preCandidate')
  })

  test('timeouts stay shortened for one election timeout, then return to normal', () => {
    const raft = makeRaft({ term: 1 })
    raft.step(heartbeat(0))
    raft.reportGone(memberId('2'))
    turns(raft)
    const asked: number[] = []
    for (let tick = 1; tick <= CONFIG.electionTicks * 2; tick++) {
      raft.tick()
      if (turns(raft).some((ready) => messagesOf(ready, 'preVote').length > 0)) asked.push(tick)
    }
    // At once, as the draw is 0; then every leaderGoneTicksMax ticks; and after electionTicks of them as ever.
    expect(asked).toEqual([1, 4, 7, 10, 20])
  })

  test('a demoted member waits longer to campaign, so that the voters campaign first', () => {
    const raft = makeRaft({ term: 1, voters: '23', learners: '1' })
    raft.markDemoted()
    raft.step(heartbeat(0))
    turn(raft)
    raft.reportGone(memberId('2'))
    ticks(raft, 2 * CONFIG.electionTicks)
    expect(raft.status()).toMatchObject({ role: 'follower', leader: undefined })
    ticks(raft, CONFIG.electionTicks)
    expect(raft.status().role).toBe('preCandidate')
  })

  test('a demoted member also lets the voters campaign first after it restarts', () => {
    const raft = makeRaft({ term: 1, voters: '23', learners: '1', isLeaving: true })
    ticks(raft, 3 * CONFIG.electionTicks - 1)
    expect(raft.status().role).toBe('follower')
    ticks(raft, 1)
    expect(raft.status().role).toBe('preCandidate')
  })

  test('a report that a member other than the leader is gone changes nothing', () => {
    const raft = makeRaft({ term: 1 })
    raft.step(heartbeat(0))
    raft.reportGone(memberId('3'))
    expect(raft.status().leader).toBe('2')
  })
})
