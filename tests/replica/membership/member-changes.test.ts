/** Tests the queue of membership changes. Changes are proposed one at a time, retried while their outcome is unknown, and completed once. */
import { expect, test } from 'vitest'
import { memberId, type Proposal } from '../../../src/raft/types.ts'
import { MemberChangeQueue, type MemberChangeResult } from '../../../src/replica/membership/member-changes.ts'
import type { MemberChange, MemberRequest } from '../../../src/replica/membership/member-entry.ts'

const [B, C] = [memberId('b2'), memberId('c3')]

function makeChanges() {
  const changes = new MemberChangeQueue()
  const proposed: string[] = []
  const heard: MemberChangeResult[] = []
  const state = { answer: 'accepted' as const as 'accepted' | 'membershipPending' }
  let seq = 0
  const number = (change: MemberChange): Proposal => {
    const urls = change.kind === 'update' ? ` ${change.seenIndex}>${change.peerUrls}` : ''
    return { kind: 2, origin: B, seq: ++seq, data: Buffer.from(`${change.kind} ${change.id}${urls}`), checksum: 0 }
  }
  const raft = {
    propose: ([proposal]: readonly Proposal[]) => {
      proposed.push(`${proposal?.seq}: ${Buffer.from(proposal?.data ?? []).toString()}`)
      return state.answer
    },
  }
  const seen = { index: 1 }
  const prepare = (request: MemberRequest): MemberChange => {
    return request.kind === 'update' ? { ...request, seenIndex: seen.index } : request
  }
  const at = (nowMs: number): void => changes.propose(raft, nowMs, { prepare, toProposal: number })
  const add = (id = B, deadlineMs = 1000): boolean => {
    return changes.add({ kind: 'remove', id }, (answer) => heard.push(answer), deadlineMs)
  }
  const update = (url: string): void => {
    changes.add({ kind: 'update', id: B, peerUrls: [url] }, (answer) => heard.push(answer), 1000)
  }
  return { changes, proposed, heard, state, seen, at, add, update }
}

test('changes are proposed in arrival order, each after the previous one is applied', () => {
  const { changes, proposed, heard, at, add } = makeChanges()
  add(B)
  add(C)
  at(0)
  at(10)
  expect(proposed).toEqual(['1: remove b2'])
  changes.onApplied(1, undefined)
  at(20)
  expect(proposed).toEqual(['1: remove b2', '2: remove c3'])
  changes.onApplied(2, 'idRemoved')
  expect(heard).toEqual([])
  changes.flush()
  expect(heard).toEqual([{ ok: true }, { ok: false, refusal: 'idRemoved' }])
})

test('a change that the leader drops is proposed again, and the first applied entry decides the result', () => {
  const { changes, proposed, heard, at, add } = makeChanges()
  add()
  at(0)
  at(200)
  expect(proposed).toEqual(['1: remove b2', '2: remove b2'])
  changes.onApplied(2, undefined)
  changes.onApplied(1, 'idRemoved')
  changes.flush()
  expect(heard).toEqual([{ ok: true }])
})

test('a rejected proposal is retried at the next tick, not in every iteration', () => {
  const { changes, proposed, state, at, add } = makeChanges()
  state.answer = 'membershipPending'
  add()
  at(0)
  at(1)
  expect(proposed).toHaveLength(1)
  changes.failTimedOut(2)
  at(2)
  expect(proposed).toHaveLength(2)
})

test('a change times out at its deadline, and all pending changes fail when the member stops', () => {
  const { changes, heard, at, add } = makeChanges()
  add(B, 100)
  add(C, 200)
  at(0)
  changes.failTimedOut(99)
  changes.flush()
  expect(heard).toEqual([])
  changes.failTimedOut(100)
  changes.failAll('MUSTER_STOPPED')
  changes.flush()
  expect(heard).toEqual([
    { ok: false, condition: 'MUSTER_TIMEOUT' },
    { ok: false, condition: 'MUSTER_STOPPED' },
  ])
})

test('a retried update keeps its original base index, and a superseded update is proposed with a new one', () => {
  const { changes, proposed, heard, seen, at, update } = makeChanges()
  update('http://b:2')
  at(0)
  seen.index = 3
  at(200)
  expect(proposed).toEqual(['1: update b2 1>http://b:2', '2: update b2 1>http://b:2'])
  changes.onApplied(1, 'overtaken')
  changes.flush()
  expect(heard).toEqual([])
  at(201)
  expect(proposed.at(-1)).toBe('3: update b2 3>http://b:2')
  changes.onApplied(3, undefined)
  changes.flush()
  expect(heard).toEqual([{ ok: true }])
})

test('installing a snapshot fails a proposed change with an unknown outcome, and keeps unproposed ones queued', () => {
  const { changes, proposed, heard, at, add } = makeChanges()
  add(B)
  add(C)
  at(0)
  changes.onSnapshotInstalled()
  changes.flush()
  expect(heard).toEqual([{ ok: false, condition: 'MUSTER_TIMEOUT_LEADER_LOST' }])
  at(1)
  expect(proposed).toEqual(['1: remove b2', '2: remove c3'])
})

test('at most sixteen changes can be queued', () => {
  const { add } = makeChanges()
  for (let i = 0; i < 16; i++) expect(add()).toBe(true)
  expect(add()).toBe(false)
})
