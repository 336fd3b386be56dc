/** Tests that applying a file writes only the differences, in one transaction, and that applying an export changes nothing. */

import * as fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { apply, compare } from '../../../src/agents/apply/apply.ts'
import { ClientError } from '../../../src/client/errors.ts'
import type { Keys } from '../../../src/client/keys/keys.ts'
import { anyText } from '../../support/any-text.ts'
import { sets, startChanges } from '../../support/changes-rig.ts'
import { exported, put, wanted } from '../../support/documents.ts'
import { cases } from '../../support/search.ts'

const SHAPE = { '/app/_muster_shape': expect.any(String) }

test('writes only the keys that differ, and keeps keys that are not in the file', async () => {
  const { client, stored } = await startChanges()
  await put(client, 'a: 1\n_b: 2\nc: {d: 3}\ne: {}')
  const { plan } = await compare(client, wanted('a: 1\n_b: 2\nc: {f: 4}'), false)
  expect(plan).toMatchObject({ changes: [{ key: '/app/c/f', value: '4' }], storeOnlyCount: 1 })
  await put(client, 'a: 5')
  expect(stored()).toEqual({
    ...SHAPE,
    '/app': null,
    '/app/a': '5',
    '/app/_b': '2',
    '/app/c': null,
    '/app/c/d': '3',
    '/app/e': null,
  })
})

test('a {} in the file is recorded in the shape even if its empty directory exists already', async () => {
  const { client, stored } = await startChanges()
  await put(client, 'a: 1\ntls: {resolver: x}')
  await client.delete('/app/tls/resolver')
  await put(client, 'a: 1\ntls: {}')
  expect(stored()['/app/_muster_shape']).toContain('["tls","map"]')
  expect(await put(client, 'a: 1\ntls: {}')).toBeUndefined()
})

test('pruning removes extra keys and their directories, but keeps hidden keys and keys with a TTL', async () => {
  const { client, stored } = await startChanges()
  await client.txn({
    changes: sets({
      '/app/a': '1',
      '/app/old/deep/x': '1',
      '/app/half/sub/x': '1',
      '/app/half/sub/_h': '1',
      '/beside': '1',
    }),
  })
  await client.set('/app/lease', 'up', { ttl: 60 })
  await put(client, 'a: 1', true)
  expect(Object.keys(stored()).sort()).toEqual([
    '/app',
    '/app/_muster_shape',
    '/app/a',
    '/app/half',
    '/app/half/sub',
    '/app/half/sub/_h',
    '/app/lease',
    '/beside',
  ])
  expect((await compare(client, wanted('a: 1'), true)).plan.changes).toEqual([])
})

test('refuses to prune with an empty file', async () => {
  const { client, stored } = await startChanges()
  await put(client, 'a: 1')
  await expect(put(client, '# nothing', true)).rejects.toThrow('the file has no keys')
  expect(stored()).toEqual({ ...SHAPE, '/app': null, '/app/a': '1' })
})

test('replaces a value with a directory, or the reverse, only when pruning', async () => {
  const { client, stored } = await startChanges()
  await put(client, 'a: 1\nb: {c: {d: 2}}')
  await expect(put(client, 'a: {x: 1}')).rejects.toThrow('/app/a is a value in the store and a directory in the file')
  await put(client, 'a: {x: 1}\nb: 2', true)
  expect(stored()).toEqual({ ...SHAPE, '/app': null, '/app/a': null, '/app/a/x': '1', '/app/b': '2' })
})

test.for(['set', 'delete', 'first'] as const)(
  'writes nothing if another client changed the prefix after the comparison (%s)',
  async (what) => {
    const { client, stored } = await startChanges()
    if (what !== 'first') await put(client, 'a: 1\nb: 1')
    const comparison = await compare(client, wanted('a: 2'), false)
    await (what === 'delete' ? client.delete('/app/b') : client.set('/app/c', '1'))
    const before = stored()
    await expect(apply(client, comparison, '')).rejects.toMatchObject({ code: 'MUSTER_CONFIG_CHANGED' })
    expect(stored()).toEqual(before)
  },
)

test('unrelated concurrent writes do not cause a conflict, even when the prefix is the root', async () => {
  const { client, stored } = await startChanges()
  const comparison = await compare(client, wanted('a: {b: 1}', 'yaml', '/'), false)
  await client.set('/services/x', 'up')
  await apply(client, comparison, '')
  expect(stored()['/a/b']).toBe('1')
})

test.for([true, false])(
  'applies the transaction exactly once when the response is lost (first attempt committed: %s)',
  async (isMade) => {
    const { client } = await startChanges()
    let isFirst = true
    const txn: Keys['txn'] = async (...words) => {
      if (!isFirst) return client.txn(...words)
      isFirst = false
      if (isMade) await client.txn(...words)
      throw new ClientError('MUSTER_CLIENT_TIMEOUT', 'no answer', { definite: false, retriable: true })
    }
    const lossy = { get: client.get.bind(client), history: client.history.bind(client), txn }
    const { index } = await apply(lossy, await compare(client, wanted('a: 1'), false), '')
    expect(index).toBe((await client.position()).index)
    expect((await client.history('/app')).events).toHaveLength(1)
  },
)

test('applying an export of arbitrary keys changes nothing, in YAML, JSON and TOML', async () => {
  const { client } = await startChanges()
  const odd = [
    '01234',
    'no',
    'null',
    '<<',
    '1.10',
    ' a ',
    'a\r\nb',
    '\n',
    'a\n  b\n\n',
    '\t',
    '#',
    '\ufeff',
    '\u2028',
    '\0',
    'value',
    'ttl',
    'action',
    '"',
    "'''",
  ]
  const text = fc.oneof(fc.constantFrom(...odd), anyText(6))
  const name = text.filter((one) => /^[^_/][^/]*$/.test(one) && !/^\.\.?$/.test(one))
  const key = fc.array(name, { minLength: 1, maxLength: 3 }).map((names) => `/app/${names.join('/')}`)
  const property = fc.property(fc.array(fc.tuple(key, fc.option(text)), { maxLength: 5 }), async (keys) => {
    await client.delete('/app', { recursive: true }).catch(() => {})
    await client.set('/app/lease', 'up', { ttl: 60 })
    for (const [path, value] of keys) {
      await client
        .txn({ changes: [{ action: 'set', key: path, ...(value === null ? { dir: true } : { value }) }] })
        .catch(() => {})
    }
    for (const format of ['yaml', 'json', 'toml'] as const) {
      const file = await exported(client, format)
      expect((await compare(client, wanted(file, format), true)).plan.differences).toEqual([])
    }
  })
  await fc.assert(property, { numRuns: cases(100) })
})

test('fails with a definite error and does not retry when the store is full', async () => {
  const { client, member } = await startChanges()
  const comparison = await compare(client, wanted('a: 1'), false)
  member.refusal = 'MUSTER_NO_SPACE'
  const write = vi.spyOn(member, 'write')
  await expect(apply(client, comparison, '')).rejects.toMatchObject({ code: 300, definite: true })
  expect(write).toHaveBeenCalledOnce()
})
