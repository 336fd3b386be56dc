/** Tests membership changes over HTTP. Every status code matches etcd 3.4. */
import { afterAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { putUser } from '../../../src/auth/records.ts'
import type { MembershipChangeResult } from '../../../src/http/ports.ts'
import { FakeMemberChanges } from '../../support/fake-member-changes.ts'
import { type HttpMember, requestText, startHttp } from '../../support/http-member.ts'
import { exchange, parseAnswer } from '../../support/raw-http.ts'

const shared = await startHttp()
afterAll(() => shared.close())
let http: HttpMember

beforeEach(() => {
  http = shared
  Object.assign(http.member.memberChanges, new FakeMemberChanges())
})

/** For a test that leaves users or half-sent requests behind. */
async function useOwnServer(): Promise<void> {
  http = await startHttp()
  onTestFinished(() => http.close())
}

async function ask(method: string, path: string, body?: string, type = 'application/json') {
  const text = requestText(method, `/v2/members${path}`, body, body === undefined ? [] : [`Content-Type: ${type}`])
  return parseAnswer(await exchange(http.port, text))
}

async function said(method: string, path: string, body?: string, type?: string): Promise<string> {
  const answer = await ask(method, path, body, type)
  return `${answer.status} ${answer.body}`
}

const GOOD = '{"peerURLs":["http://b:2380","http://a:2380"],"name":"ignored"}'
const NOT_THE_FORM = 'the body is not JSON of the form {"peerURLs":["http://host:port"]}'
const fails = (reason: Extract<MembershipChangeResult, { ok: false }>['reason']): MembershipChangeResult =>
  reason === 'failed' ? { ok: false, reason, why: 'b (b2) was "away"', code: 'MUSTER_TIMEOUT' } : { ok: false, reason }

describe('POST /v2/members', () => {
  test.each(['', '/', '/anything/at/all', '/leader'])(
    'adds a member and ignores the path suffix "%s"',
    async (path) => {
      const answer = await ask('POST', path, GOOD)
      expect(answer.status).toBe(201)
      expect(answer.body).toBe(
        '{"id":"abc123","name":"","peerURLs":["http://a:2380","http://b:2380"],"clientURLs":[]}\n',
      )
      expect(http.member.memberChanges.asked).toEqual([['add', ['http://a:2380', 'http://b:2380']]])
    },
  )

  test.each([
    ['peerUrlExists', '409 {"message":"membership: peerURL exists"}'],
    ['idExists', '409 {"message":"membership: ID exists"}'],
    ['idRemoved', '500 {"message":"Internal Server Error"}'],
    ['failed', '500 {"message":"b (b2) was \\"away\\"","code":"MUSTER_TIMEOUT"}'],
  ] as const)('maps the failure %s to %s', async (reason, answer) => {
    http.member.memberChanges.answer = fails(reason)
    expect(await said('POST', '', GOOD)).toBe(answer)
  })

  test.each([
    ...['', 'x', '[]', '"s"', '1', 'true', '{"peerURLs":"x"}', '{"peerURLs":{}}', '{"peerURLs":[1]}'].map((body) => [
      body,
      NOT_THE_FORM,
    ]),
    ['{}', 'no valid URLs given'],
    ['null', 'no valid URLs given'],
    ['{"peerURLs":[null]}', 'URL scheme must be http, https, unix, or unixs: '],
    ['{"peerURLs":["ftp://h:1"]}', 'URL scheme must be http, https, unix, or unixs: ftp://h:1'],
    ['{"peerURLs":["h:1"]}', 'URL scheme must be http, https, unix, or unixs: h:1'],
    ['{"peerURLs":["127.0.0.1:1"]}', 'URL scheme must be http, https, unix, or unixs: 127.0.0.1:1'],
    ['{"PEERurls":["http://h"]}', 'URL address does not have the form "host:port": http://h'],
    ['{"peerURLs":["http://h:1/"]}', 'URL must not contain a path: http://h:1/'],
    [`{"peerURLs":["http://${'a'.repeat(2050)}:1"]}`, 'a URL has 2048 characters at most'],
    [JSON.stringify({ peerURLs: Array(65).fill('http://a:1') }), 'too many URLs: a member has 64 at most'],
    ...['h:a', '[::1:1', 'a b:1', 'a\n:2380', 'a\x7f:1', '%zz:1', 'u@h:1', 'h:1?q', 'h:1#f', 'h:65536', 'a\\b:1'].map(
      (rest) => [
        JSON.stringify({ peerURLs: [`http://${rest}`] }),
        `URL address does not have the form "host:port": http://${rest}`,
      ],
    ),
  ])('returns 400 for the body %s: %s', async (body, message) => {
    const answer = await ask('POST', '', body)
    expect(answer.status).toBe(400)
    expect(JSON.parse(answer.body)).toEqual({ message })
    expect(http.member.memberChanges.asked).toEqual([])
  })

  test.each([
    ['application/x-www-form-urlencoded', 'application/x-www-form-urlencoded'],
    ['Application/json', 'Application/json'],
    ['', ''],
    ['TEXT/plain; charset=utf-8', 'text/plain'],
  ])('returns 415 for the Content-Type "%s"', async (type, shown) => {
    const message = `Bad Content-Type ${shown}, accept application/json`
    expect(await said('POST', '', GOOD, type)).toBe(`415 ${JSON.stringify({ message })}`)
  })

  test('accepts a Content-Type with a parameter', async () => {
    expect((await ask('POST', '', GOOD, 'Application/JSON ; charset=utf-8')).status).toBe(201)
  })

  test('returns 413 for an oversized body', async () => {
    const body = `{"peerURLs":["http://${'a'.repeat(1024 * 1024)}:1"]}`
    expect((await ask('POST', '', body)).status).toBe(413)
  })

  test('returns a retryable 503, not 413, when too many bodies are in flight', async () => {
    await useOwnServer()
    const text = requestText('POST', '/v2/members', GOOD.padEnd(1024 * 1024), ['Content-Type: application/json'])
    const answers = Array.from({ length: 5 }, async () => (await http.connect()).send(text.slice(0, -1)).answer())
    const { status, body } = parseAnswer(await Promise.any(answers))
    expect(`${status} ${body}`).toBe('503 {"message":"too many request bodies at a time"}')
    expect((await ask('POST', '', GOOD)).status).toBe(201)
  })
})

describe('DELETE /v2/members', () => {
  test('removes a member, and accepts an id with leading zeros or upper case', async () => {
    const answer = await ask('DELETE', '/00ABCdef')
    expect(`${answer.status} ${answer.body}`).toBe('204 ')
    expect(http.member.memberChanges.asked).toEqual([['remove', 'abcdef']])
  })

  test.each([
    ['idNotFound', '404 {"message":"No such member: ab"}'],
    ['idRemoved', '410 {"message":"Member permanently removed: ab"}'],
    ['failed', '500 {"message":"b (b2) was \\"away\\"","code":"MUSTER_TIMEOUT"}'],
  ] as const)('maps the failure %s to %s', async (reason, answer) => {
    http.member.memberChanges.answer = fails(reason)
    expect(await said('DELETE', '/0AB')).toBe(answer)
  })

  test.each(['/zz', '/12345678901234567', '/leader', '/a/b'])(
    'returns 404 for the invalid member id %s',
    async (path) => {
      expect(await said('DELETE', path)).toBe(`404 {"message":"No such member: ${path.slice(1)}"}`)
      expect(http.member.memberChanges.asked).toEqual([])
    },
  )

  test('shows the percent-decoded id in the 404 message', async () => {
    expect(await said('DELETE', '%2Fx%22%C3%A4')).toBe('404 {"message":"No such member: x\\"ä"}')
  })

  test('returns 405 without a member id', async () => {
    for (const path of ['', '/']) expect(await said('DELETE', path)).toBe('405 Method Not Allowed\n')
  })
})

describe('PUT /v2/members', () => {
  test("updates a member's peer URLs", async () => {
    expect(await said('PUT', '/ab', GOOD)).toBe('204 ')
    expect(http.member.memberChanges.asked).toEqual([['update', 'ab', ['http://a:2380', 'http://b:2380']]])
  })

  test.each([
    ['idNotFound', '404 {"message":"No such member: ab"}'],
    ['peerUrlExists', '409 {"message":"membership: peerURL exists"}'],
    ['idRemoved', '500 {"message":"Internal Server Error"}'],
  ] as const)('maps the failure %s to %s', async (reason, answer) => {
    http.member.memberChanges.answer = fails(reason)
    expect(await said('PUT', '/ab', GOOD)).toBe(answer)
  })

  test('validates the id before the body', async () => {
    expect(await said('PUT', '', '{', 'text/plain')).toBe('405 Method Not Allowed\n')
    expect(await said('PUT', '/zz', '{', 'text/plain')).toBe('404 {"message":"No such member: zz"}')
    expect((await ask('PUT', '/ab', '{', 'text/plain')).status).toBe(415)
    expect(await said('PUT', '/ab', '{')).toBe(`400 ${JSON.stringify({ message: NOT_THE_FORM })}`)
  })
})

test.each(['['.repeat(900_000), '['.repeat(400_000) + ']'.repeat(400_000)])(
  'returns 400 for a deeply nested body (case %#)',
  async (body) => {
    expect(await said('POST', '', body)).toBe(`400 ${JSON.stringify({ message: NOT_THE_FORM })}`)
  },
)

test("refuses the change if the caller's credentials become invalid while the body is being sent", async () => {
  await useOwnServer()
  const put = (path: string, body: string) =>
    exchange(http.port, requestText('PUT', path, body, ['Content-Type: application/json']))
  await put('/v2/auth/users/root', '{"user":"root","password":"p"}')
  await put('/v2/auth/enable', '')
  const login = `Authorization: Basic ${Buffer.from('root:p').toString('base64')}`
  const text = requestText('POST', '/v2/members', GOOD, ['Content-Type: application/json', login])
  const asRoot = () => exchange(http.port, requestText('GET', '/v2/auth/users', undefined, [login]))
  // Remembered from now on, so that the next is admitted at once.
  expect(parseAnswer(await asRoot()).status).toBe(200)
  const connection = await http.connect()
  connection.send(text.slice(0, -5))
  expect(parseAnswer(await asRoot()).status).toBe(200)
  const prevAuthIndex = http.member.store.auth.index
  http.member.apply({
    kind: 'auth',
    prevAuthIndex,
    puts: [putUser({ user: 'root', hash: 'another', roles: ['root'] })],
  })
  connection.send(text.slice(-5))
  expect(parseAnswer(await connection.answer()).status).toBe(401)
  expect(http.member.memberChanges.asked).toEqual([])
})

test("checks the request's credentials if auth is enabled while the body is being sent", async () => {
  await useOwnServer()
  const put = (path: string, body: string) =>
    exchange(http.port, requestText('PUT', path, body, ['Content-Type: application/json']))
  await put('/v2/auth/users/root', '{"user":"root","password":"p"}')
  const post = async (login: string): Promise<number> => {
    const connection = await http.connect()
    const text = requestText('POST', '/v2/members', GOOD, ['Content-Type: application/json', login])
    connection.send(text.slice(0, -5))
    // Its head is read by the time another request has been answered.
    await exchange(http.port, requestText('GET', '/version'))
    await put('/v2/auth/enable', '')
    connection.send(text.slice(-5))
    const { status } = parseAnswer(await connection.answer())
    await exchange(http.port, requestText('DELETE', '/v2/auth/enable', undefined, [basic('p')]))
    return status
  }
  expect(await post(basic('wrong'))).toBe(401)
  expect(http.member.memberChanges.asked).toEqual([])
  expect(await post(basic('p'))).toBe(201)
})

function basic(password: string): string {
  return `Authorization: Basic ${Buffer.from(`root:${password}`).toString('base64')}`
}
