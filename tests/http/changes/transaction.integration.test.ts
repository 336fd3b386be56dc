/** Tests the responses and input validation of `POST /muster/v1/txn`. */
import { expect, test } from 'vitest'
import { TxnError } from '../../../src/client/keys/changes.ts'
import { sets, startChanges } from '../../support/changes-rig.ts'

const SET = { action: 'set', key: '/a', value: '1' }
const MADE_AND_REMOVED = [
  { ...SET, key: '/d'.repeat(200) },
  { action: 'delete', key: '/d', recursive: true },
]
/** Of 1 MiB, so that 32 refreshes of it are just allowed. */
const LONG = 'é'.repeat(512 * 1024)

function refreshes(count: number): object[] {
  return Array(count).fill({ action: 'set', key: '/a', refresh: true, ttl: 60 })
}

test('each change has its own index and event, which a v2 watcher receives in the usual format', async () => {
  const { client, post, url, stored } = await startChanges()
  const { index } = await client.set('/app/db/host', 'db1')
  await client.set('/app/old/x', '1')
  const { status, body } = await post('txn', {
    conditions: [
      { key: '/app/db/host', prevIndex: index },
      { key: '/app/lock', prevExist: false },
    ],
    changes: [
      { action: 'set', key: '/app/db/host', value: 'db2' },
      { action: 'delete', key: '/app/old', recursive: true },
    ],
    note: 'move to db2',
  })
  expect([status, body['index']]).toEqual([200, index + 3])
  for (const [at, event] of body['events'].entries()) {
    const watched = await fetch(`${url}/v2/keys/app?wait=true&recursive=true&waitIndex=${index + 2 + at}`)
    expect(await watched.text()).toBe(`${JSON.stringify(event)}\n`)
  }
  expect(body['events'].map(Object.keys)).toEqual([
    ['action', 'node', 'prevNode'],
    ['action', 'node', 'prevNode'],
  ])
  expect(stored()).toEqual({ '/app': null, '/app/db': null, '/app/db/host': 'db2' })
})

test('a transaction supports the same operations as PUT and DELETE', async () => {
  const { client } = await startChanges()
  const { events } = await client.txn({
    changes: [
      { action: 'set', key: '/a', value: '1', prevExist: false, ttl: 30 },
      { action: 'set', key: '/a', refresh: true, ttl: 60 },
      { action: 'set', key: '/a', value: '2', prevExist: true },
      { action: 'set', key: '/a', value: '3', prevValue: '2' },
      { action: 'delete', key: '/a', prevValue: '3' },
      { action: 'set', key: '/d', dir: true },
      { action: 'delete', key: '/d', dir: true },
    ],
  })
  expect(events.map(({ action, node }) => `${action} ${node.value ?? ''} ${node.ttl ?? ''}`.trim())).toEqual([
    ...['create 1 30', 'set 1 60', 'update 2', 'compareAndSwap 3', 'compareAndDelete', 'set', 'delete'],
  ])
})

test('a failed condition returns 412, a failed change returns its own error, and nothing is written', async () => {
  const { client, post, stored } = await startChanges()
  const { index } = await client.set('/k', 'v')
  const conditions = [
    { key: '/k', prevValue: 'v' },
    { key: '/missing', prevIndex: 7 },
  ]
  expect(await post('txn', { conditions, changes: [SET] })).toMatchObject({
    status: 412,
    body: { errorCode: 100, index, position: 1, condition: conditions[1] },
  })
  expect(await post('txn', { changes: [SET, { action: 'delete', key: '/missing' }] })).toMatchObject({
    status: 404,
    body: { errorCode: 100, cause: '/missing', index, position: 1, change: { key: '/missing' } },
  })
  const error = await client.txn({ conditions, changes: sets({ '/a': '1' }) }).catch((thrown: unknown) => thrown)
  expect(error).toBeInstanceOf(TxnError)
  expect(error).toMatchObject({ part: 'condition', position: 1, definite: true })
  expect(stored()).toEqual({ '/k': 'v' })
})

test.for([
  ['{"changes":', 'not JSON'],
  [[], 'the body: expected an object'],
  [{ changes: [] }, 'at least one change'],
  [{ changes: [SET], condition: [] }, 'unknown field "condition"'],
  [{ changes: [SET], conditions: [{ key: '/a', prevExists: true }] }, 'conditions[0]: unknown field "prevExists"'],
  [{ changes: [SET], conditions: [{ key: '/a' }] }, 'expected prevExist'],
  [{ changes: [SET], conditions: [{ key: '/a', prevIndex: 0 }] }, 'from 1 on'],
  [{ changes: [SET], conditions: [{ key: '/a', prevExist: false, prevValue: 'x' }] }, 'cannot be compared'],
  [{ changes: [SET], conditions: Array(17).fill({ key: '/a', unchangedSince: 1 }) }, 'at most 16'],
  [{ changes: [SET, { ...SET, value: 5 }] }, 'changes[1]: "value" must be a string'],
  [{ changes: [null] }, 'expected an object'],
  [{ changes: [{ ...SET, value: '\ud800' }] }, 'surrogate'],
  [{ changes: [{ ...SET, action: 'put' }] }, '"action" must be'],
  [{ changes: [{ ...SET, key: undefined }] }, '"key" is missing'],
  [{ changes: [{ ...SET, value: undefined }] }, '"value" is missing'],
  [{ changes: [{ ...SET, key: 'k'.repeat(5000) }] }, 'keyBytesMax'],
  [{ changes: [{ ...SET, ttl: -1 }] }, '"ttl" must be'],
  [{ changes: [{ ...SET, dir: true }] }, 'has no "value"'],
  [{ changes: [{ ...SET, prevValue: '' }] }, 'cannot be empty'],
  [{ changes: [SET], note: 'n'.repeat(1025) }, '"note" is too long'],
  [{ changes: Array(10_001).fill(SET) }, 'at most 10000'],
  [
    { changes: Array.from({ length: 200 }, (_, at) => ({ ...SET, key: `/${at}${'/d'.repeat(200)}` })) },
    '30000 directories',
  ],
  [{ changes: Array(200).fill(MADE_AND_REMOVED).flat() }, '30000 directories'],
  [{ changes: [{ ...SET, value: LONG }, ...refreshes(33)] }, 'refreshedBytesMax'],
] as const)('returns 400 with a reason for invalid body %#', async ([body, reason]) => {
  const { post, stored } = await startChanges()
  expect(await post('txn', body)).toMatchObject({ status: 400, body: { cause: expect.stringContaining(reason) } })
  expect(stored()).toEqual({})
})

test('enforces the size limits for the body and for a value', async () => {
  const { post } = await startChanges({ limits: { bodyBytesMax: 200, valueBytesMax: 10 } })
  expect((await post('txn', { changes: [{ ...SET, value: 'v'.repeat(300) }] })).status).toBe(413)
  expect((await post('txn', { changes: [{ ...SET, value: 'v'.repeat(11) }] })).body['cause']).toContain(
    '--max-value-bytes',
  )
})

test('rejects refreshes whose stored values add up to more than refreshedBytesMax', async () => {
  const { client, post, member } = await startChanges()
  const { index } = await client.set('/a', LONG)
  expect(await post('txn', { changes: refreshes(33) })).toMatchObject({
    status: 400,
    body: { errorCode: 209, cause: expect.stringContaining('refreshedBytesMax') },
  })
  expect(member.store.storeIndex).toBe(index)
  const { node, prevNode } = (await post('txn', { changes: refreshes(32) })).body['events'].at(-1)
  expect([node.value === LONG, prevNode.value === LONG]).toEqual([true, true])
})

test('omits the value from refresh events if it has grown too long before the commit', async () => {
  const { client, post, member } = await startChanges()
  await client.set('/a', 'short')
  member.holds = true
  const growing = client.set('/a', LONG)
  await expect.poll(() => member.held.length).toBe(1)
  const answer = post('txn', { changes: [...refreshes(100), { ...SET, key: '/b' }] })
  await expect.poll(() => member.held.length).toBe(2)
  member.release()
  await growing
  const shown = (await answer).body['events'].map(({ node, prevNode }) => [
    node.ttl,
    'value' in { ...node, ...prevNode },
  ])
  expect(shown).toEqual([...Array(100).fill([60, false]), [undefined, true]])
})

test('truncates a long value in the error of a failed comparison', async () => {
  const { client, post } = await startChanges()
  await client.set('/a', LONG)
  const { status, body } = await post('txn', { changes: [{ ...SET, prevValue: 'x' }] })
  expect([status, body['cause']]).toEqual([412, `${`[x != ${LONG}`.slice(0, 64 * 1024)}…`])
})

test("a key in a transaction cannot reach the cluster's internal keys", async () => {
  const { client, stored } = await startChanges()
  const text = JSON.stringify({
    changes: [
      { ...SET, key: '0/level' },
      { ...SET, key: '/../0/auth/enabled' },
    ],
  })
  await client.request('POST', '/muster/v1/txn', { body: JSON.parse(text) })
  expect(Object.keys(stored()).sort()).toEqual(['/0', '/0/auth', '/0/auth/enabled', '/0/level'])
})

test('rejects a cross-site transaction request with 403', async () => {
  const { url, stored } = await startChanges()
  const headers = { origin: 'https://evil.example', 'content-type': 'text/plain' }
  const response = await fetch(`${url}/muster/v1/txn`, {
    method: 'POST',
    headers,
    body: JSON.stringify({ changes: [SET] }),
  })
  expect([response.status, stored()]).toEqual([403, {}])
})

test('a namespaced client adds its prefix to request keys and strips it from response keys', async () => {
  const { client, stored } = await startChanges()
  const app = client.namespace('/app')
  const { events } = await app.txn({ conditions: [{ key: '/a', prevExist: false }], changes: sets({ '/a': '1' }) })
  expect([events[0]?.node.key, (await app.history('/')).events[0]?.node.key, stored()['/app/a']]).toEqual([
    '/a',
    '/a',
    '1',
  ])
})
