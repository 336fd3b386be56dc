/** Tests that `IndexRuns` behaves like a plain list of its indexes. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { IndexRuns } from '../../../src/store/events/index-runs.ts'

test('add, dropTo and keepNewest behave like the same operations on a plain list', async () => {
  const small = fc.nat({ max: 6 })
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.constantFrom('add', 'add', 'drop', 'keep'), small, small), { size: 'large' }),
      (steps) => {
        const runs = new IndexRuns()
        let list: number[] = []
        let last = 0
        for (const [kind, a, b] of steps) {
          if (kind === 'add') {
            const first = last + 1 + (a % 3)
            last = first + b
            runs.add(first, last)
            for (let index = first; index <= last; index++) list.push(index)
          } else if (kind === 'drop') {
            runs.dropTo(last + 1 - a * b)
            list = list.filter((index) => index > last + 1 - a * b)
          } else {
            expect(runs.keepNewest(a * b)).toBe(list.splice(0, Math.max(0, list.length - a * b)).at(-1) ?? 0)
          }
          expect(runs.length).toBe(list.length)
        }
      },
    ),
  )
})

test('adding an index that is not above the last one throws', () => {
  const runs = new IndexRuns()
  runs.add(3, 5)
  expect(() => runs.add(5, 6)).toThrow('numbered upwards')
})
