/** Tests when the leader promotes a learner to voter, and when it stops replicating to a removed member. */
import { expect, test } from 'vitest'
import type { RaftStatus } from '../../../src/raft/raft.ts'
import { type MemberId, memberId, type Proposal } from '../../../src/raft/types.ts'
import { LearnerPromotion } from '../../../src/replica/leader/learner-promotion.ts'
import type { MemberChange } from '../../../src/replica/membership/member-entry.ts'
import { StateMachine } from '../../../src/store/state-machine.ts'

const [ME, NEW] = [memberId('a1'), memberId('b2')]

function makeSteward(clientUrls: readonly string[] = ['http://x:2']) {
  const store = new StateMachine()
  const attributes = { peerUrls: ['http://x:1'], name: '', clientUrls }
  store.addInitialMembers([ME, NEW].map((id) => ({ kind: 'putMember', id, ...attributes })))
  const steward = new LearnerPromotion({ roundMs: 1000, removalGraceMs: 5000 })
  const state = { role: 'leader', commitIndex: 100, matchIndex: 0, progress: 'replicate', repliedToHeartbeat: true }
  const proposed: MemberChange[] = []
  const raft = {
    status: () => {
      const { role, commitIndex, matchIndex, progress, repliedToHeartbeat } = state
      const learner = {
        id: NEW,
        state: progress,
        matchIndex,
        nextIndex: 0,
        recentActive: true,
        repliedToHeartbeat,
        paused: false,
      }
      const membership = { voters: [ME], learners: [NEW] as MemberId[] }
      return { role, commitIndex, membership, progress: [learner] } as unknown as RaftStatus
    },
    propose: () => 'accepted' as const,
  }
  const number = (change: MemberChange): Proposal => {
    proposed.push(change)
    return { kind: 2, origin: ME, seq: 1, data: new Uint8Array(), checksum: 0 }
  }
  return { store, state, proposed, at: (nowMs: number) => steward.proposeIfDue(raft, store.members, nowMs, number) }
}

test("a learner is promoted if, within one catch-up round, it reaches the commit index from the round's start", () => {
  const { state, proposed, at } = makeSteward()
  at(0)
  state.matchIndex = 99
  at(500)
  expect(proposed).toEqual([])
  state.commitIndex = 300
  state.matchIndex = 100
  at(900)
  expect(proposed).toEqual([{ kind: 'promote', id: NEW }])
})

test('a learner that is too slow for one catch-up round starts another with a newer target index', () => {
  const { state, proposed, at } = makeSteward()
  at(0)
  state.commitIndex = 300
  state.matchIndex = 100
  at(1001)
  at(1100)
  expect(proposed).toEqual([])
  state.matchIndex = 300
  at(1200)
  expect(proposed).toHaveLength(1)
})

test('a learner that is receiving a snapshot or being probed is not promoted', () => {
  const { state, proposed, at } = makeSteward()
  state.matchIndex = 100
  state.progress = 'snapshot'
  at(0)
  at(100)
  state.progress = 'probe'
  at(200)
  expect(proposed).toEqual([])
})

test('a learner is not promoted until it has published its client URLs', () => {
  const { store, state, proposed, at } = makeSteward([])
  state.matchIndex = 100
  at(0)
  at(100)
  expect(proposed).toEqual([])
  const known = { kind: 'putMember', id: NEW, peerUrls: undefined, name: 'b', clientUrls: ['http://x:2'] } as const
  store.apply({ index: 1, term: 1, stampMs: 0 }, known)
  at(200)
  expect(proposed).toEqual([{ kind: 'promote', id: NEW }])
})

test('a caught-up learner is not promoted until it replies to heartbeats', () => {
  const { state, proposed, at } = makeSteward()
  state.matchIndex = 100
  state.repliedToHeartbeat = false
  at(0)
  at(100)
  expect(proposed).toEqual([])
  state.repliedToHeartbeat = true
  at(200)
  expect(proposed).toHaveLength(1)
})

test('a removed member still receives the log for a grace period, which restarts with each new leader', () => {
  const { store, state, proposed, at } = makeSteward()
  store.apply({ index: 1, term: 1, stampMs: 0 }, { kind: 'removeMember', id: NEW })
  state.matchIndex = 100
  at(0)
  at(4999)
  state.role = 'follower'
  at(5000)
  state.role = 'leader'
  at(6000)
  at(10_999)
  expect(proposed).toEqual([])
  at(11_000)
  expect(proposed).toEqual([{ kind: 'forget', id: NEW }])
})
