/** Tests that an outage is logged once, however many instances notice it. */
import { afterEach, expect, test, vi } from 'vitest'
import { OutageLog } from '../../../src/agents/register/outage-log.ts'

afterEach(() => void vi.useRealTimers())

test('logs an outage once, and logs its end only after a period without failures', () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  const lines: string[] = []
  const take = (_: object, line: string): void => void lines.push(line)
  const outages = new OutageLog({ debug: take, info: take, warn: take })
  outages.recordSuccess()
  vi.advanceTimersByTime(10_000)
  for (let at = 0; at < 3; at++) {
    outages.recordFailure(new Error('away'))
    outages.recordSuccess()
    vi.advanceTimersByTime(500)
  }
  expect(lines).toEqual([expect.stringContaining('is unreachable')])
  vi.advanceTimersByTime(2_000)
  outages.recordSuccess()
  outages.recordSuccess()
  expect(lines).toEqual([expect.anything(), 'the store answers again'])
})
