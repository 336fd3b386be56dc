/** Tests that an idle member wakes once in a heartbeat interval, and takes every tick again as soon as something happens. */
import { expect, test } from 'vitest'
import type { Message } from '../../../src/raft/message.ts'
import { command, ttl } from '../../support/store-rig.ts'
import { makeReplica, turns } from '../builders.ts'
import { electLeader } from '../leader-rig.ts'

const TICK_MS = 20
const HEARTBEAT_TICKS = 5

function idleLeader() {
  const rig = electLeader()
  for (let tick = 0; tick < HEARTBEAT_TICKS; tick += 1) rig.tickAfter(TICK_MS)
  expect(rig.replica.ticksPerCall).toBe(HEARTBEAT_TICKS)
  return rig
}

function idleFollower() {
  const { replica, voters, sent, pass } = makeReplica(['a', 'b', 'c'])
  const leader = voters.find((id) => id !== replica.id)
  const fields = { commitIndex: 1, readRound: 0, stampMs: 0, replicatedIndex: 0 }
  replica.receive([{ kind: 'heartbeat', from: leader, to: replica.id, term: replica.term, ...fields } as Message])
  turns(replica)
  const tickWhenDue = (): number => {
    const ms = replica.ticksPerCall * TICK_MS
    pass(ms)
    replica.tick()
    turns(replica)
    return ms
  }
  tickWhenDue()
  expect(replica.ticksPerCall).toBe(HEARTBEAT_TICKS)
  const msUntilCampaign = (): number => {
    let ms = 0
    while (ms < 5_000 && !sent.some(({ kind }) => kind === 'preVote')) ms += tickWhenDue()
    return ms
  }
  return { replica, leader, pass, msUntilCampaign }
}

test('an idle leader sends heartbeats each time it wakes, even if its timer fires a little early', () => {
  const { sent, tickAfter, replica } = idleLeader()
  for (const ms of [100, 99.4, 101]) {
    sent.length = 0
    tickAfter(ms)
    expect(sent.map(({ kind }) => kind)).toEqual(['heartbeat', 'heartbeat'])
    expect(replica.ticksPerCall).toBe(HEARTBEAT_TICKS)
  }
})

test('a write ends the idling, so that a slow disk is noticed in time', () => {
  const { replica, propose } = idleLeader()
  propose()
  expect(replica.ticksPerCall).toBe(1)
})

test('a key expires at the first tick after its deadline, although the leader was idle', () => {
  const { replica, followers, propose, acknowledge, tickAfter } = idleLeader()
  propose(command.set('/key', 'x', { ttl: ttl(530) }))
  followers.forEach(acknowledge)
  const { lastIndex } = replica.status()
  const sleepsMs: number[] = []
  while (replica.status().lastIndex === lastIndex && sleepsMs.length < 100) {
    sleepsMs.push(replica.ticksPerCall * TICK_MS)
    tickAfter(replica.ticksPerCall * TICK_MS)
  }
  expect(sleepsMs).toContain(100)
  expect(sleepsMs.reduce((sum, ms) => sum + ms)).toBe(540)
})

test('an idle follower campaigns when its election timeout ends, to the tick', () => {
  // The rig draws 75 ticks, and one has passed.
  expect(idleFollower().msUntilCampaign()).toBe(74 * TICK_MS)
})

test("the time spent idling does not count toward the short timeout after the leader's exit", () => {
  const { replica, leader, pass, msUntilCampaign } = idleFollower()
  pass(90)
  replica.onPeerGone(leader)
  turns(replica)
  // The rig draws half of `leaderGoneTicksMax`.
  expect(msUntilCampaign()).toBe(4 * TICK_MS)
})
