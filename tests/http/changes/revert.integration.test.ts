/** Tests the change history with its authors, and reverting changes. */

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { TxnChange } from '../../../src/client/keys/changes.ts'
import { sets, startChanges } from '../../support/changes-rig.ts'
import { cases } from '../../support/search.ts'

test('the history returns time, author and note, newest first and in pages', async () => {
  const { client, member } = await startChanges()
  await client.set('/app/a', '1')
  await client.set('/other', '1')
  await client.set('/app/_hidden', '1')
  member.elapsedMs += 1000
  const { index } = await client.txn({ changes: sets({ '/app/a': '2', '/app/b': '3' }), note: 'two at once' })
  const page = await client.history('/app', { limit: 2 })
  const transaction = { firstIndex: index - 1, lastIndex: index, note: 'two at once' }
  expect(page).toMatchObject({
    more: true,
    events: [
      { node: { key: '/app/b' }, time: '2026-11-21T17:25:01.5Z', author: '127.0.0.1', transaction },
      { node: { key: '/app/a', value: '2' }, prevNode: { value: '1' }, transaction },
    ],
  })
  const rest = await client.history('/app', { before: index - 1 })
  expect(rest).toMatchObject({ more: false, events: [{ node: { value: '1' }, time: '2026-11-21T17:25:00.5Z' }] })
})

test('deleting a directory appears only in the history of the keys that it contained', async () => {
  const { client } = await startChanges()
  await client.txn({ changes: sets({ '/d/a': '1', '/d/b': '2' }) })
  await client.delete('/d', { recursive: true })
  expect((await client.history('/d/a')).events[0]).toMatchObject({
    action: 'delete',
    removed: [{ key: '/d/a', value: '1' }],
  })
  expect((await client.history('/d/never')).events).toEqual([])
})

test('reverting any index of a transaction undoes the whole transaction, and the revert can be reverted', async () => {
  const { client, stored } = await startChanges()
  await client.txn({ changes: sets({ '/app/host': 'db1', '/app/old/x': '1', '/app/old/_y': '2' }) })
  const before = stored()
  const changes: TxnChange[] = [
    ...sets({ '/app/host': 'db2', '/app/new/deep/z': '3' }),
    { action: 'delete', key: '/app/old', recursive: true },
  ]
  const { index } = await client.txn({ changes })
  const after = stored()
  expect(await client.planRevert(index - 1)).toContainEqual({
    action: 'set',
    key: '/app/host',
    value: 'db1',
    prevValue: 'db2',
  })
  expect(stored()).toEqual(after)
  const back = await client.revert(index - 1)
  expect(stored()).toEqual(before)
  expect((await client.history('/app')).events[0]?.transaction?.note).toBe(`revert of ${index - 2} to ${index}`)
  await client.revert(back.index)
  expect(stored()).toEqual(after)
})

test('reverting a random transaction restores the previous values', async () => {
  const { client, stored } = await startChanges()
  const key = fc
    .array(fc.constantFrom('a', 'b', '_h'), { minLength: 1, maxLength: 3 })
    .map((names) => `/t/${names.join('/')}`)
  const change = fc.oneof(
    fc.record({ action: fc.constant('set'), key, value: fc.constantFrom('', 'x', 'y') }),
    fc.record({ action: fc.constant('set'), key, dir: fc.constant(true) }),
    fc.record({ action: fc.constant('delete'), key, recursive: fc.constant(true) }),
  ) as fc.Arbitrary<TxnChange>
  const values = () => Object.fromEntries(Object.entries(stored()).filter(([, value]) => value !== null))
  let taken = 0
  const property = fc.property(
    fc.array(change, { maxLength: 6 }),
    fc.array(change, { minLength: 1, maxLength: 4 }),
    async (past, changes) => {
      await client.delete('/t', { recursive: true }).catch(() => {})
      for (const one of past) await client.txn({ changes: [one] }).catch(() => {})
      const [before, directories] = [values(), Object.keys(stored())]
      const made = await client.txn({ changes }).catch(() => undefined)
      if (made === undefined) return
      await client.revert(made.index).then(
        () => taken++,
        (error) => expect(error.reason).toContain('changed no value'),
      )
      expect(values()).toEqual(before)
      expect(Object.keys(stored())).toEqual(expect.arrayContaining(directories))
    },
  )
  await fc.assert(property, { numRuns: cases(300) })
  expect(taken).toBeGreaterThan(20)
})

test('refuses a revert and names the author if a key has changed since, until that change is reverted', async () => {
  const { client, post, stored } = await startChanges()
  const first = await client.txn({ changes: sets({ '/a': '1', '/b': '1' }) })
  const second = await client.set('/b', '2')
  expect(await post('revert', { index: first.index })).toMatchObject({
    status: 412,
    body: {
      cause: `/b has been changed since by 127.0.0.1 at 2026-11-21T17:25:00.5Z (index ${second.index})`,
      changed: { key: '/b', index: second.index, author: '127.0.0.1' },
    },
  })
  expect(stored()).toEqual({ '/a': '1', '/b': '2' })
  await client.revert(second.index)
  await client.revert(first.index)
  expect(stored()).toEqual({})
})

test('a revert does not overwrite a key that changes between planning and commit', async () => {
  const { client, member, stored } = await startChanges()
  const { index } = await client.set('/a', '1')
  const write = member.write.bind(member)
  member.write = (...words) => {
    member.apply({ kind: 'set', path: '/a', value: 'meanwhile', dir: false, ttl: undefined, refresh: false })
    write(...words)
  }
  await expect(client.revert(index)).rejects.toMatchObject({ status: 412 })
  expect(stored()).toEqual({ '/a': 'meanwhile' })
})

test('a revert keeps an implicitly created directory that has new keys, and fails for an explicitly created one', async () => {
  const { client, stored } = await startChanges()
  const implied = await client.set('/d/a', '1')
  const named = await client.mkdir('/e')
  await client.txn({ changes: sets({ '/d/b': '2', '/e/c': '3' }) })
  await client.revert(implied.index)
  await expect(client.revert(named.index)).rejects.toThrow('/e/c has been changed since')
  expect(stored()).toEqual({ '/d': null, '/d/b': '2', '/e': null, '/e/c': '3' })
})

test.each([
  ['restored if the move deleted it explicitly', [{ action: 'delete', key: '/old/timed' }], '/old/timed'],
  ['left in place if it was deleted only with its directory', [], '/new/timed'],
] as const)('when a move is reverted, a key with a TTL is %s', async (_, deletes, expected) => {
  const { client, stored } = await startChanges()
  await client.set('/old/plain', '1')
  await client.set('/old/timed', 'timed', { ttl: 3600 })
  const { index } = await client.txn({
    changes: [
      { action: 'set', key: '/new/plain', value: '1' },
      { action: 'set', key: '/new/timed', value: 'timed', ttl: 3600 },
      ...deletes,
      { action: 'delete', key: '/old', recursive: true },
    ],
  })
  if (deletes.length > 0) await client.revert(index)
  else await expect(client.revert(index)).rejects.toThrow('/new/timed may be the only copy')
  expect(Object.keys(stored()).filter((key) => key.endsWith('/timed'))).toEqual([expected])
  expect((await client.get(expected)).node).toMatchObject({ value: 'timed', ttl: 3600 })
})

test('refuses to revert a change that is missing from the history or only partly recorded', async () => {
  const { client } = await startChanges()
  await expect(client.revert(99)).rejects.toMatchObject({ code: 401 })
  await client.txn({
    changes: Array.from({ length: 10_000 }, (_, at) => ({ action: 'set', key: `/big/sub/${at}`, value: '' })),
  })
  const { index } = await client.delete('/big', { recursive: true })
  await expect(client.revert(index)).rejects.toThrow('whose keys were not kept')
})
