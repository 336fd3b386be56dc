/** Tests `GET /muster/v1/events` and the views that the client library builds from it. */
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { HISTORY_LIMITS_DEFAULT } from '../../../src/store/options.ts'
import { sets, startChanges } from '../../support/changes-rig.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeMember } from '../../support/fake-member.ts'

async function linesAt(url: string, query: string) {
  const over = new AbortController()
  onTestFinished(() => over.abort())
  const response = await fetch(`${url}/muster/v1/events?${query}`, { signal: over.signal })
  const input = Readable.fromWeb(response.body as never)
  const lines = createInterface({ input })
    .on('error', () => {})
    [Symbol.asyncIterator]()
  const next = async () => JSON.parse((await lines.next()).value)
  const untilEvents = async () => {
    for (;;) {
      const line = await next()
      if (line.events.length > 0) return line
    }
  }
  return { response, next, untilEvents, leave: () => over.abort() }
}

/** A transaction that gives each of so many keys the same value. */
const generation = (value: number, paths: readonly string[], count: number) => ({
  changes: paths.flatMap((path) =>
    Array.from({ length: count }, (_, at) => ({ action: 'set', key: `${path}/${at}`, value: `${value}` }) as const),
  ),
})

test('streams past events in batches, then live events, each once even if it matches several keys', async () => {
  const { client, url } = await startChanges()
  const { index } = await client.txn({ changes: sets({ '/a/1': 'x', '/other': 'x', '/b/_h/2': 'y' }) })
  const { response, untilEvents } = await linesAt(url, 'key=/a&key=/a/1&key=/b/_h&recursive=true&waitIndex=1')
  expect(response.headers.get('content-type')).toBe('application/x-ndjson')
  const transaction = { firstIndex: index - 2, lastIndex: index }
  expect(await untilEvents()).toMatchObject({
    index,
    events: [{ node: { key: '/a/1' }, author: '127.0.0.1', transaction }, { node: { key: '/b/_h/2' } }],
  })
  await client.delete('/b', { recursive: true })
  expect((await untilEvents()).events).toMatchObject([{ action: 'delete' }])
})

test('an idle stream sends heartbeats with the current store index', async () => {
  const { client, url } = await startChanges()
  const { next } = await linesAt(url, 'key=/quiet&heartbeatMs=100')
  await next()
  const { index } = await client.set('/elsewhere', 'x')
  await eventually('a sign of life', async () => (await next()).index === index)
})

test('rejects a cleared index, an invalid query and too many streams, and frees the slot on disconnect', async () => {
  const member = new FakeMember({ history: { ...HISTORY_LIMITS_DEFAULT, eventsMax: 2 } })
  const { client, url, http } = await startChanges({ limits: { watchersMax: 1 } }, member)
  await client.txn(generation(1, ['/a'], 5))
  const codeOf = async (query: string) =>
    JSON.parse(
      (
        await client
          .request('GET', `/muster/v1/events?${query}`)
          .catch((error) => ({ text: `{"errorCode":${error.code}}` }))
      ).text,
    ).errorCode
  expect([await codeOf('waitIndex=1'), await codeOf('waitIndex=x'), await codeOf('from=1')]).toEqual([401, 209, 209])
  const { leave } = await linesAt(url, 'key=/a')
  expect((await fetch(`${url}/muster/v1/events`)).status).toBe(500)
  leave()
  await eventually('the place', () => http.server.watchers + member.store.watchers.count === 0)
})

test('a view never shows a partial transaction, even if it spans many lines and connections break', async () => {
  const { client, connect, http } = await startChanges({ limits: { streamBufferBytesMax: 1000 } })
  await client.txn(generation(0, ['/a', '/b'], 100))
  const reader = connect({ retry: { delayMsMin: 1, delayMsMax: 2 } })
  let views = 0
  const following = (async () => {
    const trees = new Map<string, ReadonlyMap<string, { readonly value: string; readonly dir: boolean }>>()
    for await (const changed of reader.followTogether(['/a', '/b'])) {
      for (const [path, { nodes }] of changed) trees.set(path, nodes)
      const values = new Set(
        [...trees.values()].flatMap((nodes) => [...nodes.values()].filter(({ dir }) => !dir).map(({ value }) => value)),
      )
      expect(values.size).toBe(1)
      views += 1
      if (values.has('40')) return
    }
  })()
  for (let value = 1; value <= 40; value++) {
    await client.txn(generation(value, ['/a', '/b'], 100))
    if (value % 5 === 0) http.member.store.watchers.closeAll()
  }
  await following
  expect(views).toBeGreaterThan(2)
})

test('yields a view even if the last change of a transaction is outside the followed directory', async () => {
  const { client } = await startChanges({ limits: { streamBufferBytesMax: 200 } })
  const views = client.follow('/a')
  await views.next()
  await client.txn({ changes: [...generation(1, ['/a'], 20).changes, ...generation(1, ['/b'], 5000).changes] })
  expect((await views.next()).value?.nodes.size).toBe(21)
  await views.return()
})

test('a watch uses one request for many events, or one request per event with streams: false', async () => {
  const { client, connect } = await startChanges()
  await client.txn(generation(1, ['/a'], 20))
  for (const [streams, expected] of [
    [true, 1],
    [false, 20],
  ] as const) {
    let requests = 0
    const seen = []
    for await (const one of connect({ streams, hooks: { request: () => requests++ } }).watch('/a', {
      recursive: true,
      from: 1,
    })) {
      if (one.kind === 'event' && seen.push(Object.keys(one.event).join()) === 20) break
    }
    expect([requests, new Set(seen)]).toEqual([expected, new Set(['action,node'])])
  }
})

test('includes the keys of the hidden names that are asked for, past and live, and no other hidden keys', async () => {
  const { client, url } = await startChanges()
  const keys = [
    '/s/a/_meta/1',
    '/s/a/_other/1',
    '/s/_other/_meta/1',
    '/s/a/_meta/_1',
    '/t/_meta/1',
    '/s/a/b/_drain/1',
    '/s/a/1',
  ]
  const write = () => client.txn({ changes: sets(Object.fromEntries(keys.map((key) => [key, 'x']))) })
  await write()
  const asked = await linesAt(url, 'key=/s&recursive=true&hidden=_meta&hidden=_drain&waitIndex=1')
  const plain = await linesAt(url, 'key=/s&recursive=true&waitIndex=1')
  for (const step of [() => {}, write]) {
    await step()
    const keysOf = async ({ untilEvents }) => (await untilEvents()).events.map(({ node }) => node.key)
    expect(await keysOf(asked)).toEqual(['/s/a/_meta/1', '/s/a/b/_drain/1', '/s/a/1'])
    expect(await keysOf(plain)).toEqual(['/s/a/1'])
  }
  for (const query of ['hidden=meta', 'hidden=_a/_b', 'hidden=_a&'.repeat(9)])
    expect((await fetch(`${url}/muster/v1/events?${query}`)).status, query).toBe(400)
})
