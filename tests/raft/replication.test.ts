/** Tests which messages a leader sends to each follower in one iteration. Compares whole batches. */
import { describe, expect, test } from 'vitest'
import { memberId } from '../../src/raft/types.ts'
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
  makeNoop,
  makeProposal,
  makeSettledLeader,
  membership,
  messagesOf,
  proposalBytes,
  ticks,
  turn,
  turns,
} from './builders.ts'

const to2 = { from: '1', to: '2' }
const to3 = { from: '1', to: '3' }
const two = memberId('2')

describe('appends', () => {
  test('all proposals of one iteration go in one append per follower, and the appends share one array', () => {
    const raft = makeSettledLeader()
    raft.propose([makeProposal(1), makeProposal(2)])
    raft.propose([makeProposal(3)])
    const entries = [1, 2, 3].map((bytes, i) => makeEntry(2 + i, 1, { data: new Uint8Array(bytes) }))
    const ready = turn(raft)
    expect(ready).toEqual(
      batch({ entries, messages: [append(1, 1, entries, 1, to2), append(1, 1, entries, 1, to3)], mustSync: true }),
    )
    const [first, second] = messagesOf(ready, 'append')
    expect(first?.entries).toBe(second?.entries)
  })

  test('entries and a new commit index go in the same append', () => {
    const raft = makeSettledLeader()
    raft.propose([makeProposal()])
    turn(raft)
    raft.step(appendReply('2', 2))
    raft.propose([makeProposal()])
    expect(messagesOf(turn(raft), 'append')).toEqual([
      append(2, 1, [makeEntry(3, 1)], 2, to2),
      append(2, 1, [makeEntry(3, 1)], 2, to3),
    ])
  })

  test('a new commit index is not sent until the next entries, the next tick or an explicit flush', () => {
    const raft = makeSettledLeader()
    const commitWrite = (index: number): void => {
      raft.propose([makeProposal()])
      turn(raft)
      raft.step(appendReply('2', index))
      expect(raft.ready()?.messages).toEqual([])
      raft.markWritten()
      expect(raft.hasUnsentCommit).toBe(true)
    }
    commitWrite(2)
    raft.propose([makeProposal()])
    expect(raft.ready()?.messages[0]).toEqual(append(2, 1, [makeEntry(3, 1)], 2, to2))
    raft.markWritten()
    expect(raft.hasUnsentCommit).toBe(false)
    raft.step(appendReply('2', 3))
    raft.step(appendReply('3', 3))
    expect([raft.ready()?.messages, raft.hasUnsentCommit]).toEqual([[], true])
    raft.markWritten()
    raft.tick()
    expect(raft.ready()?.messages).toEqual([append(3, 1, [], 3, to2), append(3, 1, [], 3, to3)])
    raft.markWritten()
    expect([raft.ready(), raft.hasUnsentCommit]).toEqual([undefined, false])
    raft.propose([makeProposal()])
    turn(raft)
    raft.step(appendReply('2', 4))
    raft.step(appendReply('3', 4))
    expect([raft.ready()?.messages, raft.hasUnsentCommit]).toEqual([[], true])
    raft.markWritten()
    raft.broadcastCommit()
    expect(raft.ready()?.messages).toEqual([append(4, 1, [], 4, to2), append(4, 1, [], 4, to3)])
  })

  test('a commit is sent immediately only to the follower that forwarded the proposal', () => {
    const raft = makeSettledLeader()
    raft.step(make('propose', { from: '3', proposals: [{ ...makeProposal(), origin: memberId('3') }] }))
    turn(raft)
    raft.step(appendReply('2', 2))
    raft.step(appendReply('3', 2))
    expect(raft.ready()?.messages).toEqual([append(2, 1, [], 2, to3)])
    expect(raft.hasUnsentCommit).toBe(true)
  })

  test('each commit index is sent to a follower only once', () => {
    const raft = makeSettledLeader()
    raft.propose([makeProposal()])
    turn(raft)
    raft.step(appendReply('2', 2))
    expect(messagesOf(turn(raft), 'append')).toHaveLength(2)
    raft.step(appendReply('3', 2))
    raft.step(appendReply('2', 2))
    expect(raft.ready()).toBeUndefined()
  })

  test('entries that exceed one append are split across several, up to the in-flight limit', () => {
    const raft = makeSettledLeader({ config: { appendBytesMax: proposalBytes(1) * 2, inflightCountMax: 2 } })
    raft.propose([1, 1, 1, 1, 1].map((bytes) => makeProposal(bytes)))
    const sent = messagesOf(turn(raft), 'append').filter((message) => message.to === '2')
    expect(sent.map(({ prevIndex, entries }) => [prevIndex, entries.length])).toEqual([
      [1, 2],
      [3, 2],
    ])
    expect(raft.status().progress[0]).toMatchObject({ nextIndex: 6, paused: true })
    raft.step(appendReply('2', 3))
    const next = messagesOf(turn(raft), 'append').filter((message) => message.to === '2')
    expect(next.map(({ prevIndex, entries }) => [prevIndex, entries.length])).toEqual([[5, 1]])
  })

  test('an entry larger than the append or in-flight byte limit is sent on its own', () => {
    const raft = makeSettledLeader({ config: { appendBytesMax: 10, inflightBytesMax: 10 } })
    raft.propose([makeProposal(500), makeProposal(500)])
    expect(messagesOf(turn(raft), 'append').map(({ to, entries }) => [to, entries.length])).toEqual([
      ['2', 1],
      ['3', 1],
    ])
  })

  test("an append carries the leader's commit index, however far behind the follower is", () => {
    const raft = makeLeader({ log: [1, 1], term: 1, commitIndex: 2 })
    raft.step(appendReply('2', 2, { term: 2, rejected: true, hintIndex: 0 }))
    const [message] = messagesOf(turn(raft), 'append')
    expect(message).toEqual(append(0, 0, [makeEntry(1, 1), makeEntry(2, 1), makeNoop(3, 2)], 2, { ...to2, term: 2 }))
  })
})

describe('probing', () => {
  test('a new leader sends one append with its first entry and waits for the reply', () => {
    const raft = makeLeader({ log: [1], term: 1 })
    raft.propose([makeProposal()])
    expect(messagesOf(turn(raft), 'append')).toEqual([])
    raft.step(appendReply('2', 2, { term: 2 }))
    expect(messagesOf(turn(raft), 'append')).toEqual([append(2, 2, [makeEntry(3, 2)], 2, { ...to2, term: 2 })])
  })

  test('a rejection moves the probe back according to the hinted index and term', () => {
    const raft = makeLeader({ log: [1, 1, 3, 3], term: 3 })
    raft.step(appendReply('2', 4, { term: 4, rejected: true, hintIndex: 3, hintTerm: 2 }))
    const [message] = messagesOf(turn(raft), 'append')
    expect(message).toMatchObject({ prevIndex: 2, prevTerm: 1 })
    expect(message?.entries.map((entry) => entry.term)).toEqual([3, 3, 4])
  })

  test('a lost probe is resent after a heartbeat reply', () => {
    const raft = makeLeader()
    const before = append(0, 0, [makeNoop(1, 1)], 0, to2)
    raft.step(make('heartbeatReply', { readRound: 0 }))
    expect(turn(raft)).toEqual(batch({ messages: [before] }))
  })

  test('a follower reported as unreachable goes from pipelining back to probing', () => {
    const raft = makeSettledLeader()
    raft.propose([makeProposal()])
    turn(raft)
    raft.reportUnreachable(two)
    expect(turn(raft)).toEqual(batch({ messages: [append(1, 1, [makeEntry(2, 1)], 1, to2)] }))
    raft.propose([makeProposal()])
    expect(messagesOf(turn(raft), 'append').map((message) => message.to)).toEqual(['3'])
  })
})

describe('heartbeats', () => {
  test("carry the cluster clock and a commit index capped at the follower's match index", () => {
    const raft = makeSettledLeader()
    raft.propose([makeProposal()])
    turn(raft)
    raft.step(appendReply('2', 2))
    turns(raft)
    raft.advanceClock(12.7)
    ticks(raft, CONFIG.heartbeatTicks)
    expect(turn(raft)).toEqual(
      batch({
        messages: [
          heartbeat(2, { ...to2, stampMs: 12, replicatedIndex: 1 }),
          heartbeat(1, { ...to3, stampMs: 12, replicatedIndex: 1 }),
        ],
      }),
    )
  })

  test('are sent once per iteration, however many intervals have passed', () => {
    const raft = makeSettledLeader()
    ticks(raft, CONFIG.heartbeatTicks * 4)
    expect(turn(raft)).toEqual(batch({ messages: [to2, to3].map((to) => heartbeat(1, { ...to, replicatedIndex: 1 })) }))
  })

  test('also carry a new read round if one starts when they are due', () => {
    const raft = makeSettledLeader({ learners: '4' })
    raft.requestRead(9)
    ticks(raft, CONFIG.heartbeatTicks)
    expect(turn(raft).messages).toEqual(
      ['2', '3', '4'].map((to) => heartbeat(1, { from: '1', to, readRound: 1, replicatedIndex: 1 })),
    )
  })

  test('are followed by an empty append when the replying follower is behind', () => {
    const raft = makeSettledLeader()
    raft.propose([makeProposal()])
    turn(raft)
    raft.step(make('heartbeatReply', { readRound: 0 }))
    expect(turn(raft)).toEqual(batch({ messages: [append(2, 1, [], 1, to2)] }))
  })
})

describe('snapshots', () => {
  /** Member 2 lacks entries 2 and 3, which are compacted; it has not been heard of since the last quorum check. */
  function makeCompacted() {
    const raft = makeSettledLeader()
    raft.propose([makeProposal(), makeProposal()])
    turn(raft)
    raft.step(appendReply('3', 3))
    turns(raft)
    raft.compact(3)
    raft.reportGone(two)
    return raft
  }
  const snapshot = { index: 3, term: 1, stampMs: 0, membership: membership('123') }
  const offer = make('installSnapshot', { ...to2, snapshot })

  test('a snapshot at the applied index is sent only to a recently active follower', () => {
    const raft = makeCompacted()
    expect(raft.ready()).toBeUndefined()
    raft.step(make('heartbeatReply', { readRound: 0 }))
    expect(turn(raft)).toEqual(batch({ messages: [offer] }))
    raft.propose([makeProposal()])
    expect(messagesOf(turn(raft), 'append').map((message) => message.to)).toEqual(['3'])
  })

  test('replication resumes after the snapshot index once the follower acknowledges it', () => {
    const raft = makeCompacted()
    raft.step(make('heartbeatReply', { readRound: 0 }))
    raft.propose([makeProposal()])
    turn(raft)
    raft.step(appendReply('2', 3))
    expect(raft.status().progress[0]).toMatchObject({ state: 'replicate', matchIndex: 3, nextIndex: 4 })
    expect(messagesOf(turn(raft), 'append')).toEqual([append(3, 1, [makeEntry(4, 1)], 3, to2)])
  })

  test('heartbeat replies for read rounds do not trigger a resend of unacknowledged entries', () => {
    const raft = makeLeader()
    ticks(raft, CONFIG.heartbeatTicks)
    turn(raft)
    raft.step(make('heartbeatReply', { readRound: 0 }))
    expect(messagesOf(turn(raft), 'append')).toHaveLength(1)
    for (let readRound = 1; readRound <= 3; readRound++) {
      raft.step(make('heartbeatReply', { readRound }))
      expect(raft.ready()).toBeUndefined()
    }
    expect(raft.status().progress[0]?.recentActive).toBe(true)
  })

  test('a failed snapshot is retried after the next heartbeat reply', () => {
    const raft = makeCompacted()
    raft.step(make('heartbeatReply', { readRound: 0 }))
    turn(raft)
    raft.reportSnapshot(two, false)
    expect(raft.ready()).toBeUndefined()
    ticks(raft, CONFIG.heartbeatTicks)
    turn(raft)
    raft.step(make('heartbeatReply', { readRound: 0 }))
    expect(turn(raft).messages).toEqual([offer])
  })

  test('a delivered but unacknowledged snapshot is followed by a probe', () => {
    const raft = makeCompacted()
    raft.step(make('heartbeatReply', { readRound: 0 }))
    turn(raft)
    raft.reportSnapshot(two, true)
    expect(raft.ready()).toBeUndefined()
    ticks(raft, CONFIG.heartbeatTicks)
    turn(raft)
    raft.step(make('heartbeatReply', { readRound: 0 }))
    expect(messagesOf(turn(raft), 'append')).toEqual([append(3, 1, [], 3, to2)])
  })

  test('a snapshot result is ignored for a follower with no snapshot in progress', () => {
    const raft = makeSettledLeader()
    raft.reportSnapshot(two, false)
    raft.reportSnapshot(memberId('9'), true)
    expect(raft.status().progress[0]?.state).toBe('replicate')
  })
})

test('nothing is sent to members that were removed', () => {
  const raft = makeSettledLeader()
  raft.applyMembership({ kind: 'remove', id: two })
  raft.propose([makeProposal()])
  ticks(raft, CONFIG.heartbeatTicks)
  expect(turn(raft).messages.map((message) => [message.kind, message.to])).toEqual([
    ['heartbeat', '3'],
    ['append', '3'],
  ])
  acknowledgeAll(raft)
  expect(raft.status().commitIndex).toBe(2)
})
