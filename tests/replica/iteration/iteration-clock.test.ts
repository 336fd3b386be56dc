/** Tests that ticks reflect elapsed time even when the process is starved of CPU. */
import { expect, test } from 'vitest'
import { IterationClock, type IterationClockParts } from '../../../src/replica/iteration/iteration-clock.ts'
import { SILENT } from '../builders.ts'

test('a late timer callback counts all elapsed ticks, up to half an election timeout', () => {
  let nowMs = 1000
  const unused = {} as unknown as Pick<IterationClockParts, 'raft' | 'leader'>
  const clock = { monotonicMs: () => nowMs, wallMs: () => 0 }
  // A tick is 20 ms.
  const time = new IterationClock({ ...unused, clock, log: SILENT, electionTimeoutMs: 1000, electionTicks: 50 })
  const after = (ms: number): number => {
    nowMs += ms
    return time.ticksUntil(nowMs)
  }
  expect([after(20), after(21), after(19), after(3)]).toEqual([1, 1, 1, 1])
  expect([after(200), after(20)]).toEqual([10, 1])
  expect([after(60_000), after(20)]).toEqual([25, 1])
})
