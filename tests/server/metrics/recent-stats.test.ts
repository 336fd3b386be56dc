/** Tests the ring buffer that holds an hour of metrics: rates derived from counters, gaps, and clock jumps. */
import { beforeEach, expect, test } from 'vitest'
import { RecentStats } from '../../../src/server/metrics/recent-stats.ts'

const START_MS = Date.UTC(2026, 10, 21, 17, 25)
const HOUR_MS = 3_600_000

let nowMs: number
let requests: { reads: number; writes: number; successes: number; totalLatencyMs: number }
let figures: RecentStats

beforeEach(() => {
  nowMs = START_MS
  requests = { reads: 0, writes: 0, successes: 0, totalLatencyMs: 0 }
  const sources = {
    requests: () => ({ ...requests }),
    dataBytes: () => 4096,
    connections: () => 7,
    watchers: () => 3,
    unappliedEntries: () => 2,
  }
  figures = new RecentStats(sources, () => nowMs)
})

/** Takes so many samples, at their times. */
function samples(count: number): void {
  for (let taken = 0; taken < count; taken += 1) {
    nowMs += 5_000
    figures.sample()
  }
}

test('returns no values before the first sample', () => {
  expect(figures.latest().memoryBytes).toBeNull()
  for (const sinceMs of [0, -1, START_MS, Number.POSITIVE_INFINITY])
    expect(figures.samplesSince(sinceMs).values.reads).toEqual([])
})

test('a sample covers the activity since the previous sample', () => {
  samples(1)
  requests = { reads: 30, writes: 10, successes: 20, totalLatencyMs: 50 }
  figures.recordSync(2)
  figures.recordSync(4)
  samples(1)
  const now = figures.latest()
  expect(now).toMatchObject({ requestMs: 2.5, syncMs: 3, connections: 7, watchers: 3, pending: 2, dataBytes: 4096 })
  expect((now.reads ?? 0) / (now.writes ?? 1)).toBeCloseTo(3, 2)
  expect(now.memoryBytes).toBeGreaterThan(1e6)
  samples(1)
  expect(figures.latest()).toMatchObject({ reads: 0, writes: 0, requestMs: null, syncs: 0, syncMs: null })
})

test('since() returns only the samples after the given time', () => {
  samples(10)
  const { fromMs, everyMs, values } = figures.samplesSince(nowMs - 10_000)
  expect({ fromMs, everyMs, count: values.connections.length }).toEqual({
    fromMs: nowMs - 5_000,
    everyMs: 5_000,
    count: 2,
  })
  expect(figures.samplesSince(nowMs).values.connections).toEqual([])
  expect(figures.samplesSince(Number.POSITIVE_INFINITY).values.connections).toEqual([])
})

test('the ring buffer keeps only the last hour of samples', () => {
  samples(1_000)
  const { fromMs, values } = figures.samplesSince(0)
  expect(values.connections).toEqual(new Array(720).fill(7))
  expect(fromMs).toBe(nowMs - HOUR_MS + 5_000)
})

test('records null samples for the time that the machine was suspended', () => {
  samples(3)
  nowMs += 20_000
  samples(1)
  expect(figures.samplesSince(0).values.connections).toEqual([7, 7, 7, null, null, null, null, 7])
  nowMs += 10 * HOUR_MS
  samples(1)
  expect(figures.samplesSince(0).values.connections).toEqual([...new Array(719).fill(null), 7])
})

test('discards the samples when the clock is set back', () => {
  samples(5)
  nowMs -= HOUR_MS
  samples(2)
  expect(figures.samplesSince(0)).toMatchObject({ fromMs: nowMs - 5_000, values: { connections: [7, 7] } })
})
