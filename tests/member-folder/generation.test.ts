/** Tests the order of folder generations. `tests/sim/init/` tests what follows from it. */
import { expect, test } from 'vitest'
import { generationZero } from '../../src/member-folder/files.ts'
import { compareGenerations, nextGeneration } from '../../src/member-folder/generation.ts'

const after = (parent, id, nowMs, isForced = false) => nextGeneration([parent], { id, nowMs, isForced })

const zero = generationZero('ca', 'peer CA', {})
const first = after(zero, 'first', 10)
const ours = after(first, 'ours', 20)
const theirs = after(after(first, 'their second', 21), 'their third', 22)
const forced = after(first, 'forced', 30, true)

test.for([
  ['a descendant', ours, zero, 'newer'],
  ['an ancestor', first, ours, 'older'],
  ['a higher number from another copy', theirs, ours, 'diverged'],
  ['a forced generation, against an earlier one', forced, theirs, 'newer'],
  ['the child of a forced generation', after(forced, 'child', 40), theirs, 'newer'],
  ['a forced generation, against a later one', forced, after(ours, 'later', 31), 'diverged'],
  [
    'a forced generation from a slow clock, against one that it has seen',
    after(theirs, 'slow', 1, true),
    ours,
    'newer',
  ],
  ['a folder of 1.3.0 with other revocations', generationZero('ca', 'peer CA', { c: 'time' }), zero, 'diverged'],
  ['a folder of 1.3.0, against the same without ca.pem', zero, generationZero(undefined, 'peer CA', {}), 'newer'],
])('%s', ([, offered, known, order]) => {
  expect(compareGenerations(offered, known)).toBe(order)
})

test('a generation lists a bounded number of ancestors', () => {
  let last = first
  for (let count = 0; count < 300; count++) last = after(last, `id ${count}`, 50)
  expect([last.number, last.ancestors.length, compareGenerations(last, first)]).toEqual([301, 256, 'diverged'])
})
