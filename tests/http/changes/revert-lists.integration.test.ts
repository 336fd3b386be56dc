/** Tests that a list is reverted as a whole or not at all. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { sets, startChanges } from '../../support/changes-rig.ts'
import { put } from '../../support/documents.ts'
import { cases } from '../../support/search.ts'

test.for([
  ['l: [{n: ann, a: 1}, {n: bob, a: 0}]', 'l: [{n: ann, a: 0}, {n: bob, a: 0}]', 'l: [{n: bob, a: 0}]'],
  ['l: [{n: ann, r: [x]}]', 'l: [{n: ann, r: [y]}]', 'l: [{n: bob, r: [y]}]'],
  ['l: [{_n: ann, a: 1}]', 'l: [{_n: ann, a: 0}]', 'l: [{_n: bob, a: 0}]'],
  ['l: [a, b, c]', 'l: [a, b]', 'l: [a]'],
  ['l: [a, 1]', 'l: [a, "1"]', 'l: [b, "1"]'],
  ['[a]', '[a, b]', '[a, b, c]'],
])(
  'refuses to revert the change from %j to %j until the later change to %j is reverted',
  async ([first, second, third]) => {
    const { client } = await startChanges()
    await put(client, first)
    const { json } = await client.document('/app')
    const [index, later] = [await put(client, second), await put(client, third)]
    const refusal = { code: 101, reason: expect.stringMatching(/the list \/app(\/l)? is reverted only as a whole/) }
    await expect(client.planRevert(index)).rejects.toMatchObject(refusal)
    await expect(client.revert(index)).rejects.toMatchObject(refusal)
    await client.revert(later)
    await client.revert(index)
    expect((await client.document('/app')).json).toBe(json)
  },
)

test('a change to a random list can be reverted only while the list has not changed since', async () => {
  const { client } = await startChanges()
  const text = fc.constantFrom('a', 'b')
  const few = (item) => fc.array(item, { maxLength: 2 })
  const list = few(fc.oneof(text, few(text), fc.record({ n: text, r: few(text) })))
  const file = list.map((l) => JSON.stringify({ l }))
  const property = fc.property(fc.uniqueArray(file, { minLength: 3, maxLength: 3 }), async ([first, second, third]) => {
    await client.delete('/app', { recursive: true }).catch(() => {})
    await put(client, first)
    const [index, later] = [await put(client, second), await put(client, third)]
    await expect(client.revert(index)).rejects.toMatchObject({ code: 101 })
    await client.revert(later)
    await client.revert(index)
    expect((await client.document('/app')).json).toBe(first)
  })
  await fc.assert(property, { numRuns: cases(200) })
})

test("later changes to other keys, other lists and the document's shape metadata do not block a revert", async () => {
  const { client } = await startChanges()
  await put(client, 'a: 1\nl: [x]\nm: [x]\nshards: {0: x, 1: x}')
  const index = await put(client, 'a: bad\nl: [y]\nshards: {0: y}')
  await put(client, 'b: 2\nm: [y, z]\nshards: {1: y}')
  await client.revert(index)
  expect((await client.document('/app')).value).toEqual({
    a: 1,
    b: 2,
    l: ['x'],
    m: ['y', 'z'],
    shards: { 0: 'x', 1: 'y' },
  })
})

test('a later change to a list also blocks reverting a plain write, or a list without shape metadata', async () => {
  const { client } = await startChanges()
  await put(client, 'l: [a, b]')
  const plain = await client.delete('/app/l/1')
  await put(client, 'other: 1', true)
  await expect(client.revert(plain.index)).rejects.toThrow('the list /app/l')
  const shapeless = await client.txn({ changes: sets({ '/old/0/admin': 'false' }) })
  await client.set('/old/0/name', 'bob')
  await expect(client.revert(shapeless.index)).rejects.toThrow('the list /old')
})

test('a revert fails with 412 if a list item changes between planning and commit', async () => {
  const { client, member } = await startChanges()
  await put(client, 'l: [a, b]')
  const index = await put(client, 'l: [a, c]')
  const write = member.write.bind(member)
  member.write = (...args) => {
    member.apply({ kind: 'set', path: '/app/l/0', value: 'z', dir: false, ttl: undefined, refresh: false })
    write(...args)
  }
  await expect(client.revert(index)).rejects.toMatchObject({ status: 412 })
  expect((await client.document('/app')).value).toEqual({ l: ['z', 'c'] })
})
