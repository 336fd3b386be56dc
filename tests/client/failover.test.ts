/** Tests failover when a server is down, stops responding or belongs to another cluster. All tests use TLS and a token. */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { ClusterGuard } from '../../src/client/failover/cluster-guard.ts'
import { PollTimeout } from '../../src/client/watch/poll-timeout.ts'
import { errorOf, eventText } from '../support/odd-server.ts'
import { secureClientOf, startOfCluster, startSecureOdd } from '../support/secure-odd-server.ts'
import { TcpProxy } from '../support/tcp-proxy.ts'

const HEAD = { 'x-etcd-index': '1', 'x-etcd-cluster-id': 'ours' }
const EVENT = eventText('set', '/a', '1', 2)

test('parallel reads do not queue behind one another on a server that never completes the TLS handshake', async () => {
  const mute = await new TcpProxy(() => 0).listen()
  onTestFinished(() => mute.close())
  const client = secureClientOf([`https://127.0.0.1:${mute.port}`, (await startOfCluster('ours')).url], { syncMs: 0 })
  const reads = Promise.all(Array.from({ length: 5 }, () => client.get('/a')))
  await expect.poll(() => mute.open).toBe(5)
  mute.cut()
  await reads
})

test.for([
  ['stream', { leaderLookMs: 0 }, 300, `{"index":2,"events":[${EVENT.trim()}]}\n`],
  ['poll', { streams: false, leaderLookMs: 10, timeoutMs: 500 }, 600_000, EVENT],
])('a watch in %s mode fails over from a server that stops responding', async ([, options, pollMs, text]) => {
  // A watch's first polls are short, and would end by themselves.
  const spy = vi.spyOn(PollTimeout.prototype, 'pollMs', 'get').mockReturnValue(pollMs)
  onTestFinished(() => spy.mockRestore())
  const silent = await startSecureOdd(
    ({ url }, answer) => url.includes('waitIndex') && answer.writeHead(200, HEAD).flushHeaders(),
  )
  const other = await startSecureOdd((_, answer) => answer.writeHead(200, HEAD).end(text))
  const client = secureClientOf([silent.url, other.url], { syncMs: 0, ...options })
  expect((await client.watch('/a', { from: 2, pollMs }).next()).value.index).toBe(2)
})

describe.for([false, true])('a different cluster at a configured endpoint (lean: %s)', (lean) => {
  async function start() {
    const [a, b] = [await startOfCluster('ours'), await startOfCluster('ours')]
    const client = secureClientOf([a.url, b.url], { lean, syncMs: 0 })
    const read = async (options) => (await client.get('/a', options)).node.value
    await read()
    a.clusterId = 'other'
    return { a, b, client, read }
  }

  test('is avoided while the original cluster is healthy, unless a call specifies that endpoint', async () => {
    const { a, read } = await start()
    expect([await read(), await read({ endpoint: a.url }), await read()]).toEqual(['ours', 'other', 'ours'])
  })

  test('is accepted as a restored cluster if no member of the original cluster is healthy', async () => {
    const { b, read } = await start()
    b.isHealthy = false
    expect(await read()).toBe('other')
  })

  test('if it responded while the original cluster was up, is used only after a long outage, not a short one', async () => {
    vi.useFakeTimers({ toFake: ['performance'] })
    onTestFinished(() => vi.useRealTimers())
    const { a, b, client, read } = await start()
    await read()
    b.stop()
    await errorOf(client.add('/a', '1'))
    expect(a.asked.join()).not.toContain('PUT')
    vi.advanceTimersByTime(10_000)
    expect(await read()).toBe('other')
  })
})

test('the wait before another cluster is accepted starts anew with each outage', async () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => vi.useRealTimers())
  let answer: object | undefined
  const cluster = new ClusterGuard({
    urls: () => ['a', 'b'],
    isGiven: () => true,
    probe: async () => answer,
    warn: () => {},
  })
  for (const isUp of [true, false, true, false]) {
    answer = isUp ? { identity: { clusterId: 'ours' } } : undefined
    if (isUp) cluster.matches('b', answer.identity)
    if (!isUp || !cluster.isForeign('a')) expect(await cluster.acceptsResponse('a', { clusterId: 'other' })).toBe(false)
    await new Promise(setImmediate)
    vi.advanceTimersByTime(10_000)
  }
})

test('a lean client does not return to its first endpoint when a different cluster has taken that address', async () => {
  const [a, b] = [await startOfCluster('ours'), await startOfCluster('ours')]
  a.isHealthy = false
  const client = secureClientOf([a.url, b.url], { lean: true, syncMs: 50 })
  await expect.poll(() => client.renew(['/a'], { ttl: 30 }).then(() => b.asked)).toContain('GET /v2/members')
  Object.assign(a, { clusterId: 'other', isHealthy: true }).asked.length = 0
  await expect.poll(() => a.asked.filter((asked) => asked === 'GET /health').length).toBeGreaterThan(1)
  await client.renew(['/a'], { ttl: 30 })
  expect(a.asked.join()).not.toContain('POST')
})
