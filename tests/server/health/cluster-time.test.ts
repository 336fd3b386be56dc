/** Tests the cluster time that all clients see. It follows the majority of members, even if one clock is wrong. */
import { expect, test } from 'vitest'
import { memberId } from '../../../src/raft/types.ts'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { ClusterTime } from '../../../src/server/health/cluster-time.ts'
import { SILENT } from '../../replica/builders.ts'

const HOUR_MS = 3_600_000
const [B, C] = [memberId('b'), memberId('c')]

/** A member whose own clock is off by `offMs`, at a true time that passes. */
function memberAt(offMs: number) {
  const clock = {
    trueMs: 1e12,
    offMs,
    monotonicMs: () => clock.trueMs - 5e11,
    wallMs: () => clock.trueMs + clock.offMs,
  }
  const alarms = new Alarms(SILENT)
  return { clock, alarms, time: new ClusterTime(clock, alarms) }
}

test("a member whose clock is an hour off uses the majority's time and raises a warning", () => {
  const { clock, alarms, time } = memberAt(HOUR_MS)
  expect(time.aheadMs).toBe(0)
  time.recordPeerTime(B, clock.trueMs + 20)
  time.recordPeerTime(C, clock.trueMs)
  expect(clock.wallMs() + time.aheadMs).toBe(clock.trueMs + 20)
  expect(alarms.list()).toMatchObject([{ code: 'MUSTER_CLOCK_DIFFERS', isWarning: true }])
  expect(alarms.list()[0]?.text).toContain('about 60 minutes ahead of')
  // It is set right, and nobody has to ask the others again.
  clock.offMs = 0
  expect(time.aheadMs).toBe(0)
  expect(alarms.list()).toEqual([])
})

test('a member with a correct clock keeps its own time, even while the others are down', () => {
  const { clock, alarms, time } = memberAt(0)
  time.recordPeerTime(B, clock.trueMs + HOUR_MS)
  time.recordPeerTime(C, clock.trueMs)
  clock.trueMs += 10 * HOUR_MS
  expect(time.aheadMs).toBe(0)
  expect(alarms.list()).toEqual([])
})

test('does not adopt a wrong clock just because that member replies first', () => {
  const { clock, alarms, time } = memberAt(0)
  time.setPeers(new Set([B, C]))
  time.recordPeerTime(B, clock.trueMs + HOUR_MS)
  expect(time.aheadMs).toBe(0)
  expect(alarms.list()).toEqual([])
  time.recordPeerTime(C, clock.trueMs + HOUR_MS)
  expect(time.aheadMs).toBe(HOUR_MS)
})

test('in a two-member cluster, both members use the later clock', () => {
  const early = memberAt(-HOUR_MS)
  early.time.recordPeerTime(B, early.clock.trueMs)
  const late = memberAt(0)
  late.time.recordPeerTime(B, late.clock.trueMs - HOUR_MS)
  expect([early.time.aheadMs, late.time.aheadMs]).toEqual([HOUR_MS, 0])
  early.time.setPeers(new Set())
  early.time.recordPeerTime(C, early.clock.wallMs())
  expect(early.time.aheadMs).toBe(0)
})

test('ignores clock differences below one second', () => {
  const { clock, time } = memberAt(900)
  time.recordPeerTime(B, clock.trueMs)
  time.recordPeerTime(C, clock.trueMs)
  expect(time.aheadMs).toBe(0)
})
