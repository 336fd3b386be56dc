/** Tests the timeout of long polls, which adapts so that a watch does not fall out of a busy server's event history. */
import { expect, test } from 'vitest'
import { PollTimeout } from '../../src/client/watch/poll-timeout.ts'

/** Polls that each last as long as they may, on a store that goes so fast; their lengths in seconds. */
function lengths(eventsPerS: number, polls: number, pollMsMax = 30_000): readonly number[] {
  const pace = new PollTimeout(pollMsMax)
  const all: number[] = []
  for (let nowMs = 5_000; all.length < polls; nowMs += pace.pollMs) {
    all.push(pace.pollMs / 1000)
    pace.recordPoll(Math.round((nowMs / 1000) * eventsPerS), nowMs)
  }
  return all
}

test('the poll timeout doubles up to its maximum on an idle server', () => {
  expect(lengths(0, 8)).toEqual([1, 1, 2, 4, 8, 16, 30, 30])
  expect(lengths(1, 8)).toEqual([1, 1, 2, 4, 8, 16, 30, 30])
})

test("the poll timeout covers at most about half of etcd's 1,000-event history", () => {
  for (const rate of [20, 50, 100, 400, 500]) {
    const last = lengths(rate, 20).at(-1) as number
    expect(last * rate, `${rate} events a second`).toBeLessThanOrEqual(505)
    expect(last * rate).toBeGreaterThan(400)
  }
})

test('the poll timeout is at least one second, unless the configured maximum is lower', () => {
  expect(Math.min(...lengths(100_000, 20))).toBe(1)
  expect(lengths(0, 5, 50)).toEqual([0.05, 0.05, 0.05, 0.05, 0.05])
})

test('treats a server whose index went backwards as idle', () => {
  const pace = new PollTimeout(30_000)
  pace.recordPoll(1_000, 1_000)
  pace.recordPoll(10, 2_000)
  expect(pace.pollMs).toBe(2_000)
})
