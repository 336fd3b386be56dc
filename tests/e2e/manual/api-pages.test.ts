/**
 * Verifies docs/api-v2.md and docs/api-muster.md: each curl command returns the response that the page shows, and that response matches
 * docs/openapi.yaml. With `UPDATE_SCRIPTS=1`, responses that differ are written into the pages.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type EmbeddedServer, type ServerOptions, startServer } from '../../../src/entry/server.ts'
import { ROOT } from '../../support/child.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { faultsOf, OPERATIONS, operationOf } from '../../support/openapi.ts'
import { comparable, type Exchange, examplesOf, PageReader } from '../../support/page-requests.ts'

async function member(options?: ServerOptions): Promise<EmbeddedServer> {
  const server = await startServer(options)
  onTestFinished(() => server.stop({ transferLeadership: false }))
  return server
}

/** The leader and the follower of a cluster of two. */
async function pair(): Promise<readonly [EmbeddedServer, EmbeddedServer]> {
  const initialCluster = { a: `http://127.0.0.1:${await freePort()}`, b: `http://127.0.0.1:${await freePort()}` }
  const [a, b] = await Promise.all([member({ name: 'a', initialCluster }), member({ name: 'b', initialCluster })])
  await a.client().set('/both', 'are up to date')
  return (await a.client().status()).role === 'leader' ? [a, b] : [b, a]
}

async function ask({ url }: EmbeddedServer, method: string, target: string, json?: object): Promise<Exchange> {
  const sent = json === undefined ? [] : [JSON.stringify(json)]
  const type = { 'Content-Type': 'application/json' }
  const answer = await fetch(url + target, { method, body: sent[0] ?? null, headers: type })
  const { status, headers } = answer
  return { method, url: new URL(url + target), sent, status, headers, body: await answer.text() }
}

/** The operations of the document that no request had a success with. */
function notShown(exchanges: readonly Exchange[], isMeant: (path: string) => boolean): readonly string[] {
  const shown = new Set(exchanges.filter(({ status }) => status < 300).map(operationOf))
  return OPERATIONS.filter((each) => isMeant(each.path) && !shown.has(each)).map(({ name }) => name)
}

test.each([
  {
    name: 'api-v2.md',
    paths: /^\/(?!muster\/|v1\/)/,
    // It would remove the only member.
    leftOut: ['DELETE /v2/admin/machines/{name}'],
  },
  {
    name: 'api-muster.md',
    paths: /^\/muster\//,
    // Only a member from muster init has them. operator-slips.test.ts checks their responses.
    leftOut: ['GET /muster/v1/folder/generation', 'GET /muster/v1/folder'],
  },
])(
  '$name has a curl example for every operation, and each returns the documented response',
  async ({ name, paths, leftOut }) => {
    const file = join(ROOT, 'docs', name)
    let page = readFileSync(file, 'utf8')
    // The pages show the term. A member that stalls for an election timeout begins a new one, so that timeout is long here.
    const server = await member({ legacyEndpoints: true, electionTimeoutMs: 50_000 })
    const reader = new PageReader(server.peerUrls[0] ?? '')
    let at = 0
    for (const example of examplesOf(page)) {
      const [{ url }] = example.commands.includes('/muster/v1/leader') ? await pair() : [server]
      const answer = await reader.run(example, url)
      at = page.indexOf(example.source, at) + 1
      if (process.env['UPDATE_SCRIPTS'] === '1' && comparable(answer) !== comparable(example.shown)) {
        page = page.slice(0, at - 1) + example.showing(answer) + page.slice(at - 1 + example.source.length)
        writeFileSync(file, page)
      } else expect.soft(comparable(answer), example.commands).toBe(comparable(example.shown))
    }
    expect(reader.exchanges, 'a curl line was not run').toHaveLength(page.match(/(^|`)curl /gm)?.length ?? 0)
    expect(reader.exchanges.flatMap(faultsOf)).toEqual([])
    expect(notShown(reader.exchanges, (path) => paths.test(path))).toEqual(leftOut)
  },
)

test('responses from Consul routes, from a follower and for errors match openapi.yaml', async () => {
  const [leader, follower] = await pair()
  const client = leader.client()
  await using registered = await client.register({ name: 'web', port: 80, host: '127.0.0.1', tags: ['blue'] })
  const exchanges: Exchange[] = []
  const answers = async (status: number, ...request: Parameters<typeof ask>): Promise<string> => {
    const exchange = await ask(...request)
    exchanges.push(exchange)
    expect.soft(exchange.status, `${request[1]} ${request[2]}`).toBe(status)
    return exchange.body
  }
  const register = '/v1/agent/service/register'
  await answers(501, leader, 'PUT', register, { Name: 'shop' })
  await eventually('the attempt', async () =>
    (await answers(200, follower, 'GET', '/muster/v1/refused-registrations')).includes('shop'),
  )
  const isConsulRead = (path: string): boolean => path.startsWith('/v1/') && path !== register
  for (const { path } of OPERATIONS.filter((each) => isConsulRead(each.path))) {
    const target = path
      .replace('{name}', registered.status.name)
      .replace('{state}', 'any')
      .replace('{key}', 'services?recurse')
    expect(await answers(200, leader, 'GET', target), 'an empty answer would fit any schema').not.toMatch(/^(\[]|{})/)
  }
  await answers(200, leader, 'GET', '/v1/kv/services?keys')
  await answers(404, leader, 'GET', '/v1/kv/none')
  await answers(400, leader, 'GET', '/v1/health/state/wrong')
  await answers(200, leader, 'GET', '/v2/keys/')
  await answers(200, leader, 'GET', '/v2/stats/leader')
  await answers(403, follower, 'GET', '/v2/stats/leader')
  await answers(200, follower, 'GET', '/v2/stats/self')
  await answers(200, follower, 'GET', '/muster/v1/cluster?since=0')
  await answers(404, leader, 'GET', '/muster/v1/export?path=/none')
  await answers(404, leader, 'DELETE', '/v2/members/abc')
  await answers(400, leader, 'POST', '/v2/members', { peerURLs: ['nonsense'] })
  await answers(404, leader, 'GET', '/v2/auth/users/nobody')
  await answers(409, leader, 'PUT', '/v2/auth/enable')
  await answers(409, leader, 'POST', '/muster/v1/leader', { from: follower.memberId })
  await answers(404, leader, 'POST', '/muster/v1/txn', { changes: [{ action: 'delete', key: '/none' }] })
  await client.set('/old/key', 'value')
  await client.delete('/old', { recursive: true })
  expect(await answers(200, leader, 'GET', '/muster/v1/history?key=/old')).toContain('"removed"')
  await registered.close()
  await follower.stop()
  await eventually('a silent member', async () => {
    return (await answers(200, leader, 'GET', '/muster/v1/cluster')).includes('"silent"')
  })
  expect(exchanges.flatMap(faultsOf)).toEqual([])
  expect(notShown(exchanges, isConsulRead)).toEqual([])
})
