/** Tests how the leader throttles large proposals: a few at a time, with pauses between them. */

import { describe, expect, test } from 'vitest'
import type { Propose } from '../../../src/raft/message.ts'
import { type EntryKind, memberId, type Proposal } from '../../../src/raft/types.ts'
import { LargeProposals, type LargeWriteLimits } from '../../../src/replica/requests/large-proposals.ts'
import type { ReplicaWriteResult } from '../../../src/replica/requests/waiters.ts'
import { encodeCommand } from '../../../src/store/commands/command-codec.ts'
import { command } from '../../support/store-rig.ts'
import { makeReplica, setCommand, turns } from '../builders.ts'

const BOUNDS: LargeWriteLimits = {
  smallBytesMax: 10,
  batchBytesMax: 100,
  heldBytesMax: 300,
  pauseFactor: 2,
  pauseMsMax: 1000,
}
const [LEADER, FOLLOWER] = [memberId('a'), memberId('b')]

function proposal(seq: number, bytes: number): Proposal {
  return { kind: 1 as EntryKind, origin: FOLLOWER, seq, data: new Uint8Array(bytes), checksum: 0 }
}

function propose(term: number, ...proposals: readonly Proposal[]): Propose {
  return { kind: 'propose', from: FOLLOWER, to: LEADER, term, proposals }
}

test('TTL renewals are never throttled, however many share an entry', () => {
  const data = encodeCommand(command.renew(Array(1000).fill('/services/web/one'), 30_000))
  const message = propose(1, { ...proposal(1, 0), data })
  expect(new LargeProposals(BOUNDS).holdBackLarge(message)).toBe(message)
})

describe('proposals forwarded by a follower', () => {
  test('small proposals pass through, and large ones are queued', () => {
    const large = new LargeProposals(BOUNDS)
    const small = propose(1, proposal(1, 10))
    expect(large.holdBackLarge(small)).toBe(small)
    expect(large.holdBackLarge(propose(1, proposal(2, 11), proposal(3, 1)))).toEqual(propose(1, proposal(3, 1)))
    expect(large.holdBackLarge(propose(1, proposal(4, 200)))).toBeUndefined()
    expect(large.mayAppend(1, 0, 0)).toBe(true)
    expect([large.nextBatch([]), large.nextBatch([]), large.nextBatch([])]).toEqual([
      propose(1, proposal(2, 11)),
      propose(1, proposal(4, 200)),
      undefined,
    ])
  })

  test('large proposals are dropped while the queue is full, and accepted again once it drains', () => {
    const large = new LargeProposals(BOUNDS)
    for (const seq of [1, 2, 3]) large.holdBackLarge(propose(1, proposal(seq, 150)))
    large.mayAppend(1, 0, 0)
    expect(large.nextBatch([])).toEqual(propose(1, proposal(1, 150)))
    large.holdBackLarge(propose(1, proposal(4, 150)))
    expect([large.nextBatch([]), large.nextBatch([]), large.nextBatch([])]).toEqual([
      propose(1, proposal(2, 150)),
      propose(1, proposal(4, 150)),
      undefined,
    ])
  })

  test('queued proposals from an earlier term are discarded', () => {
    const large = new LargeProposals(BOUNDS)
    large.mayAppend(1, 0, 0)
    large.holdBackLarge(propose(1, proposal(1, 150)))
    large.markAppended(0, 5)
    // The entry may have been cut off: nobody waits for it in the next term.
    expect(large.mayAppend(2, 0, 3)).toBe(true)
    expect(large.nextBatch([])).toBeUndefined()
  })
})

test('local and forwarded large proposals alternate, and local ones are batched up to the size limit', () => {
  const large = new LargeProposals(BOUNDS)
  for (const seq of [1, 2]) large.holdBackLarge(propose(0, proposal(seq, 50)))
  const own = [proposal(7, 50), proposal(8, 50), proposal(9, 50)]
  expect([large.nextBatch(own), large.nextBatch(own), large.nextBatch(own), large.nextBatch(own.slice(2))]).toEqual([
    propose(0, proposal(1, 50)),
    { localCount: 2 },
    propose(0, proposal(2, 50)),
    { localCount: 1 },
  ])
  expect(large.nextBatch([proposal(10, 500)])).toEqual({ localCount: 1 })
})

test('a large proposal waits for the previous write, plus twice its duration if there is other traffic', () => {
  const large = new LargeProposals(BOUNDS)
  expect(large.mayAppend(1, 0, 4)).toBe(true)
  large.markAppended(0, 5)
  large.recordSmallProposal()
  expect([
    large.mayAppend(1, 40, 4),
    large.mayAppend(1, 50, 5),
    large.mayAppend(1, 149, 6),
    large.mayAppend(1, 150, 6),
  ]).toEqual([false, false, false, true])
  large.markAppended(200, 7)
  expect([large.mayAppend(1, 250, 6), large.mayAppend(1, 250, 7)]).toEqual([false, true])
})

test('a leader applies large writes one at a time and lets small writes through in between', () => {
  const { replica, pass } = makeReplica()
  turns(replica)
  const answered: string[] = []
  const write = (path: string, bytes: number): void =>
    replica.write(setCommand(path, 'x'.repeat(bytes)), (answer: ReplicaWriteResult) => {
      answered.push(`${path} ${answer.ok}`)
    })
  /** Each turn takes 5 ms. */
  const work = (): void => {
    while (replica.poll() !== undefined) {
      replica.flushResults()
      pass(5)
      replica.markWritten()
    }
    replica.flushResults()
  }
  for (const path of ['/a', '/b']) write(path, 60_000)
  write('/small', 1)
  work()
  expect(answered.toSorted()).toEqual(['/a true', '/small true'])
  write('/small', 2)
  work()
  expect(answered.slice(2)).toEqual(['/small true'])
  pass(100)
  work()
  expect(answered.slice(3)).toEqual(['/b true'])
})
