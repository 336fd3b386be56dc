/** Tests which connections a client with the `lean` option opens, keeps and closes. */

import { expect, onTestFinished, test } from 'vitest'
import { Http } from '../../src/client/transport/http.ts'
import { UndiciTransport } from '../../src/client/transport/undici-transport.ts'
import { clientOf, errorOf } from '../support/odd-server.ts'
import { SECURE, startSecureOdd } from '../support/secure-odd-server.ts'
import { TcpProxy } from '../support/tcp-proxy.ts'

const ANSWER = JSON.stringify({ action: 'get', node: { key: '/a', value: '' }, index: 1, checksums: [0], failed: [] })
const BRIEFLY = { timeoutMs: 300, attemptsMax: 1 }

const leanOf = (...servers) =>
  clientOf(
    servers.map(({ url }) => url),
    { ...SECURE, lean: true, syncMs: 0, timeoutMs: 60_000 },
  )
const openAt = ({ sockets }) => sockets.filter(({ closed }) => !closed).length
const reads = (client, length) => Promise.all(Array.from({ length }, () => client.get('/a')))

/** It answers for the key `/held` only when it is released. */
async function start() {
  const held = []
  const server = await startSecureOdd(({ url }, answer) =>
    url.includes('/held') ? held.push(answer) : answer.end(ANSWER),
  )
  const holding = () => expect.poll(() => held.length).toBe(1)
  return { ...server, holding, release: () => holding().then(() => held.pop().end(ANSWER)) }
}

test('parallel requests share one connection, a large burst opens more, and a later renewal closes the extras', async () => {
  const server = await start()
  const client = leanOf(server)
  await reads(client, 12)
  expect(server.sockets).toHaveLength(1)
  await reads(client, 80)
  expect(server.sockets.length).toBeGreaterThan(1)
  expect(server.sockets.length).toBeLessThan(8)

  const pending = client.get('/held')
  await client.renew(['/a'], { ttl: 30 })
  await server.release()
  await pending
  expect(openAt(server)).toBe(server.sockets.length)
  await expect.poll(() => client.renew(['/a'], { ttl: 30 }).then(() => openAt(server))).toBe(1)
})

test('reuses a connection after a late response, even when failing over between slow servers', async () => {
  const servers = [await start(), await start()]
  const client = leanOf(...servers)
  for (const { url } of servers) await client.get('/a', { endpoint: url })
  for (const server of [...servers, ...servers]) {
    expect(await errorOf(client.set('/held', '', BRIEFLY))).toMatchObject({
      code: 'MUSTER_CLIENT_TIMEOUT',
      definite: false,
    })
    await server.release()
    await client.renew(['/a'], { ttl: 30 })
  }
  expect(servers.map(({ sockets }) => sockets.length)).toEqual([1, 1])
})

test('replaces a connection whose response never arrives', async () => {
  const server = await start()
  const client = leanOf(server)
  await client.get('/a')
  await errorOf(client.get('/held', BRIEFLY))
  await client.get('/a')
  expect(server.sockets).toHaveLength(2)
})

test('sends a renewal ahead of queued requests, and never sends a request that was cancelled in the queue', async () => {
  const server = await start()
  const client = leanOf(server)
  const calls = [client.get('/held'), client.get('/a')]
  await server.holding()
  calls.push(client.renew(['/a'], { ttl: 30 }))
  expect(await errorOf(client.set('/late', '', BRIEFLY))).toMatchObject({ definite: true })
  await errorOf(client.set('/aborted', '', { signal: AbortSignal.timeout(1) }))
  await server.release()
  await Promise.all(calls)

  const over = new AbortController()
  const aborted = errorOf(client.set('/at-once', '', { signal: over.signal }))
  over.abort()
  await aborted
  await client.get('/b')
  expect(server.asked).toEqual(['GET /v2/keys/held', 'POST /muster/v1/renew', 'GET /v2/keys/a', 'GET /v2/keys/b'])
})

test('a slow handshake continues after its request fails, and the next request uses the connection', async () => {
  const server = await start()
  const wire = await new TcpProxy(() => server.port).listen()
  onTestFinished(() => wire.close())
  const client = leanOf({ url: `https://127.0.0.1:${wire.port}` })
  wire.stall()
  expect(await errorOf(client.set('/late', '', { attemptsMax: 1 }))).toMatchObject({ definite: true })
  wire.resume()
  await client.get('/a')
  expect([wire.accepted, server.asked]).toEqual([1, ['GET /v2/keys/a']])
})

test('writes succeed against a server that closes the connection after each response', async () => {
  const server = await startSecureOdd((_, answer) => answer.setHeader('connection', 'close').end(ANSWER))
  const client = leanOf(server)
  await Promise.all(['/a', '/b', '/c'].map((key) => client.set(key, '', { attemptsMax: 1 })))
  expect(server.asked).toHaveLength(3)
})

test('a request does not wait behind a response that is still streaming', async () => {
  const server = await startSecureOdd(({ url }, answer) =>
    url.includes('/long') ? answer.write('{') : answer.end(ANSWER),
  )
  const client = leanOf(server)
  const over = new AbortController()
  const long = errorOf(client.get('/long', { signal: over.signal }))
  await client.get('/a')
  over.abort()
  expect(await long).toBe(over.signal.reason)
})

test('stops retrying when the retry budget is spent, and successful responses refill the budget', async () => {
  const server = await startSecureOdd(({ url }, answer) =>
    answer.writeHead(url.includes('/bad') ? 503 : 200).end(ANSWER),
  )
  const client = leanOf(server)
  const attempts = async (by = client) => {
    server.asked.length = 0
    await errorOf(by.get('/bad'))
    return server.asked.length
  }
  expect([await attempts(), await attempts(), await attempts()]).toEqual([6, 6, 1])
  await reads(client, 20)
  expect(await attempts()).toBe(3)
  const retry = { attemptsMax: 15, delayMsMax: 1 }
  expect(await attempts(clientOf([server.url], { ...SECURE, lean: true, syncMs: 0, retry }))).toBe(15)
})

test('a member list request goes ahead of requests queued for the only known endpoint', async () => {
  const server = await start()
  const http = new Http({ ...SECURE, endpoints: [server.url], lean: true }, (settings) => new UndiciTransport(settings))
  onTestFinished(() => http.close())
  for (const target of ['/held/1', '/held/2']) http.request({ method: 'GET', target }).catch(() => {})
  await server.holding()
  await Promise.all([http.probe(server.url, '/v2/members', true), server.release()])
  expect(server.asked.slice(0, 2)).toEqual(['GET /held/1', 'GET /v2/members'])
})
