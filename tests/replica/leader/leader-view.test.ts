/** Tests the leader information and the cluster clock that clients see. */
import { describe, expect, test } from 'vitest'
import type { RaftStatus } from '../../../src/raft/raft.ts'
import { memberId } from '../../../src/raft/types.ts'
import { LeaderView } from '../../../src/replica/leader/leader-view.ts'
import { successorOf } from '../../../src/replica/leader/successor.ts'
import { ME, SILENT } from '../builders.ts'

const OTHER = memberId('b2')

function makeView() {
  const time = { nowMs: 100 }
  const clock = { monotonicMs: () => time.nowMs, wallMs: () => 5000 + time.nowMs }
  const stats = { leaderChanges: 0 }
  return { time, stats, view: new LeaderView({ id: ME, clock, log: SILENT, clockAheadMsMax: 1000, term: 1, stats }) }
}

describe('the cluster clock shown to clients', () => {
  test('is extrapolated between timestamps up to a limit, and stops without a leader', () => {
    const { time, view } = makeView()
    view.update({ role: 'follower', term: 1, leader: OTHER }, time.nowMs)
    view.recordClock(500, time.nowMs)
    time.nowMs += 300
    expect(view.clockNowMs()).toBe(800)
    time.nowMs += 5000
    expect(view.clockNowMs()).toBe(1500)
    view.update({ role: 'follower', term: 2, leader: undefined }, time.nowMs)
    expect(view.clockNowMs()).toBe(500)
  })
})

describe('a leader change', () => {
  test('is reported only when this member first becomes leader, with the start time in wall-clock time', () => {
    const { view } = makeView()
    expect(view.sinceWallMs).toBe(0)
    expect(view.update({ role: 'leader', term: 2, leader: ME }, 200)).toBe(true)
    expect(view.sinceWallMs).toBe(5100)
    expect(view.update({ role: 'leader', term: 3, leader: ME }, 300)).toBe(false)
    expect(view.roleView.term).toBe(3)
  })
})

test('leaderChanges counts each newly known leader, but not the loss of a leader', () => {
  const { view, stats } = makeView()
  view.update({ role: 'follower', term: 1, leader: OTHER }, 200)
  view.update({ role: 'candidate', term: 2, leader: undefined }, 300)
  view.update({ role: 'leader', term: 2, leader: ME }, 400)
  view.update({ role: 'leader', term: 2, leader: ME }, 500)
  expect(stats.leaderChanges).toBe(2)
})

describe('a timed-out write', () => {
  test('is classified as a lost leader, a lost connection or a plain timeout', () => {
    const { view } = makeView()
    view.update({ role: 'follower', term: 1, leader: OTHER }, 200)
    view.recordPeerContact(250)
    expect(view.timeoutCode(200)).toBe('MUSTER_TIMEOUT_LEADER_LOST')
    expect(view.timeoutCode(201)).toBe('MUSTER_TIMEOUT')
    expect(view.timeoutCode(251)).toBe('MUSTER_TIMEOUT_CONNECTION_LOST')
  })
})

describe('the leadership transferee', () => {
  const [c3, d4] = [memberId('c3'), memberId('d4')]
  const follower = {
    state: 'replicate',
    matchIndex: 5,
    nextIndex: 6,
    recentActive: true,
    repliedToHeartbeat: true,
    paused: false,
  } as const
  const status: RaftStatus = {
    id: ME,
    role: 'leader',
    term: 1,
    vote: ME,
    leader: ME,
    commitIndex: 5,
    appliedIndex: 5,
    lastIndex: 9,
    firstIndex: 1,
    clockMs: 0,
    membership: { voters: [ME, OTHER, c3], learners: [d4] },
    progress: [],
  }

  test('is the recently active voter with the highest match index', () => {
    const progress = [
      { ...follower, id: OTHER },
      { ...follower, id: c3, matchIndex: 7 },
      { ...follower, id: d4, matchIndex: 9 },
    ]
    expect(successorOf({ ...status, progress })).toBe(c3)
    expect(
      successorOf({
        ...status,
        progress: [
          { ...follower, id: OTHER },
          { ...follower, id: c3, recentActive: false },
        ],
      }),
    ).toBe(OTHER)
  })

  test('is undefined on a follower, or when no follower is recently active', () => {
    expect(successorOf({ ...status, role: 'follower', progress: [] })).toBeUndefined()
    expect(successorOf({ ...status, progress: [{ ...follower, id: OTHER, recentActive: false }] })).toBeUndefined()
  })
})
