/**
 * Tests the two connections of `muster run`: one stream shared by many subscribers, and requests that must not get stuck on a hung member.
 */
import { expect, onTestFinished, test, vi } from 'vitest'
import { createAgent } from '../../../bin/muster/services/agent-run.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { resolveService } from '../../../src/agents/register/service.ts'
import { SharedStream } from '../../../src/agents/run/shared-stream.ts'
import { resolveRegistrationOptions } from '../../../src/catalog/settings.ts'
import { NEVER_MS } from '../../support/eventually.ts'
import { startRenderRig } from '../../support/render-rig.ts'
import { secureClientOf, startSecureOdd } from '../../support/secure-odd-server.ts'

function read(streams, path) {
  const over = new AbortController()
  const reader = { seen: {}, leave: () => over.abort() }
  const follow = async () => {
    for await (const views of streams.followTogether([path], { signal: over.signal }))
      for (const [top, { nodes }] of views) reader.seen[top] = nodes.get(top)?.value
  }
  onTestFinished(reader.leave)
  return Object.assign(reader, { done: follow() })
}

test('subscribers that join and leave share one stream, and each sees only its own paths', async () => {
  const { client } = await startRenderRig()
  const follows = vi.spyOn(client, 'followTogether')
  const open = () => follows.mock.calls.flatMap(([paths, { signal }]) => (signal.aborted ? [] : [paths]))
  const streams = new SharedStream(client)
  const a = read(streams, '/a')
  await client.set('/a', '1')
  await expect.poll(() => a.seen).toEqual({ '/a': '1' })
  const b = read(streams, '/b')
  await Promise.all([client.set('/a', '2'), client.set('/b', '2')])
  await expect.poll(() => [a.seen, b.seen]).toEqual([{ '/a': '2' }, { '/b': '2' }])
  expect(open()).toEqual([['/a', '/b']])
  a.leave()
  await Promise.all([a.done, client.set('/b', '3')])
  await expect.poll(() => [b.seen, open()]).toEqual([{ '/b': '3' }, [['/b']]])
})

test('a refused path fails only its own subscriber', async () => {
  const streams = new SharedStream({
    get() {},
    async *followTogether(_paths, { onRefused }) {
      onRefused('/secret', new Error('refused'))
      yield new Map([['/a', { nodes: new Map([['/a', { value: '1' }]]) }]])
    },
  })
  const a = read(streams, '/a')
  await expect(read(streams, '/secret').done).rejects.toThrow('refused')
  await expect.poll(() => a.seen).toEqual({ '/a': '1' })
})

test('a request times out while it is queued behind a hung request', async () => {
  const hanging = await startSecureOdd(() => {})
  const client = secureClientOf([hanging.url], { lean: true, connectionsMax: 1 })
  client.get('/first', { timeoutMs: NEVER_MS }).catch(() => {})
  await expect(client.get('/second', { timeoutMs: 10, attemptsMax: 1 })).rejects.toMatchObject({ retriable: true })
})

test('a deregistration request to one member gets only a quarter of the shutdown timeout', async () => {
  const { client } = await startRenderRig()
  const service = resolveService({ name: 'web', host: '10.0.0.7', port: 80 }, 30)
  const flags = { shutdownTimeout: 16_000 }
  const { agent } = createAgent({
    client,
    streams: client,
    flags,
    settings: resolveRegistrationOptions({}),
    log: SILENT_LOG,
  })
  agent.add(service)
  await agent.untilStored()
  const removals = vi.spyOn(client, 'cad')
  await agent.close(true)
  expect(removals).toHaveBeenCalledWith(expect.any(String), expect.objectContaining({ timeoutMs: 4_000 }))
})
