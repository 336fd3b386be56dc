/** Tests the time-sliced queue: tasks run in order, with a bounded amount of work in each slice. */
import { expect, test } from 'vitest'
import { TimeSlicedQueue } from '../../../src/store/watches/time-sliced-queue.ts'

function makePasses(): { readonly passes: TimeSlicedQueue; readonly planned: (() => void)[] } {
  const planned: (() => void)[] = []
  return { passes: new TimeSlicedQueue((act) => planned.push(act)), planned }
}

test('tasks run asynchronously, in the order in which they were added', () => {
  const { passes, planned } = makePasses()
  const done: number[] = []
  for (const piece of [1, 2, 3]) passes.add(() => done.push(piece))
  expect([done, planned.length]).toEqual([[], 1])
  planned.shift()?.()
  expect([done, planned.length]).toEqual([[1, 2, 3], 0])
})

test('a slice ends when its cost budget is used up, and the next slice continues', () => {
  const { passes, planned } = makePasses()
  const done: number[] = []
  for (const piece of [1, 2, 3, 4, 5]) {
    passes.add(() => {
      done.push(piece)
      return 800_000
    })
  }
  planned.shift()?.()
  expect([done, planned.length]).toEqual([[1, 2, 3], 1])
  planned.shift()?.()
  expect([done, planned.length]).toEqual([[1, 2, 3, 4, 5], 0])
})

test('a task that costs more than a whole slice still runs', () => {
  const { passes, planned } = makePasses()
  const done: number[] = []
  for (const piece of [1, 2]) passes.add(() => done.push(piece) * 1e9)
  planned.shift()?.()
  expect(done).toEqual([1])
  planned.shift()?.()
  expect(done).toEqual([1, 2])
})
