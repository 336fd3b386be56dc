/** Tests that a request for etcd's v3 API gets 404 with an explanation, both from a member and through a proxy. */
import { expect, onTestFinished, test } from 'vitest'
import { ProxyServer } from '../../src/server/proxy/proxy-server.ts'
import { eventually } from '../support/eventually.ts'
import { startRig } from '../support/odd-server.ts'

const TOLD = /^404 page not found\nmuster has no v3 API\. .*\/v2\/keys.*\n$/

async function ask(url: string, method = 'POST'): Promise<readonly [number, string]> {
  const answer = await fetch(url, { method, ...(method === 'POST' ? { body: '{"key":"YQ=="}' } : {}) })
  return [answer.status, await answer.text()]
}

test("a member's 404 explains that there is no v3 API, only for the /v3, /v3beta and /v3alpha prefixes", async () => {
  const { url } = await startRig()
  for (const path of ['/v3/kv/put', '/v3beta/kv/range', '/v3alpha/watch', '/v3', '/v3?x=1', '/%763/kv/put']) {
    for (const method of ['GET', 'POST'])
      expect(await ask(url + path, method), path).toEqual([404, expect.stringMatching(TOLD)])
  }
  for (const path of ['/v30', '/v2/v3', '/v4/kv/put'])
    expect(await ask(url + path), path).toEqual([404, '404 page not found\n'])
})

test('a proxy forwards the 404 that explains that there is no v3 API', async () => {
  const { url } = await startRig()
  const proxy = new ProxyServer({
    ...{ isReadonly: false, peerUrls: [url], failureWaitMs: 60_000, refreshIntervalMs: 60_000, probeMs: 600_000 },
    ...{ dialTimeoutMs: 5000, writeTimeoutMs: 5000, readTimeoutMs: 0, responseTimeoutMs: 10_000 },
    fetchMemberList: async () => ({ members: [{ peerURLs: [url], clientURLs: [url] }] }),
    saveCluster() {},
    log: { debug() {}, info() {}, warn() {}, error() {} },
  })
  await proxy.listen([new URL('http://127.0.0.1:0')])
  onTestFinished(() => proxy.close(0))
  const origin = proxy.addresses()[0]?.origin
  await eventually('a member behind the proxy', async () => (await ask(`${origin}/v2/keys/`, 'GET'))[0] === 200)
  expect(await ask(`${origin}/v3/kv/put`)).toEqual([404, expect.stringMatching(TOLD)])
})
