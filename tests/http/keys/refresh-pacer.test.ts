/** Tests which refreshes wait to share a disk sync, and for how long. */
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { RefreshPacer } from '../../../src/http/keys/refresh-pacer.ts'

beforeEach(() => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
})

/** Sends a refresh after each pause, just after another client's. Returns how long each waited. */
function delaysAfter(pausesMs: readonly number[], ttlLeftMs = 30_000, isAlone = false): number[] {
  const pacer = new RefreshPacer()
  const connection = {}
  return pausesMs.map((pauseMs) => {
    vi.advanceTimersByTime(pauseMs)
    const sentMs = performance.now()
    const answered = vi.fn()
    if (!isAlone) pacer.add({}, ttlLeftMs, (done) => done('other'), vi.fn())
    pacer.add(connection, ttlLeftMs, (done) => done('own'), answered)
    vi.runAllTimers()
    expect(answered.mock.calls).toEqual([['own']])
    return performance.now() - sentMs
  })
}

test('a client that has paused twice waits for a tenth of its pause, and for 100 ms at most', () => {
  expect(delaysAfter([0, 200, 200, 10_000, 10_000])).toEqual([0, 0, 20, 20, 100])
})

test('a client that refreshes its keys one after the other never waits, not even for the first', () => {
  expect(delaysAfter([0, 1, 10_000, 1, 10_000, 1, 1, 10_000])).toEqual(Array(8).fill(0))
})

test('a key waits for a hundredth of what is left of its TTL at most', () => {
  const pausesMs = [0, 10_000, 10_000]
  expect([1000, 50, -5].map((ttlLeftMs) => delaysAfter(pausesMs, ttlLeftMs).at(-1))).toEqual([10, 0, 0])
})

test('a refresh does not wait if no other came before it', () => {
  expect(delaysAfter([0, 10_000, 10_000], 30_000, true)).toEqual([0, 0, 0])
})

test('waiting refreshes go together, in order, with the first one that may not wait', () => {
  const pacer = new RefreshPacer()
  const written: string[] = []
  const refresh = (client: { name: string }) =>
    pacer.add(client, 30_000, (done) => done(written.push(client.name)), vi.fn())
  const fleet = ['a', 'b', 'c'].map((name) => ({ name }))
  for (let round = 0; round < 3; round += 1) {
    vi.advanceTimersByTime(10_000)
    written.length = 0
    fleet.forEach(refresh)
  }
  expect(written).toEqual(['a'])
  refresh({ name: 'new' })
  expect(written).toEqual(['a', 'b', 'c', 'new'])
})
