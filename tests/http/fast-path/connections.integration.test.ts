/**
 * Tests that the fast path returns the same bytes as `node:http`, and that a connection can switch between the two at any point.
 *
 * `TEST_SEED=n` replays a failed run.
 */

import { setImmediate as nextPass } from 'node:timers/promises'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Prng } from '../../sim/prng.ts'
import { comparable, drawHeaders, drawRequest, NOT_PLAIN, pick, startBothWays } from '../../support/both-ways.ts'
import { eventually } from '../../support/eventually.ts'
import { type HttpMember, requestText, startHttp } from '../../support/http-member.ts'
import { parseAnswer } from '../../support/raw-http.ts'
import { cases, SEED } from '../../support/search.ts'

const ROUNDS = cases(1500)

let http: HttpMember

beforeEach(async () => {
  http = await startHttp()
})

afterEach(async () => {
  await http.close()
})

test.for(['tcp', 'tls'] as const)(
  `over %s, ${ROUNDS} random requests (seed ${SEED}) get the same response from the fast path and node:http`,
  { timeout: 120_000 },
  async (transport) => {
    const random = new Prng(SEED)
    // The control renders every listing anew.
    const sides = [await startBothWays(transport), await startBothWays(transport, { limits: { bodyCacheBytesMax: 0 } })]
    let connections = []
    for (let round = 0; round < ROUNDS; round++) {
      if (connections.length === 0) connections = await Promise.all(sides.map((side) => side.connect()))
      const isPoll = random.below(10) === 0
      const index = sides[0].member.store.storeIndex + random.below(2)
      const [method, target, body] = isPoll
        ? ['GET', `/v2/keys/?wait=true&recursive=true&waitIndex=${index}`]
        : drawRequest(random)
      const [headers, passedMs, lateBytes] = [drawHeaders(random), random.below(100), pick(random, [0, 0, 1, Infinity])]
      const answers = []
      for (const [at, { member }] of sides.entries()) {
        member.elapsedMs += passedMs
        const text = requestText(method, target, body, at === 0 ? headers : [...headers, ...NOT_PLAIN])
        const cut = text.length - Math.min(lateBytes, body?.length ?? 0)
        const connection = connections[at].send(text.slice(0, cut))
        await nextPass().then(nextPass)
        await connection.send(text.slice(cut)).until('a head', (received) => received.includes('\r\n\r\n'))
        if (isPoll) member.apply({ kind: 'set', path: '/polled', value: 'é', dir: false, refresh: false })
        answers.push(comparable(await connection.answer()))
      }
      expect(answers[0], `TEST_SEED=${SEED}, request ${round}: ${method} ${target} ${headers}`).toBe(answers[1])
      if (random.below(4) === 0 || /^connection: close/im.test(answers[0]))
        for (const one of connections.splice(0)) one.close()
    }
    expect(sides[0].member.store.stats).toEqual(sides[1].member.store.stats)
    expect(sides[1].ordinary.count - sides[0].ordinary.count).toBeGreaterThan(ROUNDS / 10)
  },
)

test('requests pipelined after a write wait for it, whether or not they use the fast path', async () => {
  const { member } = http
  const writes: (() => void)[] = []
  const write = member.write.bind(member)
  member.write = (command, done) => void writes.push(() => write(command, done))
  const connection = await http.connect()
  connection.send(requestText('PUT', '/v2/keys/a', 'value=1'))
  await eventually('the write to be there', () => writes.length === 1)
  connection.send(requestText('GET', '/v2/keys/a')).send(requestText('GET', '/v2/keys/a', undefined, NOT_PLAIN))
  const unrelated = await http.ask('GET', '/v2/keys/a')
  expect(unrelated.status).toBe(404)
  expect(connection.text).toBe('')
  writes[0]?.()
  expect(parseAnswer(await connection.answer()).status).toBe(201)
  expect(parseAnswer(await connection.answer()).body).toContain('"value":"1"')
  expect(parseAnswer(await connection.answer()).body).toContain('"value":"1"')
})

test.for(['tcp', 'tls'] as const)(
  'over %s, the fast path and node:http send the same response to Connection: close, then close',
  async (transport) => {
    const [fast, control] = [await startBothWays(transport), await startBothWays(transport)]
    for (const body of ['value=1', `value=${'x'.repeat(3000)}`]) {
      const close = ['Connection: close']
      const one = (await fast.connect()).send(requestText('PUT', '/v2/keys/a', body, close))
      const two = (await control.connect()).send(requestText('PUT', '/v2/keys/a', body, [...close, ...NOT_PLAIN]))
      await eventually('both ends', () => one.closed && two.closed)
      expect(comparable(one.text)).toBe(comparable(two.text))
    }
    expect([fast.ordinary.count, control.ordinary.count]).toEqual([0, 2])
  },
)

test('does not execute a request pipelined after one with Connection: close', async () => {
  http.member.holds = true
  const connection = (await http.connect()).send(requestText('PUT', '/v2/keys/a', 'value=1', ['Connection: close']))
  await eventually('the write to be there', () => http.member.held.length === 1)
  connection.send(requestText('PUT', '/v2/keys/b', 'value=1'))
  await http.ask('GET', '/version')
  http.member.release()
  expect(parseAnswer(await connection.untilClosed()).status).toBe(201)
  expect((await http.ask('GET', '/v2/keys/b')).status).toBe(404)
})

test('serves a request that arrives in several packets', async () => {
  const connection = await http.connect()
  const text = requestText('PUT', '/v2/keys/a', 'value=1')
  for (const piece of [text.slice(0, 10), text.slice(10, -3), text.slice(-3)]) {
    connection.send(piece)
    await http.ask('GET', '/version')
  }
  expect(parseAnswer(await connection.answer()).status).toBe(201)
})

test.for(['PUT', 'get'])('reads a whole %s request whose first packet fills the socket buffer', async (method) => {
  const connection = await http.connect()
  // Both ends are in this process, so all of it waits in the kernel before the server reads the first 64 KiB.
  connection.socket.end(requestText(method, '/v2/keys/a', `value=${'x'.repeat(100_000)}`))
  expect(parseAnswer(await connection.untilClosed()).status).toBe(method === 'PUT' ? 201 : 405)
})

test('shutdown closes idle connections and finishes in-flight requests with Connection: close', async () => {
  const { member, server } = http
  const writes: (() => void)[] = []
  const write = member.write.bind(member)
  member.write = (command, done) => void writes.push(() => write(command, done))
  const idle = await http.connect()
  expect(parseAnswer(await idle.send(requestText('GET', '/v2/keys/a')).answer()).status).toBe(404)
  const busy = (await http.connect()).send(requestText('PUT', '/v2/keys/a', 'value=1'))
  await eventually('the write to be there', () => writes.length === 1)
  const closed = server.close(60_000)
  expect(await idle.untilClosed()).toBe('')
  writes[0]?.()
  const answer = parseAnswer(await busy.untilClosed())
  expect([answer.status, answer.headers['connection']]).toEqual([201, 'close'])
  await closed
})

test('a connection that sends nothing times out with 408, as in node:http', async () => {
  const impatient = await startHttp({ limits: { headersMsMax: 50, requestMsMax: 50, timeoutCheckIntervalMs: 20 } })
  const connection = await impatient.connect()
  expect((await connection.untilClosed()).split('\r\n')[0]).toBe('HTTP/1.1 408 Request Timeout')
  await impatient.close()
})

test('an exception in a handler returns 500 for that request and does not affect later ones', async () => {
  const { member } = http
  const { write } = member
  member.write = () => {
    throw new Error('broken')
  }
  const answer = parseAnswer(
    await (await http.connect()).send(requestText('PUT', '/v2/keys/a', 'value=1')).untilClosed(),
  )
  expect([answer.status, answer.body]).toEqual([500, '{"message":"Internal Server Error"}'])
  member.write = write
  expect((await http.ask('PUT', '/v2/keys/a', 'value=1')).status).toBe(201)
})
