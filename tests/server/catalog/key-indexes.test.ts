/**
 * Tests the change index of a key or prefix. It must advance on every change, so that no blocked client keeps stale values, and it should
 * not advance otherwise.
 */
import * as fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { covers } from '../../../src/http/consul/key-range.ts'
import { KeyIndexes } from '../../../src/server/catalog/key-indexes.ts'
import { RangeTable } from '../../../src/server/catalog/range-table.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { cases } from '../../support/search.ts'
import { command, ttl } from '../../support/store-rig.ts'

const KEYS = ['/a', '/a/b', '/a/bc', '/a/b-', '/a/b/c', '/a/b/c/d', '/a/_h', '/a/_h/x', '/ab/c']
const RANGES = ['/', ...KEYS, ...KEYS.map((key) => `${key}/`)].flatMap((path) =>
  [true, false].map((isPrefix) => ({ path, isPrefix })),
)
const prefix = (path) => ({ path, isPrefix: true })
const forgetHistory = ({ store }) => store.history.clearUpTo(store.storeIndex)

const writes = fc
  .constantFrom(...KEYS)
  .chain((key) =>
    fc.constantFrom(
      command.set(key, '1'),
      command.set(key, '2', { ttl: ttl(3000) }),
      command.set(key, '', { dir: true, ttl: ttl(5000) }),
      command.update(key, '', { ttl: ttl(2000) }),
      command.update(key, '', { ttl: ttl(2000), refresh: true }),
      command.remove(key, { dir: true, recursive: true }),
    ),
  )

test('the index of a range is never older than its last change, whether the range is tracked or not', async () => {
  const steps = fc.array(fc.tuple(writes, fc.boolean()), { minLength: 10, maxLength: 30 })
  await fc.assert(
    fc.property(steps, (all) => {
      const member = new FakeMember()
      const { store } = member
      const sources = [new KeyIndexes(store), new KeyIndexes(store, 0)]
      const valuesOf = (range) => JSON.stringify(KEYS.map((key) => covers(range, key) && store.tree.find(key)?.value))
      const changedAfter = RANGES.map(() => -1)
      for (const [write, isForgotten] of all) {
        const [before, index] = [RANGES.map(valuesOf), store.storeIndex]
        member.apply(write)
        member.elapsedMs += 1000
        member.expire()
        if (isForgotten) forgetHistory(member)
        const wrong = RANGES.filter((range, at) => {
          if (valuesOf(range) !== before[at]) changedAfter[at] = index
          return sources
            .map((each) => each.indexOf(range))
            .some((told) => told <= changedAfter[at] || told > store.storeIndex)
        })
        expect(wrong).toEqual([])
      }
    }),
    { numRuns: cases(150) },
  )
})

test('removing a directory many times in one event loop pass scans the ranges below it only once', async () => {
  const member = new FakeMember()
  const indexes = new KeyIndexes(member.store)
  const listener = vi.fn()
  indexes.listen([prefix('/a/b')], listener)
  using below = vi.spyOn(RangeTable.prototype, 'below')
  for (let count = 0; count < 100; count += 1) {
    member.apply(command.set('/a/x', '1'))
    member.apply(command.remove('/a', { dir: true, recursive: true }))
  }
  await vi.waitFor(() => expect(listener).toHaveBeenCalledOnce())
  expect(below).toHaveBeenCalledOnce()
  expect(indexes.indexOf(prefix('/a/b'))).toBe(member.store.storeIndex)
})

test('a newly queried directory gets the index of its last change, even after the history was cleared', () => {
  const member = new FakeMember()
  for (const key of ['a', 'db/b']) member.apply(command.set(`/config/shop/${key}`, '1'))
  member.apply(command.remove('/config/shop/db/b'))
  const index = member.storeIndex
  member.apply(command.set('/config/other', '1'))
  member.apply(command.remove('/config/other'))
  forgetHistory(member)
  expect(new KeyIndexes(member.store).indexOf(prefix('/config/shop/'))).toBe(index)
})

test('evicts the oldest ranges when over its size limit, but keeps ranges that have listeners', () => {
  const member = new FakeMember()
  const indexes = new KeyIndexes(member.store, 700)
  const [waited, old, ...recent] = ['/a', '/b', '/c', '/d'].map(prefix)
  indexes.listen([waited], () => {})
  for (const range of [waited, old, ...recent]) indexes.indexOf(range)
  member.apply(command.set('/other'))
  forgetHistory(member)
  expect([waited, ...recent, old].map((range) => indexes.indexOf(range))).toEqual([0, 0, 0, member.storeIndex])
})

test('installing a snapshot notifies listeners, and advances only the indexes of changed ranges', async () => {
  const [member, leader] = [new FakeMember(), new FakeMember()]
  for (const each of [member, leader]) for (const key of ['/same/a', '/gone/a']) each.apply(command.set(key))
  leader.apply(command.remove('/gone', { dir: true, recursive: true }))
  forgetHistory(leader)
  const indexes = new KeyIndexes(member.store)
  const ranges = ['/same/', '/gone/'].map(prefix)
  const [same] = ranges.map((range) => indexes.indexOf(range))
  const heard = vi.fn()
  indexes.listen(ranges, heard)
  member.store.install(leader.store)
  await expect.poll(() => heard).toHaveBeenCalledOnce()
  expect(ranges.map((range) => indexes.indexOf(range))).toEqual([same, leader.storeIndex])
})
