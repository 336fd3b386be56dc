/** Tests that the ledger's consistency checks find each kind of violation, and report nothing for a correct history. */
import { beforeEach, expect, test, vi } from 'vitest'
import { Ledger } from './ledger.ts'

let ledger: Ledger
beforeEach(() => {
  vi.spyOn(console, 'log').mockImplementation(() => {})
  ledger = new Ledger()
  for (const value of ['a', 'b']) ledger.writing('/d/k', value)
})

test('accepts the same change at the same index from several clients', () => {
  ledger.saw('a writer', '/d/k', 'a', 5)
  ledger.saw('a watcher', '/d/k', 'a', 5)
  ledger.saw('a reader', '/d/k', null, 7)
  expect(ledger.problems).toEqual([])
  expect(ledger.changesIn('/d', 6)).toEqual([5])
  expect(ledger.changesIn('/d', 7)).toEqual([5, 7])
  expect(ledger.changesIn('/other', 7)).toEqual([])
})

test.for<[name: string, breakPromise: (ledger: Ledger) => void]>([
  ['a value that was never written', (it) => it.saw('a reader', '/d/k', 'x', 5)],
  ['a value that was written to another key', (it) => it.saw('a reader', '/d/other', 'a', 5)],
  [
    'two changes with the same index',
    (it) => {
      it.saw('a reader', '/d/k', 'a', 5)
      it.saw('a reader', '/d/k', 'b', 5)
    },
  ],
  [
    'a write that was applied twice',
    (it) => {
      it.saw('a reader', '/d/k', 'a', 5)
      it.saw('a reader', '/d/k', 'a', 7)
    },
  ],
  [
    'a write that was ordered before an earlier write',
    (it) => {
      it.wrote('a writer', 5, it.answeredIndex)
      it.wrote('a writer', 4, it.answeredIndex)
    },
  ],
  [
    'a quorum read that misses an acknowledged write',
    (it) => {
      it.wrote('a writer', 5, it.answeredIndex)
      it.read('a reader', 4, it.answeredIndex)
    },
  ],
])('reports a violation for %s', ([, breakPromise]) => {
  breakPromise(ledger)
  expect(ledger.problems).toHaveLength(1)
})

test('accepts overlapping requests that take effect in either order', () => {
  const before = ledger.answeredIndex
  ledger.wrote('a writer', 5, before)
  ledger.wrote('another', 4, before)
  ledger.read('a reader', 3, before)
  expect(ledger.problems).toEqual([])
})
