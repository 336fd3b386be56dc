/** Tests which requests are retried, how often, and whether the error reports a definite or an unknown outcome. */
import { createServer } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { MusterClient } from '../../src/client/client.ts'
import type { ClientHooks, RetrySeen } from '../../src/client/options.ts'
import { asClientError } from '../../src/client/transport/failures.ts'
import { errorOf, errorOnceReceived, errorText, eventText, startRig } from '../support/odd-server.ts'
import { secureClientOf, startSecureOdd } from '../support/secure-odd-server.ts'
import { deadPort } from '../support/tcp-proxy.ts'

const TIMED_OUT = errorText(300, 'etcdserver: request timed out', 0)
const LIMIT = errorText(300, 'etcdserver: too many requests', 0)

/** Whose first `failures` answers are 500 with this body. */
async function startFailing(failures: number, body: string) {
  let left = failures
  return startSecureOdd((request, response) => {
    left -= 1
    if (left >= 0) response.writeHead(500).end(body)
    else response.writeHead(200, { 'x-etcd-index': '9' }).end(eventText('set', String(request.url), 'x', 9))
  })
}

type Call = (client: MusterClient) => Promise<unknown>
const REPEATABLE: readonly (readonly [string, Call])[] = [
  ['get', (client) => client.get('/a')],
  ['get with quorum', (client) => client.get('/a', { quorum: true })],
  ['add', (client) => client.add('/a', '1')],
  ['mkdir', (client) => client.mkdir('/a')],
  ['cas', (client) => client.cas('/a', '1', { prevIndex: 3 })],
  ['cad', (client) => client.cad('/a', { prevValue: 'x' })],
  ['refresh with a condition', (client) => client.refresh('/a', { ttl: 5, prevIndex: 3 })],
]
const ONCE: readonly (readonly [string, Call])[] = [
  ['set', (client) => client.set('/a', '1')],
  ['create', (client) => client.create('/a', '1')],
  ['update', (client) => client.update('/a', '1')],
  ['delete', (client) => client.delete('/a')],
  ['refresh', (client) => client.refresh('/a', { ttl: 5 })],
  ['setDir', (client) => client.setDir('/a')],
  ['updateDir', (client) => client.updateDir('/a')],
  ['createDir', (client) => client.createDir('/a')],
  ['members.add', (client) => client.members.add(['http://a:1'])],
  ['members.remove', (client) => client.members.remove('a')],
  ['a raw PUT request', (client) => client.request('PUT', '/v2/auth/enable')],
]

describe('retries after an error response', () => {
  test.each(REPEATABLE)('%s is retried when the outcome is unknown', async (_, call) => {
    const server = await startFailing(2, TIMED_OUT)
    await call(secureClientOf([server.url]))
    expect(server.asked).toHaveLength(3)
  })

  test.each(ONCE)('%s is never retried when the outcome is unknown, whatever the retry options', async (_, call) => {
    const server = await startFailing(1, TIMED_OUT)
    const other = await startFailing(0, '')
    const client = secureClientOf([server.url, other.url], {
      retry: { attemptsMax: 100, delayMsMin: 1, delayMsMax: 1 },
    })
    expect(await errorOf(call(client))).toMatchObject({ definite: false })
    expect([server.asked.length, other.asked.length]).toEqual([1, 0])
  })

  test.each(ONCE)('%s is retried when the response shows that it was not applied', async (_, call) => {
    const server = await startFailing(1, LIMIT)
    await call(secureClientOf([server.url]))
    expect(server.asked).toHaveLength(2)
  })
})

describe('a failed precondition on a retried write', () => {
  test.each([
    ['add', 105, REPEATABLE[2]?.[1] as Call],
    ['cas', 101, REPEATABLE[4]?.[1] as Call],
    ['cad', 100, REPEATABLE[5]?.[1] as Call],
  ])(
    'for %s, is reported as an unknown outcome, because the first attempt may have been applied',
    async (_, code, call) => {
      let asked = 0
      const server = await startSecureOdd((request, response) => {
        asked += 1
        if (asked === 1) request.socket.destroy()
        else response.writeHead(412).end(errorText(code))
      })
      const error = await errorOf(call(secureClientOf([server.url])))
      expect(error).toMatchObject({ code, definite: false, index: 7, cause: { code: 'MUSTER_CLIENT_UNREACHABLE' } })
    },
  )

  test('is a definite failure when the first attempt was certainly not applied', async () => {
    let asked = 0
    const server = await startSecureOdd((_request, response) => {
      asked += 1
      response.writeHead(asked === 1 ? 500 : 412).end(asked === 1 ? LIMIT : errorText(105))
    })
    expect(await errorOf(secureClientOf([server.url]).add('/a', '1'))).toMatchObject({ code: 105, definite: true })
  })
})

describe('retry limits and backoff', () => {
  test('stops retrying after attemptsMax requests', async () => {
    const server = await startFailing(100, TIMED_OUT)
    const client = secureClientOf([server.url], { retry: { attemptsMax: 4, delayMsMin: 1, delayMsMax: 2 } })
    expect(await errorOf(client.get('/a'))).toMatchObject({ code: 300, retriable: true, definite: true })
    expect(server.asked).toHaveLength(4)
    await errorOf(client.get('/a', { attemptsMax: 1 }))
    expect(server.asked).toHaveLength(5)
  })

  test('tries every endpoint once even if there are more endpoints than attemptsMax', async () => {
    const ports = await Promise.all(Array.from({ length: 8 }, () => deadPort()))
    const { url } = await startRig()
    const urls = [...ports.map((port) => `http://127.0.0.1:${port}`), url]
    await secureClientOf(urls, { retry: { attemptsMax: 2 } }).set('/a', '1')
    expect(await errorOf(secureClientOf(urls, { retry: { attemptsMax: 1 } }).set('/a', '1'))).toMatchObject({
      definite: true,
    })
  })

  test('stops retrying once the call has timed out and every endpoint has been tried', async () => {
    const silent = await startSecureOdd(() => undefined)
    const other = await startSecureOdd(() => undefined)
    // Counted by the client: on a busy machine the time can be over before a server has finished its handshake.
    const tried: string[] = []
    const hooks: ClientHooks = { request: ({ endpoint }) => tried.push(endpoint) }
    let beganMs = 0
    const error = await errorOnceReceived(other, (key) => {
      tried.length = 0
      beganMs = performance.now()
      return secureClientOf([silent.url, other.url], { timeoutMs: 150, hooks }).get(key)
    })
    expect(error).toMatchObject({ code: 'MUSTER_CLIENT_TIMEOUT' })
    expect(tried).toEqual([silent.url, other.url])
    expect(performance.now() - beganMs).toBeGreaterThanOrEqual(295)
  })

  test('uses exponential backoff with jitter, capped at delayMsMax', async () => {
    const seen: RetrySeen[] = []
    const hooks: ClientHooks = { retry: (retry) => seen.push(retry) }
    const client = secureClientOf([`http://127.0.0.1:${await deadPort()}`], {
      hooks,
      retry: { attemptsMax: 9, delayMsMin: 4, delayMsMax: 32 },
    })
    await errorOf(client.set('/a', '1'))
    expect(seen).toHaveLength(8)
    for (const [at, { delayMs, attempt, method }] of seen.entries()) {
      const full = Math.min(32, 4 * 2 ** at)
      expect(delayMs).toBeGreaterThanOrEqual(full / 2)
      expect(delayMs).toBeLessThanOrEqual(full)
      expect([attempt, method]).toEqual([at + 1, 'PUT'])
    }
    expect(new Set(seen.map(({ delayMs }) => delayMs)).size).toBeGreaterThan(4)
  })

  test('does not back off before trying an untried endpoint', async () => {
    const seen: RetrySeen[] = []
    const dead = await Promise.all([deadPort(), deadPort(), deadPort()])
    const { url } = await startRig()
    const urls = dead.map((port) => `http://127.0.0.1:${port}`)
    const client = secureClientOf([...urls, url], { hooks: { retry: (retry) => seen.push(retry) } })
    await client.set('/a', '1')
    expect(seen).toEqual([])
  })
})

describe('a connection failure', () => {
  test('during the TLS handshake is a definite failure, because nothing was sent', async () => {
    // A listener that speaks no TLS: the handshake fails.
    const server = createServer((socket) => socket.on('error', () => undefined).end('no TLS here\r\n'))
    await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
    onTestFinished(() => void server.close())
    const address = server.address() as { readonly port: number }
    const error = await errorOf(secureClientOf([`https://127.0.0.1:${address.port}`]).set('/a', '1'))
    expect(error).toMatchObject({ code: 'MUSTER_CLIENT_UNREACHABLE', definite: true })
    expect(error.message).toMatch(/SSL|TLS|socket/i)
  })

  test('after connecting leaves the outcome unknown, whatever the error code', () => {
    for (const code of ['EHOSTUNREACH', 'ENETUNREACH', 'ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC', 'ECONNRESET']) {
      const thrown = Object.assign(new Error('read'), { code, syscall: 'read' })
      expect(asClientError(thrown, 'http://a:1', false)).toMatchObject({ definite: false, retriable: true })
    }
  })

  test('from a handshake timeout is a definite failure, because nothing was sent', async () => {
    // A listener that never answers the handshake.
    const sockets = []
    const server = createServer((socket) => sockets.push(socket.on('error', () => undefined)))
    await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
    onTestFinished(() => {
      server.close()
      for (const socket of sockets) socket.destroy()
    })
    const client = secureClientOf([`https://127.0.0.1:${server.address().port}`], { timeoutMs: 200 })
    const error = await errorOf(client.set('/a', '1'))
    expect(error).toMatchObject({ code: 'MUSTER_CLIENT_UNREACHABLE', definite: true })
    const working = await startFailing(0, '')
    const endpoints = [`https://127.0.0.1:${server.address().port}`, working.url]
    await secureClientOf(endpoints, { timeoutMs: 2_000 }).set('/a', '1')
    expect(working.asked).toEqual(['PUT /v2/keys/a'])
  })
})

describe('limits on requests in flight', () => {
  test('a call beyond requestsMax fails with MUSTER_CLIENT_BUSY and is not sent', async () => {
    const silent = await startSecureOdd(() => undefined)
    const client = secureClientOf([silent.url], { requestsMax: 3 })
    const over = new AbortController()
    const calls = [1, 2, 3].map(() => errorOf(client.get('/a', { signal: over.signal })))
    expect(await errorOf(client.set('/b', '1'))).toMatchObject({
      code: 'MUSTER_CLIENT_BUSY',
      definite: true,
      retriable: true,
    })
    over.abort(new Error('enough'))
    await Promise.all(calls)
    expect(silent.asked.some((line) => line.includes('/b'))).toBe(false)
  })

  test('watches are limited separately by watchesMax and do not use the connections of other calls', async () => {
    const { client: writer, url } = await startRig()
    await writer.set('/a', '1')
    const client = secureClientOf([url], { connectionsMax: 1, watchesMax: 20 })
    const over = new AbortController()
    const polls = Array.from({ length: 20 }, () => client.poll('/quiet', { waitIndex: 1, signal: over.signal }))
    expect((await client.get('/a')).value).toBe('1')
    expect(await errorOf(client.poll('/quiet', { waitIndex: 1 }))).toMatchObject({ code: 'MUSTER_CLIENT_BUSY' })
    over.abort(new Error('enough'))
    for (const poll of await Promise.allSettled(polls)) expect(poll.status).toBe('rejected')
    await expect(client.poll('/quiet', { waitIndex: 1, pollMs: 1 })).resolves.toMatchObject({ event: undefined })
  })
})
