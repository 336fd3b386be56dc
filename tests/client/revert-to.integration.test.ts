/** Tests taking back all changes after an index in one transaction. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { HIDDEN_SEARCHES_MAX } from '../../src/client/keys/past-keys.ts'
import { commitRevertTo, planRevertTo } from '../../src/client/keys/revert-to.ts'
import { sets, startChanges } from '../support/changes-rig.ts'
import { exported, put, wanted } from '../support/documents.ts'
import { cases, SEED } from '../support/search.ts'
import { startWithUsersOn } from '../support/users-on.ts'

const indexOf = async (client): Promise<number> => (await client.history('/app', { limit: 1 })).index

async function revertTo(client, after: number, paths = ['/app'], except: string[] = []) {
  const warnings: string[] = []
  const warn = (text: string) => void warnings.push(text)
  const result = await commitRevertTo(client, await planRevertTo(client, { paths, except, after }, warn), 'back', warn)
  return { result, warnings }
}

/** As if the member had dropped or purged these events. */
function hideEvents(client, isHidden): void {
  const history = client.history.bind(client)
  client.history = async (path, query) => {
    const page = await history(path, { ...query, limit: 1000 })
    return { ...page, events: page.events.filter((event) => !isHidden(event.node)) }
  }
}

test('takes back the changes of several paths in one transaction, which can be reverted too', async () => {
  const { client, stored } = await startChanges()
  const { index } = await client.txn({ changes: sets({ '/app/a': '1', '/app/b': '1', '/shared/c': '1' }) })
  const good = stored()
  await client.set('/app/a', 'typo')
  await client.delete('/app/b')
  await client.txn({ changes: sets({ '/app/a': 'worse', '/app/new/key': '2', '/shared/c': '2' }) })
  const bad = stored()
  const { result, warnings } = await revertTo(client, index, ['/app', '/shared', '/app/a'])
  expect([stored(), warnings]).toEqual([good, []])
  expect((await revertTo(client, index)).result).toBeUndefined()
  await client.revert(result.index)
  expect(stored()).toEqual(bad)
})

test('leaves other paths, excepted paths and keys with a TTL alone, even if one transaction wrote them all', async () => {
  const { client, stored } = await startChanges()
  const { index } = await client.txn({ changes: sets({ '/app/a': '1', '/app/lease': '1', '/app/live/x': '1' }) })
  await client.txn({ changes: sets({ '/app/a': '2', '/app/live/x': '2', '/apple': '2' }) })
  await client.set('/app/lease', '2', { ttl: 60 })
  await client.mkdir('/app/session', { ttl: 60 })
  await client.set('/app/session/owner', '2')
  await client.set('/app/locks/1', '2', { ttl: 60 })
  await client.txn({ changes: sets({ '/app/new/a': '2', '/app/new/_hidden': '2' }) })
  const { '/app/new/a': _, ...others } = stored()
  await revertTo(client, index, ['/app'], ['/app/live'])
  expect(stored()).toEqual({ ...others, '/app/a': '1' })
})

test('after any sequence of writes, the keys are those of the index again', async () => {
  const { client, stored } = await startChanges()
  const key = fc.array(fc.constantFrom('a', 'b'), { minLength: 1, maxLength: 3 }).map((names) => names.join('/'))
  const text = fc.constantFrom(
    'a: [1, 2]',
    'a: {b: "1", _h: x}',
    'a: 1',
    'b: [{a: 1}, {b: 2}]',
    'b: {}',
    '_h: 1\na: "1"',
  )
  const write = fc.oneof(
    fc.tuple(key, fc.constantFrom('1', '2')).map(
      ([key, value]) =>
        () =>
          client.set(`/app/${key}`, value),
    ),
    key.map((key) => () => client.delete(`/app/${key}`, { recursive: true })),
    fc.constant(() => client.delete('/app', { recursive: true })),
    fc.tuple(text, fc.boolean()).map(
      ([text, prune]) =>
        () =>
          put(client, text, prune),
    ),
    fc.tuple(text, key).map(
      ([text, key]) =>
        () =>
          put(client, wanted(text, 'yaml', `/app/${key}`), true),
    ),
  )
  const values = () => Object.fromEntries(Object.entries(stored()).filter(([, value]) => value !== null))
  const property = fc.property(fc.array(write), fc.array(write), async (before, after) => {
    await client.delete('/app', { recursive: true }).catch(() => {})
    for (const one of before) await one().catch(() => {})
    await client.set('/app/keep', '1')
    const [index, good] = [await indexOf(client), values()]
    for (const one of after) await one().catch(() => {})
    await revertTo(client, index)
    expect(values()).toEqual(good)
  })
  await fc.assert(property, { seed: SEED, numRuns: cases(300) })
})

test('restores lists and types below the path, and keeps those of the rest of the document', async () => {
  const { client } = await startChanges()
  const index = await put(client, 'db: {port: 1, hosts: [{name: a}], _opts: x}\nother: 1')
  await put(client, 'db: {port: "1", hosts: [{name: b}, {name: c}]}\nother: "1"', true)
  await revertTo(client, index, ['/app/db'])
  expect(JSON.parse(await exported(client, 'json'))).toEqual({
    db: { port: 1, hosts: [{ name: 'a' }], _opts: 'x' },
    other: '1',
  })
})

test('a user who may write only the path takes its values back', async () => {
  const users = await startWithUsersOn(['/app/db/*'])
  const [root, al] = [users.as('root:r'), users.as('al:a')]
  const index = await put(root, 'db: {host: a}')
  await put(root, 'db: {host: b, port: 1}')
  expect((await revertTo(al, index, ['/app/db'])).warnings).toEqual([])
  const body = { role: 'part', grant: { kv: { read: ['/app/*'] } } }
  await root.request('PUT', '/v2/auth/roles/part', { body })
  await put(root, 'db: {host: c, port: 2}')
  expect((await revertTo(al, index, ['/app/db'])).warnings).toEqual([expect.stringContaining('you may not write')])
  expect(await exported(root)).toBe('db:\n  host: a\n')
})

test.for([
  ['all changes of a key', ({ key }) => key === '/app/b'],
  ['the older change of a key', ({ value }) => value === 'older'],
])('writes nothing if the history lacks %s, unless that key is excepted', async ([, isHidden]) => {
  const { client, stored } = await startChanges()
  const { index } = await client.txn({ changes: sets({ '/app/a': '1', '/app/b': '1' }) })
  await client.set('/app/b', 'older')
  await client.txn({ changes: sets({ '/app/a': '2', '/app/b': '2' }) })
  hideEvents(client, isHidden)
  await expect(revertTo(client, index)).rejects.toThrow('the history lacks what /app/b held')
  await revertTo(client, index, ['/app'], ['/app/b'])
  expect(stored()).toMatchObject({ '/app/a': '1', '/app/b': '2' })
})

test('warns if the history may begin after the index, and refuses an index in the future', async () => {
  const { client } = await startChanges()
  const { index } = await client.txn({ changes: sets({ '/app/a': '1' }) })
  await client.set('/app/a', '2')
  hideEvents(client, ({ modifiedIndex }) => modifiedIndex <= index)
  expect((await revertTo(client, index)).warnings).toEqual([expect.stringContaining('may not reach back')])
  await expect(revertTo(client, 1000)).rejects.toThrow('the store has only reached index')
})

test('writes nothing if a key changes between the plan and the transaction', async () => {
  const { client, stored } = await startChanges()
  const { index: after } = await client.txn({ changes: sets({ '/app/a': '1', '/app/b': '1' }) })
  await client.txn({ changes: sets({ '/app/a': '2', '/app/b': '2' }) })
  const plan = await planRevertTo(client, { paths: ['/app'], after }, expect.fail)
  await client.set('/app/b', 'fix')
  await expect(commitRevertTo(client, plan, '', expect.fail)).rejects.toMatchObject({
    code: 101,
    reason: expect.stringContaining('/app/b has changed meanwhile'),
  })
  expect(stored()).toMatchObject({ '/app/a': '2', '/app/b': 'fix' })
})

test('searches for a bounded number of shapes, and says so', async () => {
  const { client, stored } = await startChanges()
  const { index } = await client.txn({ changes: sets({ '/app/a': '1' }) })
  const keys = Array.from({ length: HIDDEN_SEARCHES_MAX }, (_, at) => [`/app/${at}/key`, '2'])
  await client.txn({ changes: sets(Object.fromEntries(keys)) })
  expect((await revertTo(client, index)).warnings).toEqual([expect.stringContaining('only looked up in')])
  expect(stored()).toEqual({ '/app': null, '/app/a': '1' })
})
