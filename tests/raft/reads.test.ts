/** Tests ReadIndex rounds for linearizable reads, on the leader and on followers. Compares whole batches. */
import { describe, expect, test } from 'vitest'
import { memberId } from '../../src/raft/types.ts'
import {
  appendReply,
  batch,
  CONFIG,
  heartbeat,
  make,
  makeLeader,
  makeProposal,
  makeRaft,
  makeSettledLeader,
  messagesOf,
  ticks,
  turn,
} from './builders.ts'

const two = memberId('2')

function makeFollower(options: Parameters<typeof makeRaft>[0] = {}) {
  const raft = makeRaft({ term: 1, ...options })
  raft.step(heartbeat(0))
  turn(raft)
  return raft
}

describe('linearizable reads on the leader', () => {
  test('all pending reads share one heartbeat round, which is sent only to voters', () => {
    const raft = makeSettledLeader({ learners: '4' })
    raft.requestRead(10)
    raft.requestRead(11)
    expect(turn(raft)).toEqual(
      batch({
        messages: [
          heartbeat(1, { from: '1', to: '2', readRound: 1, replicatedIndex: 1 }),
          heartbeat(1, { from: '1', to: '3', readRound: 1, replicatedIndex: 1 }),
        ],
      }),
    )
    raft.step(make('heartbeatReply', { from: '4', readRound: 1 }))
    expect(raft.ready()).toBeUndefined()
    raft.step(make('heartbeatReply', { from: '2', readRound: 1 }))
    expect(turn(raft)).toEqual(
      batch({
        reads: [
          { context: 10, index: 1 },
          { context: 11, index: 1 },
        ],
      }),
    )
  })

  test('reads that arrive during a round wait for the next round', () => {
    const raft = makeSettledLeader()
    raft.requestRead(10)
    turn(raft)
    raft.requestRead(11)
    expect(raft.ready()).toBeUndefined()
    raft.step(make('heartbeatReply', { readRound: 1 }))
    expect(turn(raft)).toEqual(
      batch({
        messages: [heartbeat(1, { from: '1', to: '2', readRound: 2, replicatedIndex: 1 })],
        reads: [{ context: 10, index: 1 }],
      }),
    )
    raft.step(make('heartbeatReply', { from: '3', readRound: 1 }))
    expect(raft.ready()).toBeUndefined()
    raft.step(make('heartbeatReply', { from: '3', readRound: 2 }))
    expect(turn(raft).reads).toEqual([{ context: 11, index: 1 }])
  })

  describe('when one round follows the other', () => {
    const askedIn = (raft: ReturnType<typeof makeRaft>) => messagesOf(turn(raft), 'heartbeat').map(({ to }) => to)

    /** Returns a leader whose first round is confirmed by `confirming`, while another read waits. */
    function makeBusyLeader(voters: string, confirming: string) {
      const raft = makeSettledLeader({ voters })
      raft.requestRead(10)
      turn(raft)
      raft.requestRead(11)
      for (const from of confirming) raft.step(make('heartbeatReply', { from, readRound: 1 }))
      return raft
    }

    test.each([
      ['123', '3'],
      ['123', '23'],
      ['12345', '35'],
    ])('among the voters %s, it goes to those that confirmed the last one: %s', (voters, confirming) => {
      expect(askedIn(makeBusyLeader(voters, confirming))).toEqual([...confirming])
    })

    test('the next heartbeat lets another follower take over from a silent one', () => {
      const raft = makeBusyLeader('123', '3')
      turn(raft)
      ticks(raft, CONFIG.heartbeatTicks)
      expect(askedIn(raft)).toEqual(['2', '3'])
      raft.requestRead(12)
      raft.step(make('heartbeatReply', { from: '2', readRound: 2 }))
      expect(turn(raft)).toMatchObject({ reads: [{ context: 11 }], messages: [{ to: '2', readRound: 3 }] })
    })

    test('after a pause, all voters are asked again', () => {
      const raft = makeBusyLeader('123', '3')
      turn(raft)
      raft.step(make('heartbeatReply', { from: '3', readRound: 2 }))
      turn(raft)
      raft.requestRead(12)
      expect(askedIn(raft)).toEqual(['2', '3'])
    })
  })

  test('a round is repeated with each heartbeat until a majority confirms it', () => {
    const raft = makeSettledLeader()
    raft.requestRead(10)
    turn(raft)
    ticks(raft, CONFIG.heartbeatTicks)
    expect(messagesOf(turn(raft), 'heartbeat').map((message) => message.readRound)).toEqual([1, 1])
    raft.step(make('heartbeatReply', { readRound: 1 }))
    turn(raft)
    ticks(raft, CONFIG.heartbeatTicks)
    expect(messagesOf(turn(raft), 'heartbeat').map((message) => message.readRound)).toEqual([0, 0])
  })

  test('the read index is the commit index at the start of the round', () => {
    const raft = makeSettledLeader()
    raft.propose([makeProposal()])
    raft.requestRead(10)
    turn(raft)
    raft.step(appendReply('2', 2))
    raft.step(make('heartbeatReply', { readRound: 1 }))
    expect(turn(raft).reads).toEqual([{ context: 10, index: 1 }])
  })

  test('with five voters, a read needs confirmations from two different followers', () => {
    const raft = makeSettledLeader({ voters: '12345' })
    raft.requestRead(10)
    turn(raft)
    raft.step(make('heartbeatReply', { from: '2', readRound: 1 }))
    raft.step(make('heartbeatReply', { from: '2', readRound: 1 }))
    expect(raft.ready()).toBeUndefined()
    raft.step(make('heartbeatReply', { from: '5', readRound: 1 }))
    expect(turn(raft).reads).toHaveLength(1)
  })

  test("a single voter serves its own reads and its learners' reads without a heartbeat round", () => {
    const raft = makeSettledLeader({ voters: '1', learners: '4' })
    raft.requestRead(10)
    raft.step(make('readIndex', { from: '4', round: 77 }))
    expect(turn(raft)).toEqual(
      batch({
        messages: [make('readIndexReply', { from: '1', to: '4', round: 77, index: 1 })],
        reads: [{ context: 10, index: 1 }],
      }),
    )
  })

  test('removing the only other voter completes the current round', () => {
    const raft = makeSettledLeader({ voters: '12' })
    raft.requestRead(10)
    turn(raft)
    raft.applyMembership({ kind: 'remove', id: two })
    expect(turn(raft).reads).toEqual([{ context: 10, index: 1 }])
  })

  test("a voter's request needs no round if it and the leader are a majority", () => {
    const raft = makeSettledLeader()
    raft.step(make('readIndex', { from: '3', round: 5 }))
    expect(turn(raft).messages).toEqual([make('readIndexReply', { from: '1', to: '3', round: 5, index: 1 })])
  })

  test.each([
    ['one of four voters', { voters: '1234' }, { from: '3' }],
    ['a learner', { learners: '4' }, { from: '4' }],
    ['a voter in an earlier term', {}, { from: '3', term: 0 }],
  ])('the request of %s waits for a round', (_, members, header) => {
    const raft = makeSettledLeader(members)
    raft.step(make('readIndex', { ...header, round: 5 }))
    expect(new Set(turn(raft).messages.map(({ kind }) => kind))).toEqual(new Set(['heartbeat']))
  })

  test("a follower's readIndex request joins the round, and duplicates get a single reply", () => {
    const raft = makeSettledLeader({ learners: '4' })
    raft.step(make('readIndex', { from: '4', round: 5 }))
    raft.step(make('readIndex', { from: '4', round: 5 }))
    turn(raft)
    raft.step(make('readIndex', { from: '4', round: 5 }))
    raft.step(make('heartbeatReply', { readRound: 1 }))
    expect(turn(raft)).toEqual(
      batch({ messages: [make('readIndexReply', { from: '1', to: '4', round: 5, index: 1 })] }),
    )
    raft.step(make('readIndex', { from: '4', round: 5 }))
    expect(messagesOf(turn(raft), 'heartbeat')).toHaveLength(2)
  })

  test("a follower's newer readIndex request replaces its older one, and a non-member's is ignored", () => {
    const raft = makeLeader()
    raft.step(make('readIndex', { from: '3', round: 5 }))
    raft.step(make('readIndex', { from: '3', round: 6 }))
    raft.step(make('readIndex', { from: '9', round: 1 }))
    raft.step(appendReply('2', 1))
    turn(raft)
    raft.step(make('heartbeatReply', { readRound: 1 }))
    expect(messagesOf(turn(raft), 'readIndexReply')).toEqual([
      make('readIndexReply', { from: '1', to: '3', round: 6, index: 1 }),
    ])
  })

  test('reads beyond the pending read limit are dropped immediately', () => {
    const raft = makeSettledLeader({ config: { readsMax: 2 } })
    for (const context of [1, 2, 3]) raft.requestRead(context)
    expect(turn(raft).readsDropped).toEqual([3])
    raft.requestRead(4)
    expect(turn(raft).readsDropped).toEqual([4])
    raft.step(make('heartbeatReply', { readRound: 1 }))
    raft.requestRead(5)
    expect(turn(raft)).toMatchObject({ readsDropped: [], reads: [{ context: 1 }, { context: 2 }] })
  })
})

describe('linearizable reads on a follower', () => {
  const question = (round: number) => make('readIndex', { from: '1', to: '2', round })

  test('all pending reads share one readIndex request', () => {
    const raft = makeFollower()
    raft.requestRead(10)
    raft.requestRead(11)
    expect(turn(raft)).toEqual(batch({ messages: [question(1)] }))
    raft.requestRead(12)
    expect(raft.ready()).toBeUndefined()
    raft.step(make('readIndexReply', { round: 1, index: 7 }))
    expect(turn(raft)).toEqual(
      batch({
        messages: [question(2)],
        reads: [
          { context: 10, index: 7 },
          { context: 11, index: 7 },
        ],
      }),
    )
  })

  test('a reply with a different round number is ignored', () => {
    const raft = makeFollower()
    raft.requestRead(10)
    turn(raft)
    raft.step(make('readIndexReply', { round: 9, index: 7 }))
    raft.step(make('readIndexReply', { round: 0, index: 7 }))
    expect(raft.ready()).toBeUndefined()
  })

  test('the readIndex request is resent every heartbeat interval until a reply arrives', () => {
    const raft = makeFollower()
    raft.requestRead(10)
    turn(raft)
    for (let i = 0; i < 3; i++) {
      ticks(raft, CONFIG.heartbeatTicks)
      expect(turn(raft)).toEqual(batch({ messages: [question(1)] }))
    }
    raft.step(make('readIndexReply', { round: 1, index: 7 }))
    turn(raft)
    ticks(raft, CONFIG.heartbeatTicks)
    expect(raft.ready()).toBeUndefined()
  })

  test('the readIndex request is resent only once per iteration, however many intervals have passed', () => {
    const raft = makeFollower()
    raft.requestRead(10)
    turn(raft)
    ticks(raft, CONFIG.heartbeatTicks * 3)
    expect(turn(raft)).toEqual(batch({ messages: [question(1)] }))
  })

  test('reads are dropped when the leader changes, and immediately when there is no leader', () => {
    const raft = makeFollower()
    raft.requestRead(10)
    turn(raft)
    raft.requestRead(11)
    raft.step(heartbeat(0, { from: '3', term: 2 }))
    expect(turn(raft).readsDropped).toEqual([10, 11])
    raft.reportGone(memberId('3'))
    raft.requestRead(12)
    expect(turn(raft).readsDropped).toEqual([12])
  })

  test('round numbers start at a random value, so that replies from before a restart do not match', () => {
    const first = (draw: number) => {
      const raft = makeFollower({ config: { random: () => draw } })
      raft.requestRead(1)
      return messagesOf(turn(raft), 'readIndex')[0]?.round ?? 0
    }
    expect(first(0.25)).not.toBe(first(0.5))
    expect(Number.isSafeInteger(first(0.999999))).toBe(true)
  })
})
