/** Tests messages that are already stale when they arrive. */
import { expect, test } from 'vitest'
import { appendReply, make, makeLeader, makeRaft, membership, messagesOf, turn } from './builders.ts'

test('a leader ignores an acknowledgement from an earlier term, which may refer to different entries', () => {
  const raft = makeLeader({ log: [1, 1] })
  const { lastIndex } = raft.status()
  raft.step(appendReply('2', lastIndex, { term: 1 }))
  expect(raft.status().commitIndex).toBe(0)
  raft.step(appendReply('2', lastIndex, { term: 2 }))
  expect(raft.status().commitIndex).toBe(lastIndex)
})

test('a snapshot older than the compaction point changes nothing', () => {
  const raft = makeRaft({ snapshot: { index: 8, term: 1 }, term: 1 })
  raft.step(make('installSnapshot', { snapshot: { index: 4, term: 1, stampMs: 0, membership: membership('12') } }))
  expect(raft.status()).toMatchObject({ commitIndex: 8, membership: membership('123') })
  expect(messagesOf(turn(raft), 'appendReply')).toMatchObject([{ rejected: false, matchIndex: 8 }])
})
