/**
 * Tests that the common requests of real clients always use the fast path and never reach `node:http`, whatever preceded them on the
 * connection.
 */
import { setImmediate as nextPass } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { packetsOf, RECORDINGS } from '../../../bench/clients/requests.ts'
import { comparable, NOT_PLAIN, startBothWays } from '../../support/both-ways.ts'
import { eventually } from '../../support/eventually.ts'
import { requestText } from '../../support/http-member.ts'
import { parseAnswer } from '../../support/raw-http.ts'

const GET = requestText('GET', '/v2/keys/services/web/a')
const POLL = requestText('GET', '/v2/keys/services/web/a?wait=true')
const statusOf = async (connection) => parseAnswer(await connection.answer()).status

describe.for(['tcp', 'tls'] as const)('the fast path over %s', (transport) => {
  async function start(limits = {}) {
    const ways = await startBothWays(transport, { limits: { timeoutCheckIntervalMs: 3_600_000, ...limits } })
    const set = (path, value = 'v') => ways.member.apply({ kind: 'set', path, value, dir: false, refresh: false })
    set('/services/web/a')
    const watchers = (count) => eventually(`${count} watchers`, () => ways.server.watchers === count)
    return { ...ways, set, watchers, connection: await ways.connect() }
  }

  test('serves the recorded key requests of real clients without node:http', async () => {
    const { connection, ordinary } = await start()
    const ofKeys = RECORDINGS.filter(({ kind }) => ['get', 'put', 'list', 'poll'].includes(kind))
    expect(new Set(ofKeys.map(({ client }) => client)).size).toBe(7)
    for (const recording of ofKeys) {
      const { client, kind } = recording
      const path = `/v2/keys/services/web${kind === 'list' ? '' : '/a'}`
      for (const packet of packetsOf(recording, { host: 'a', path, login: { user: 'al', token: 't' }, value: 'v' })) {
        connection.send(packet)
        await nextPass().then(nextPass)
      }
      expect([await statusOf(connection), ordinary.count], `${kind} of ${client}`).toEqual([200, 0])
    }
  })

  test('a connection returns to the fast path after each request that node:http handles', async () => {
    const { connection, ordinary, set } = await start()
    for (let key = 0; key < 3000; key++) set(`/many/${key}`)
    const others = [
      requestText('GET', '/v2/members'),
      requestText('GET', '/v2/keys/many?quorum=true'),
      requestText('PUT', '/v2/keys/long', `value=${'x'.repeat(300_000)}`),
      requestText('GET', '/v2/keys/long'),
      requestText('POST', '/muster/v1/txn', '{"changes":[{"action":"set","key":"/t","value":"1"}]}'),
    ]
    for (const other of others) {
      for (const text of [other, GET, requestText('POST', '/muster/v1/renew', '{"keys":["/t"],"ttl":5}')])
        expect(await statusOf(connection.send(text))).toBeLessThan(300)
    }
    expect(ordinary.count).toBe(others.length)
  })

  test('keeps serving a connection whose hundreds of requests all need node:http', async () => {
    const { connection } = await start()
    for (let count = 0; count < 300; count++)
      expect(await statusOf(connection.send(requestText('GET', '/version')))).toBe(200)
  })

  test('node:http reads the rest of a pipelined request that it has started to read', async () => {
    const { connection, member, connect } = await start()
    member.holds = true
    connection.send(requestText('POST', '/muster/v1/txn', '{"changes":[{"action":"set","key":"/t","value":"1"}]}'))
    await eventually('the write', () => member.held.length === 1)
    const inner = requestText('DELETE', '/v2/keys/services/web/a')
    connection.send(requestText('PUT', '/v2/keys/b', `value=${inner}`).slice(0, -inner.length))
    await (await connect()).send(GET).answer()
    member.holds = false
    member.release()
    expect(await statusOf(connection)).toBe(200)
    expect(await statusOf(connection.send(inner))).toBe(201)
    expect(member.store.tree.find('/b')?.value).toBe(inner)
  })

  test('returns 408 when the request body never completes', async () => {
    const { connection } = await start({ timeoutCheckIntervalMs: 20, headersMsMax: 300, requestMsMax: 300 })
    connection.send(requestText('PUT', '/v2/keys/a', 'value=1').slice(0, -3))
    expect(await connection.untilClosed()).toMatch(/^HTTP\/1.1 408/)
  })

  test('a request pipelined after a long poll waits for it, and a disconnect is still detected', async () => {
    const { connection, set, watchers, connect, ordinary } = await start()
    const leaving = await connect()
    for (const one of [connection, leaving]) one.send(POLL)
    await watchers(2)
    connection.send(GET)
    leaving.socket.end(GET)
    await watchers(1)
    set('/services/web/a', 'new')
    for (const action of ['set', 'get'])
      expect(JSON.parse(parseAnswer(await connection.answer()).body)).toMatchObject({ action, node: { value: 'new' } })
    expect(ordinary.count).toBe(0)
  })

  test('an event stream matches the one from node:http, and frees its watcher slot on close', async () => {
    const { set, watchers, connect, ordinary } = await start({ watchersMax: 2 })
    const open = async (headers) =>
      (await connect()).send(requestText('GET', '/muster/v1/events?key=/e&heartbeatMs=60000', undefined, headers))
    const streams = [await open([]), await open(NOT_PLAIN)]
    await watchers(2)
    expect(await statusOf(await open([]))).toBe(500)
    set('/e', 'é')
    const texts = await Promise.all(streams.map((one) => one.until('the event', (text) => /"set".*\n\r\n$/.test(text))))
    expect(comparable(`${texts[0]}0\r\n\r\n`)).toBe(comparable(`${texts[1]}0\r\n\r\n`))
    streams[0].close()
    await watchers(1)
    await open([])
    await watchers(2)
    expect(ordinary.count).toBe(1)
  })
})
