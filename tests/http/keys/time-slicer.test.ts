/** Tests time slicing of long work: all tasks together use at most one slice per event loop iteration. */
import { setImmediate as nextPass } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { TimeSlicer } from '../../../src/http/keys/time-slicer.ts'

const SLICE_MS = 5

test('queued tasks run round-robin, with one time slice per event loop iteration', async () => {
  let nowMs = 0
  using _clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  const slices = new TimeSlicer(SLICE_MS)
  const order: string[] = []
  for (const name of ['a', 'b']) {
    let left = 2
    slices.add(() => {
      order.push(name)
      nowMs += SLICE_MS
      left -= 1
      return left === 0
    })
  }
  expect(order).toEqual([])
  for (const seen of [1, 2, 3, 4]) {
    await nextPass()
    expect(order).toHaveLength(seen)
  }
  expect(order.join('')).toBe('abab')
})

test('tasks that start immediately share one time slice per event loop iteration', async () => {
  // By the real clock, a busy machine may spend the slice on no work at all.
  let nowMs = 0
  using _clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  const work = (pause: () => boolean): boolean => {
    while (!pause()) nowMs += 1
    return true
  }
  const slices = new TimeSlicer(SLICE_MS)
  expect(slices.runNow(() => ++nowMs > 0)).toBe(true)
  expect(slices.runNow(work)).toBe(true)
  expect(nowMs).toBe(SLICE_MS)
  let begun = false
  const begin = (): boolean => {
    begun = true
    return true
  }
  expect(slices.runNow(begin)).toBe(false)
  expect(begun).toBe(false)
  await nextPass()
  expect(slices.runNow(begin)).toBe(true)
})

test('short tasks share a time slice', async () => {
  let nowMs = 0
  using _clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  const slices = new TimeSlicer(SLICE_MS)
  for (let count = 0; count < 2 * SLICE_MS; count++) slices.add(() => ++nowMs > 0)
  for (const passes of [1, 2]) {
    await nextPass()
    expect(nowMs).toBe(passes * SLICE_MS)
  }
})
