/** Tests that a member tracks how stale its data may be, and disconnects watchers when the data is too stale. */

import { expect, onTestFinished, test, vi } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { Freshness } from '../../../src/server/health/freshness.ts'
import { testSignal } from '../../support/scratch.ts'

function member(isAlone) {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const reads = []
  const replica = {
    quorumRead: (done) => reads.push(done),
    alarms: new Alarms(SILENT_LOG),
    members: { isOnlyVoter: isAlone },
    store: { members: {} },
  }
  const freshness = new Freshness(replica, { monotonicMs: () => Date.now() }, 1000)
  const sendWaitersAway = vi.fn()
  freshness.start({ onStale: sendWaitersAway }, testSignal())
  return { freshness, reads, sendWaitersAway, alarms: replica.alarms }
}

test('data age is measured from when the confirming read was sent, not from its reply', () => {
  const { freshness, reads, sendWaitersAway, alarms } = member(false)
  vi.advanceTimersByTime(5000)
  expect([freshness.isStale, reads.length]).toEqual([false, 1])
  vi.advanceTimersByTime(6000)
  expect(sendWaitersAway).toHaveBeenCalledTimes(2)
  expect(freshness.wasConfirmed).toBe(false)
  reads.pop()()
  expect(freshness.wasConfirmed).toBe(true)
  expect([freshness.ageMs, freshness.isStale, alarms.list()[0].code]).toEqual([10_500, true, 'MUSTER_STALE'])
  reads.pop()()
  expect([freshness.ageMs, freshness.isStale, alarms.list()]).toEqual([0, false, []])
})

test('the member of a single-member cluster is never stale', () => {
  const { freshness } = member(true)
  vi.advanceTimersByTime(60_000)
  expect([freshness.ageMs, freshness.isStale, freshness.wasConfirmed]).toEqual([0, false, true])
})
