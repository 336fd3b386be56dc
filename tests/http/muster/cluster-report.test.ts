/** Tests `/muster/v1/cluster`, which is open to all callers, and `/muster/v1/leader`, which requires permission to change the membership. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { LeaderTransferOutcome } from '../../../src/http/muster/cluster-report.ts'
import { type HttpMember, requestText, startHttp } from '../../support/http-member.ts'
import { exchange, parseAnswer } from '../../support/raw-http.ts'

const JSON_TYPE = 'Content-Type: application/json'
const PATH = '/muster/v1/leader'

let http: HttpMember
/** What was asked of the cluster. */
let asked: unknown[]
let answer: LeaderTransferOutcome

beforeEach(async () => {
  asked = []
  answer = { ok: true, leader: 'b' }
  http = await startHttp({
    cluster: {
      getReport: async (sinceMs) => {
        asked.push(sinceMs)
        if (sinceMs === 13) throw new Error('this fails')
        return { members: [] }
      },
      transferLeadership: async (from) => {
        asked.push(from)
        return answer
      },
    },
  })
})
afterEach(() => http.close())

async function post(body: string, headers: readonly string[] = [JSON_TYPE]) {
  return parseAnswer(await exchange(http.port, requestText('POST', PATH, body, headers)))
}

test('GET /muster/v1/cluster returns the report, with metrics after the `since` time', async () => {
  expect(await http.ask('GET', '/muster/v1/cluster')).toMatchObject({ status: 200, body: '{"members":[]}\n' })
  expect((await http.ask('GET', '/muster/v1/cluster?since=1700')).status).toBe(200)
  expect(asked).toEqual([Number.POSITIVE_INFINITY, 1700])
  expect((await http.ask('GET', '/muster/v1/cluster?since=yesterday')).status).toBe(400)
  expect((await http.ask('GET', '/muster/v1/cluster?since=13')).status).toBe(500)
  expect(await http.ask('POST', '/muster/v1/cluster', '')).toMatchObject({ status: 405, headers: { allow: 'GET' } })
})

test('POST /muster/v1/leader transfers leadership and returns the new leader', async () => {
  expect(await post('{}')).toMatchObject({ status: 200, body: '{"leader":"b"}\n' })
  expect((await post('{"from":"a"}')).status).toBe(200)
  expect(asked).toEqual([undefined, 'a'])
})

test.each([
  ['noLeader', 503],
  ['leaderChanged', 409],
  ['noTransferee', 409],
  ['noResponse', 503],
] as const)(
  'a leadership transfer that fails with reason "%s" returns an error status and a message',
  async (reason, status) => {
    answer = { ok: false, reason }
    const { body, ...rest } = await post('{}')
    expect(rest.status).toBe(status)
    expect(JSON.parse(body).message).toMatch(/\w+ \w+/)
  },
)

test.each(['', 'x', 'null', '[]', '"a"', '{"from":5}', '{"to":"b"}'])(
  'a leadership transfer returns 400 for the invalid body %s',
  async (body) => {
    expect((await post(body)).status).toBe(400)
    expect(asked).toEqual([])
  },
)

test('a leadership transfer rejects a non-JSON Content-Type (CSRF) and an oversized body', async () => {
  expect((await post('{}', ['Content-Type: text/plain'])).status).toBe(415)
  expect((await post(`{}${' '.repeat(1024)}`)).status).toBe(413)
  expect(asked).toEqual([])
})

test('with auth enabled, any caller may read the report, but only root may transfer leadership', async () => {
  const put = (path: string, body: string) => exchange(http.port, requestText('PUT', path, body, [JSON_TYPE]))
  await put('/v2/auth/users/root', '{"user":"root","password":"p"}')
  await put('/v2/auth/enable', '')
  expect((await http.ask('GET', '/muster/v1/cluster')).status).toBe(200)
  expect((await post('{}')).status).toBe(401)
  const login = `Authorization: Basic ${Buffer.from('root:p').toString('base64')}`
  expect((await post('{}', [JSON_TYPE, login])).status).toBe(200)
})

test('counts open client connections', async () => {
  expect(http.server.connections).toBe(0)
  const connection = await http.connect()
  await connection.send(requestText('GET', '/version')).answer()
  expect(http.server.connections).toBe(1)
})
