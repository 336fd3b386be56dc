/** Tests that leaving unrelated keys out of a comparison never changes its plan. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { compare } from '../../../src/agents/apply/apply.ts'
import { planApply } from '../../../src/agents/apply/plan.ts'
import { readStoredDocument } from '../../../src/client/keys/document.ts'
import { sets, startChanges } from '../../support/changes-rig.ts'
import { put, wanted } from '../../support/documents.ts'
import { cases } from '../../support/search.ts'

const NAMES = ['a', 'b', 'c', 'd', '0', '1', 'a~', '_h']
const mapOf = (values: fc.Arbitrary<unknown>) =>
  fc.dictionary(fc.constantFrom(...NAMES, 'a/b', 'a/'), values, { maxKeys: 3, noNullPrototype: true })
const nest = (inner: fc.Arbitrary<unknown>) => fc.oneof(inner, mapOf(inner), fc.array(inner, { maxLength: 2 }))
const file = mapOf(nest(nest(fc.constantFrom('1', 1)))).map((value) => JSON.stringify(value))
const prefix = fc.constantFrom('/app', '/app', '/app/a', '/')
const plainWrite = fc.record({
  names: fc.array(fc.constantFrom(...NAMES), { minLength: 1, maxLength: 3 }),
  isDirectory: fc.boolean(),
  ttl: fc.constantFrom(undefined, undefined, 1000),
})

test('the plan is the same as with all stored keys', async () => {
  const { client } = await startChanges()
  const earlier = fc.array(fc.tuple(file, prefix), { maxLength: 2 })
  const writes = fc.array(plainWrite, { maxLength: 12, size: 'max' })
  const property = fc.asyncProperty(earlier, writes, file, prefix, async (applied, plain, text, path) => {
    for (const name of [...NAMES, 'app', 'a~~', '_muster_shape'])
      await client.delete(`/${name}`, { recursive: true }).catch(() => {})
    await client.mkdir('/app/a')
    // Any of these may conflict with an earlier one, and is then left out.
    for (const [one, at] of applied) await put(client, wanted(one, 'json', at)).catch(() => {})
    for (const { names, isDirectory, ttl } of plain) {
      const key = `/app/${names.join('/')}`
      await (isDirectory ? client.mkdir(key, { ttl }) : client.set(key, '1', { ttl })).catch(() => {})
    }
    const desired = wanted(text, 'json', path)
    const hidden = [...desired.keys.keys()].filter((key) => /\/_[^/]*$/.test(key))
    const stored = await readStoredDocument(client, path, { hidden, mayHaveShape: (key) => desired.keys.has(key) })
    fc.pre(stored.root?.dir === true)
    const expected = await Promise.try(() => planApply(desired, stored, false)).catch(String)
    expect(await compare(client, desired, false).then(({ plan }) => plan, String)).toEqual(expected)
  })
  await fc.assert(property, { numRuns: cases(500) })
})

test('one key is compared with a few of the keys beside it, and all of them are counted', async () => {
  const { client } = await startChanges()
  const others = Array.from({ length: 1000 }, (_, at) => [`/app/${at % 10}/${at}`, 'x'])
  await client.txn({ changes: sets(Object.fromEntries(others)) })
  await client.set('/app/9/registration', 'x', { ttl: 1000 })
  await client.mkdir('/app/lease', { ttl: 1000 })
  await client.txn({ changes: sets({ '/app/lease/a': 'x', '/app/lease/b': 'x' }) })
  const { stored, plan } = await compare(client, wanted('one: key'), false)
  expect([...stored.keys.keys()]).toEqual(['/app/0', '/app/0/0', '/app/lease', '/app/lease/a'])
  expect(plan.storeOnlyCount).toBe(1000)
  expect((await compare(client, wanted('one: key'), true)).plan.differences).toHaveLength(1001)
})

test('a list replaces all keys in its directory, also those that no shape names', async () => {
  const { client } = await startChanges()
  await put(client, 'old: [x]')
  const added = ['/app/new/1', '/app/new/2', '/app/old/1', '/app/old/2']
  await client.txn({ changes: added.map((key) => ({ action: 'set', key, value: 'x' })) })
  const { plan } = await compare(client, wanted('new: [x]\nold: {a: x}'), false)
  const removed = plan.differences.filter(({ kind }) => kind === 'removed').map(({ key }) => key)
  expect(removed).toEqual([...added, '/app/old/0'].sort())
})

test('a file that moves its name before an unrelated key changes the order', async () => {
  const { client } = await startChanges()
  await put(client, 'm: x')
  await client.txn({ changes: sets({ '/app/z': 'x', '/app/b': 'x', '/app/a': 'x' }) })
  const { plan } = await compare(client, wanted('b: x'), false)
  expect(plan.differences).toMatchObject([{ key: '/app', remark: 'the order or the spelling of its names' }])
})

test('a directory with only an unrelated key that has a TTL does not become an empty map', async () => {
  const { client } = await startChanges()
  await put(client, 'm: x')
  await client.set('/app/services/web', 'x', { ttl: 1000 })
  expect((await compare(client, wanted('services: {}'), false)).plan.differences).toEqual([])
})
