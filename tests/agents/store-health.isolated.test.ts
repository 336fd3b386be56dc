/** Tests that an agent warns of an outage of the store, but not of a failover to another member. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { FAILOVER_MS } from '../../src/agents/outage.ts'
import { StoreHealth } from '../../src/agents/store-health.ts'
import { ApiError } from '../../src/client/errors.ts'
import { noResponseError } from '../../src/client/transport/failures.ts'
import { RecordedLog } from '../support/peer-members.ts'

const RETRYING = 'info a request to a member failed: retrying'
const OUTAGE = 'warn the store does not answer: everything stays as it is'

function rig() {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const log = new RecordedLog()
  const { hooks } = new StoreHealth(log)
  return {
    fail: (error = noResponseError('http://a')) => hooks.retry({ error }),
    answer: () => hooks.request({ status: 200, target: '/v2/keys/k', endpoint: 'http://b' }),
    lines: () => log.lines.map(({ level, message }) => `${level} ${message}`),
  }
}

test('a failure that another member makes up for in time causes no warning', () => {
  const { fail, answer, lines } = rig()
  fail()
  vi.advanceTimersByTime(FAILOVER_MS - 1)
  fail()
  answer()
  vi.advanceTimersByTime(FAILOVER_MS)
  expect(lines()).toEqual([RETRYING])
})

test('a failure that outlasts a failover is logged as an outage, with each further reason and its end', () => {
  const { fail, answer, lines } = rig()
  fail()
  vi.advanceTimersByTime(FAILOVER_MS)
  fail()
  fail(noResponseError('http://b'))
  answer()
  expect(lines()).toEqual([RETRYING, OUTAGE, OUTAGE, 'info the store answers again'])
})

test('a denied login is logged at once', () => {
  const { fail, lines } = rig()
  fail(new ApiError(401, 110, 'The request requires user authentication', '', 1))
  expect(lines()).toEqual([expect.stringMatching(/^warn the store denies access/)])
})

test("a watch's outdated index, as after a restore, is no outage", () => {
  const { fail, lines } = rig()
  fail(new ApiError(400, 401, 'The event in requested index is outdated and cleared', '', 1))
  vi.advanceTimersByTime(FAILOVER_MS)
  expect(lines()).toEqual([])
})
