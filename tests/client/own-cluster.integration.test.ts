/**
 * Tests that the configured endpoints determine which cluster the client uses. All tests use TLS and a token, with each kind of connection.
 * A "twin" is a different cluster with the same cluster id.
 */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { identityHeaders, isSameCluster, parseIdentityHeaders } from '../../src/platform/cluster-identity.ts'
import { clientOf, errorOf, errorText, eventText, shortClientOf } from '../support/odd-server.ts'
import { SECURE, startOfCluster, startSecureOdd } from '../support/secure-odd-server.ts'
import { TcpProxy } from '../support/tcp-proxy.ts'

const CHECK = 'GET /v2/members'

test.for([
  ['another cluster id', { clusterId: 'a' }, { clusterId: 'b' }, false],
  ['etcd members with the same cluster id', {}, {}, true],
  ['the same cluster id but another incarnation', { founding: 'f' }, { founding: 'g' }, false],
  ['a member that is not upgraded yet', { founding: 'f', disks: { m1: 'x' } }, {}, true],
  [
    'two clusters with the same id, both taken over from etcd',
    { disks: { m1: 'x', m2: 'y' } },
    { disks: { m2: 'z' } },
    false,
  ],
  [
    'two clusters with the same id, one taken over from etcd',
    { founding: 'f', disks: { m1: 'x' } },
    { disks: { m1: 'z' } },
    false,
  ],
  [
    'a cluster taken over from etcd that has a new member',
    { disks: { m1: 'x', m2: 'y' } },
    { disks: { m2: 'y', m3: 'z' } },
    true,
  ],
])('isSameCluster compares identities read from response headers: %s', ([, a, b, isSame]) => {
  const [one, other] = [a, b].map((identity) => {
    const pairs = identityHeaders({ clusterId: 'id', ...identity })
    return parseIdentityHeaders(
      Object.fromEntries(pairs.flatMap((name, at) => (at % 2 ? [] : [[name.toLowerCase(), pairs[at + 1]]]))),
    )
  })
  expect([isSameCluster(one, other), isSameCluster(other, one)]).toEqual([isSame, isSame])
})

describe.for([
  ['pooled', clientOf, {}],
  ['lean', clientOf, { lean: true }],
  ['short-lived', shortClientOf, {}],
])('a %s client', ([, open, kind]) => {
  /** It was given one member, which advertises `url`. */
  async function start(url, options = {}) {
    const given = await startOfCluster('id', { founding: 'ours', members: [{ clientURLs: [url] }] })
    const warnings = []
    const logger = { debug: () => {}, warn: (_, message) => warnings.push(message) }
    const client = open([given.url], { ...SECURE, ...kind, syncMs: 0, logger, ...options })
    const read = async (call) => (await client.get('/a', call)).node.value
    return { given, client, read, warnings }
  }

  test('verifies the cluster identity of a learned URL once per connection', async () => {
    const member = await startOfCluster('id', { founding: 'ours' })
    const { given, client, read } = await start(member.url)
    await client.sync()
    given.stop()
    expect(await read()).toBe('ours')
    expect(member.sockets).toHaveLength(1)
    expect(member.asked).toEqual([CHECK, 'GET /v2/keys/a'])
  })

  test("sends only identity checks to a different cluster at a member's address, even after a long outage", async () => {
    vi.useFakeTimers({ toFake: ['performance'] })
    onTestFinished(() => vi.useRealTimers())
    const [member, twin] = [
      await startOfCluster('id', { founding: 'ours' }),
      await startOfCluster('id', { founding: 'twin' }),
    ]
    let owner = member
    const address = await new TcpProxy(() => owner.port).listen()
    onTestFinished(() => address.close())
    const url = `https://127.0.0.1:${address.port}`
    const { given, client, read, warnings } = await start(url)
    await client.sync()
    given.stop()
    await read()
    owner = twin
    address.cut()
    await errorOf(read())
    vi.advanceTimersByTime(3_600_000)
    expect(await errorOf(client.set('/a', '1'))).toMatchObject({ definite: true, retriable: true })
    expect(new Set(twin.asked)).toEqual(new Set([CHECK]))
    expect(warnings).toEqual([
      expect.stringContaining(
        `not using ${url}: another cluster answers there. After a restore, give the current members`,
      ),
    ])
  })

  test('verifies the cluster identity of an endpoint that is passed to its first call', async () => {
    const twin = await startOfCluster('id', { founding: 'twin' })
    const { read } = await start(twin.url)
    expect(await errorOf(read({ endpoint: twin.url }))).toMatchObject({ code: 'MUSTER_CLIENT_OTHER_CLUSTER' })
    expect(new Set(twin.asked)).toEqual(new Set([CHECK]))
  })

  test('switches to a new cluster at a configured endpoint, logs a warning and then trusts only its members', async () => {
    const member = await startOfCluster('id', { founding: 'ours', isHealthy: false })
    const { given, read, warnings } = await start(member.url)
    await errorOf(read({ endpoint: member.url }))
    given.founding = 'restored'
    expect(await read()).toBe('restored')
    expect(warnings).toEqual([expect.stringContaining(`following another cluster: it answers at ${given.url}`)])
    member.asked.length = 0
    await errorOf(read({ endpoint: member.url }))
    expect(new Set(member.asked)).toEqual(new Set([CHECK]))
    Object.assign(member, { founding: 'restored', isHealthy: true })
    expect(await read({ endpoint: member.url })).toBe('restored')
  })

  test('does not adopt a cluster incarnation id from a learned URL', async () => {
    const twin = await startOfCluster('id', { founding: 'twin' })
    const { given, read, warnings } = await start(twin.url)
    // As a member of 1.3.0, by which the twin cannot be told apart.
    given.founding = undefined
    await read({ endpoint: twin.url })
    given.founding = 'ours'
    expect([await read(), warnings]).toEqual(['ours', []])
    expect(await errorOf(read({ endpoint: twin.url }))).toMatchObject({ code: 'MUSTER_CLIENT_OTHER_CLUSTER' })
  })

  test.for([
    [500, errorText(301, 'it is loading'), /it is loading/],
    [421, 'not on the whitelist', /does not say which cluster it belongs to.*421/],
    [200, 'a web page', /another cluster answers/],
  ])('sends no write to a server that reports no cluster identity (status %s)', async ([status, text, message]) => {
    const server = await startSecureOdd((_, response) => response.writeHead(status).end(text))
    const { client } = await start(server.url)
    const error = await errorOf(client.set('/a', '1', { endpoint: server.url }))
    expect(error).toMatchObject({ message: expect.stringMatching(message), definite: true })
    expect(new Set(server.asked)).toEqual(new Set([CHECK]))
  })

  test('aborts a pending identity check when it is closed', async () => {
    const server = await startSecureOdd(() => {})
    const { client } = await start(server.url, { timeoutMs: 60_000 })
    const write = errorOf(client.set('/a', '1', { endpoint: server.url }))
    await expect.poll(() => server.asked).toEqual([CHECK])
    await client.close()
    expect(await write).toMatchObject({ code: 'MUSTER_CLIENT_CLOSED' })
    await expect.poll(() => server.sockets.every((socket) => socket.destroyed)).toBe(true)
  })
})

test('a watch yields a resync when the client switches to another cluster incarnation with a higher index', async () => {
  let founding = 'ours'
  const server = await startSecureOdd((_, response) => {
    const index = founding === 'ours' ? 5 : 90
    response.writeHead(200, [...identityHeaders({ clusterId: 'id', founding }), 'x-etcd-index', `${index}`])
    response.end(eventText('set', '/a', founding, index))
  })
  const watch = clientOf([server.url], { ...SECURE, syncMs: 0, streams: false }).watch('/a', { from: 5 })
  expect((await watch.next()).value).toMatchObject({ kind: 'event', index: 5 })
  founding = 'restored'
  expect((await watch.next()).value).toEqual({ kind: 'resync', index: 90 })
})
