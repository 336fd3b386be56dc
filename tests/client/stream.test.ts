/** Tests watches and views over muster's event stream when servers disconnect, stop responding or lose their data. */
import type { ServerResponse } from 'node:http'
import { expect, test } from 'vitest'
import { secureClientOf, startSecureOdd } from '../support/secure-odd-server.ts'

type Script = (response: ServerResponse) => void

function set(key: string, index: number, transaction?: readonly [number, number]): object {
  const node = { key, value: `${index}`, modifiedIndex: index, createdIndex: index }
  return { action: 'set', node, transaction: transaction && { firstIndex: transaction[0], lastIndex: transaction[1] } }
}

function line(index: number, ...events: readonly object[]): string {
  return `${JSON.stringify({ index, events })}\n`
}

function begin(response: ServerResponse, index: number, cluster = 'one'): ServerResponse {
  return response.writeHead(200, { 'x-etcd-index': `${index}`, 'x-etcd-cluster-id': cluster })
}

/** A server whose directory `/d` is empty at index 10. Each stream that it is asked for follows the next script. */
async function scripted(...scripts: readonly Script[]) {
  const from: string[] = []
  const { url } = await startSecureOdd((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://a')
    if (pathname !== '/muster/v1/events') begin(response, 10).end('{"action":"get","node":{"key":"/d","dir":true}}')
    else scripts[from.push(searchParams.get('waitIndex') ?? '') - 1]?.(response)
  })
  return { from, client: secureClientOf([url], { leaderLookMs: 0 }) }
}

test('a stream that is cut mid-line resumes after the last complete line', async () => {
  const { from, client } = await scripted(
    (response) =>
      begin(response, 30).write(line(20, set('/d/a', 11)) + line(21, set('/d/b', 21)).slice(0, 30), () =>
        response.socket?.end(),
      ),
    (response) => begin(response, 30).write(line(21, set('/d/b', 21))),
  )
  const watch = client.watch('/d', { recursive: true, from: 11 })
  expect([(await watch.next()).value?.index, (await watch.next()).value?.index]).toEqual([11, 21])
  expect(from).toEqual(['11', '21'])
})

test('a stream without heartbeats reconnects and resumes after its last line', async () => {
  const { from, client } = await scripted(
    (response) => begin(response, 500).write(line(500)),
    (response) => begin(response, 501).write(line(501, set('/d/a', 501))),
  )
  expect((await client.watch('/d/a', { from: 11, pollMs: 5 }).next()).value?.index).toBe(501)
  expect(from).toEqual(['11', '501'])
})

test('a view never shows a partial transaction when the stream ends in the middle of one', async () => {
  const { client } = await scripted(
    (response) => begin(response, 13).end(line(12, set('/d/a', 11), set('/d/host', 12, [12, 13]))),
    (response) => begin(response, 13).write(line(13, set('/d/password', 13, [12, 13]))),
  )
  for await (const { nodes } of client.follow('/d')) {
    expect(nodes.has('/d/host')).toBe(nodes.has('/d/password'))
    if (nodes.has('/d/host')) break
  }
})

test.each([
  ['another cluster responds', 70, 'other', 70],
  ['the store has lost its data', 10, 'one', 10],
])('a watch yields a resync when %s', async (_, index, cluster, resyncAt) => {
  const { client } = await scripted((response) => begin(response, index, cluster).write(line(index)))
  const watch = client.watch('/d', { after: { index: 50, clusterId: 'one' } })
  expect((await watch.next()).value).toEqual({ kind: 'resync', index: resyncAt })
})
