/** Tests the wait queue of a lock, whose directory may also contain other keys. */
import { expect, test } from 'vitest'
import { entryIndexOf, firstEntry, positionOf } from '../../../../src/http/etcd/legacy/queue.ts'
import type { Node } from '../../../../src/store/tree/node.ts'
import { FakeMember } from '../../../support/fake-member.ts'

const LOCK = '/_etcd/mod/lock/k'
const keyOf = (index: number) => `${LOCK}/${String(index).padStart(20, '0')}`

/** The directory of a lock with values under the given names, in this order of writing. */
function lockWith(names: Readonly<Record<string, string | undefined>>): Node | undefined {
  const member = new FakeMember()
  for (const [name, value = ''] of Object.entries(names)) {
    const dir = value === ''
    member.write({ kind: 'set', path: name, value, dir, ttl: undefined, refresh: false }, () => {})
  }
  return member.store.tree.find(LOCK)
}

test('the first queue entry is the one with the lowest index, regardless of write order', () => {
  const queue = lockWith({ [keyOf(12)]: 'c', [keyOf(9)]: 'b', [keyOf(3)]: 'a' })
  expect(firstEntry(queue, () => true)?.value).toBe('a')
  expect(firstEntry(queue, ({ value }) => value !== 'a')?.value).toBe('b')
  expect(firstEntry(queue, ({ value }) => value === 'd')).toBeUndefined()
})

test('each queue entry waits for the entry with the next lower index', () => {
  const queue = lockWith({ [keyOf(12)]: 'c', [keyOf(3)]: 'a', [keyOf(9)]: 'b' })
  expect([3, 9, 12].map((index) => positionOf(queue, keyOf(index)))).toEqual([
    'first',
    { behind: keyOf(3) },
    { behind: keyOf(9) },
  ])
  expect(positionOf(queue, keyOf(4))).toBe('gone')
})

test('directories and keys with other names are not queue entries', () => {
  const other = `${LOCK}/0000000000000000000x`
  const queue = lockWith({ [keyOf(1)]: undefined, [`${LOCK}/00`]: 'x', [other]: 'y', [keyOf(7)]: 'a' })
  expect(firstEntry(queue, () => true)?.value).toBe('a')
  expect([positionOf(queue, keyOf(7)), positionOf(queue, keyOf(1)), positionOf(queue, other)]).toEqual([
    'first',
    'gone',
    'gone',
  ])
})

test('treats a missing lock directory as an empty queue', () => {
  expect([firstEntry(undefined, () => true), positionOf(undefined, keyOf(1))]).toEqual([undefined, 'gone'])
})

test('the index of a queue entry is returned without leading zeros', () => {
  expect(entryIndexOf(keyOf(42))).toBe('42')
})

test('queue lookups take time linear in the number of waiters', () => {
  let looks = 0
  const children = new Map<string, Node>()
  for (let index = 2000; index > 0; index -= 1) {
    const key = keyOf(index)
    const place = { value: 'x', dir: false } as Node
    const counted = Object.defineProperty({ ...place }, 'key', {
      get: () => {
        looks += 1
        return key
      },
    })
    children.set(key.slice(-20), counted as Node)
  }
  const queue = { key: LOCK, dir: true, children } as unknown as Node
  expect(positionOf(queue, keyOf(2000))).toEqual({ behind: keyOf(1999) })
  firstEntry(queue, () => true)
  expect(looks).toBeLessThan(4 * 2 * 2000)
})
