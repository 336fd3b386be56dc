import { expect, onTestFinished, test, vi } from 'vitest'
import { runEvery } from '../../src/platform/every.ts'

test('periodic work runs until the signal aborts, and does not start after that', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const stopping = new AbortController()
  const work = vi.fn()
  runEvery(100, stopping.signal, work)
  vi.advanceTimersByTime(250)
  expect(work).toHaveBeenCalledTimes(2)

  stopping.abort()
  runEvery(100, stopping.signal, work)
  vi.advanceTimersByTime(1_000)
  expect(work).toHaveBeenCalledTimes(2)
})
