/** Tests auth behavior on a server that the transcript tests cannot cover. */

import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { hashPassword } from '../../../src/auth/password.ts'
import { putRole, putUser } from '../../../src/auth/records.ts'
import type { AuthPut } from '../../../src/store/commands/command.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { slowDownHashes } from '../../support/hashes.ts'
import { type HttpMember, requestText, startHttp } from '../../support/http-member.ts'
import { exchange, parseAnswer } from '../../support/raw-http.ts'

let http: HttpMember
let hashes: Readonly<Record<string, string>>

const hash = (password: string) =>
  new Promise<string>((done) => hashPassword(Buffer.from(password), (_error, made) => done(made)))
const basic = (user: string, password = user) =>
  `Authorization: Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`

/** Writes records as another member would. */
function put(...puts: readonly AuthPut[]): void {
  http.member.apply({ kind: 'auth', prevAuthIndex: http.member.store.auth.index, puts })
}

/** root and al exist with their names for passwords; al may read and write /al and below; guests read /open. Auth is on. */
function setUp(): void {
  put(
    putUser({ user: 'root', hash: hashes['root'] as string, roles: ['root'] }),
    putUser({ user: 'al', hash: hashes['al'] as string, roles: ['al'] }),
    putRole({ role: 'al', permissions: { kv: { read: ['/al*'], write: ['/al*'] } } }),
    putRole({ role: 'guest', permissions: { kv: { read: ['/open'], write: [] } } }),
    { key: 'enabled', value: 'true' },
  )
}

async function ask(method: string, target: string, headers: readonly string[] = [], body?: string) {
  return parseAnswer(await exchange(http.port, requestText(method, target, body, headers)))
}

beforeEach(async () => {
  hashes ??= { root: await hash('root'), al: await hash('al') }
  http = await startHttp({ legacyEndpoints: true })
  setUp()
})

afterEach(() => http.close())

test('checks permissions for a lock request after its whole body has arrived', async () => {
  put(putRole({ role: 'al', permissions: { kv: { read: ['/*'], write: ['/*'] } } }))
  expect((await ask('GET', '/v2/keys/none', [basic('al')])).status).toBe(404)
  const connection = await http.connect()
  const text = requestText('POST', '/mod/v2/lock/k', 'ttl=10', [basic('al')])
  connection.send(text.slice(0, -2))
  await ask('GET', '/version')
  put(putRole({ role: 'al', permissions: { kv: { read: ['/*'], write: [] } } }))
  connection.send(text.slice(-2))
  expect(parseAnswer(await connection.answer()).status).toBe(401)
  expect(http.member.store.tree.find('/_etcd/mod/lock/k')).toBeUndefined()
})

describe('a watch', () => {
  test('requires read permission to start, and ends when its user is deleted', async () => {
    expect((await ask('GET', '/v2/keys/al?wait=true')).status).toBe(401)
    expect((await ask('GET', '/v2/keys/al?wait=true', [basic('al', 'wrong')])).status).toBe(401)
    const connection = await http.connect()
    connection.send(requestText('GET', '/v2/keys/al/x?wait=true&recursive=true', undefined, [basic('al')]))
    await connection.until('the head', (text) => text.includes('\r\n\r\n'))
    put({ key: 'users/al', value: undefined })
    http.member.apply({ kind: 'set', path: '/al/x/y', value: '1', dir: false, ttl: undefined, refresh: false })
    expect(await connection.untilClosed()).not.toContain('/al/x/y')
  })

  test('is closed if the server shuts down while its password is being checked', { timeout: 60_000 }, async () => {
    slowDownHashes()
    const others = await Promise.all(Array.from({ length: 4 }, () => http.connect()))
    for (const [at, other] of others.entries()) {
      other.send(requestText('GET', '/v2/keys/al', undefined, [basic('al', `guess ${at}`)]))
    }
    const connection = await http.connect()
    connection.send(requestText('GET', '/v2/keys/al?wait=true', undefined, [basic('al')]))
    await ask('GET', '/version')
    const closed = http.server.close(60_000)
    expect(await connection.untilClosed()).toBe('')
    await closed
  })

  test('requires a prefix permission if it is recursive', async () => {
    put(putRole({ role: 'al', permissions: { kv: { read: ['/al'], write: [] } } }))
    expect((await ask('GET', '/v2/keys/al?wait=true&recursive=true', [basic('al')])).status).toBe(401)
  })
})

describe('a request with a cached login', () => {
  test('gets its response in order with the other requests on its connection', async () => {
    await ask('GET', '/v2/keys/al', [basic('al')])
    const connection = await http.connect()
    const get = (target: string, ...headers: string[]) => requestText('GET', target, undefined, headers)
    connection.send(get('/v2/keys/al', basic('al')) + get('/v2/keys/open') + get('/v2/keys/al', basic('al', 'no')))
    const statuses = [await connection.answer(), await connection.answer(), await connection.answer()]
    expect(statuses.map((raw) => parseAnswer(raw).status)).toEqual([404, 404, 401])
  })
})

describe('auth changes made through another member', () => {
  test('take effect on this member immediately', async () => {
    expect((await ask('GET', '/v2/keys/al', [basic('al')])).status).toBe(404)
    put(putUser({ user: 'al', hash: hashes['al'] as string, roles: [] }))
    expect((await ask('GET', '/v2/keys/al', [basic('al')])).status).toBe(401)
    put({ key: 'enabled', value: 'false' })
    expect((await ask('GET', '/v2/keys/al')).status).toBe(404)
  })

  test.each([
    ['deletes an administrator', () => ({ key: 'users/boss', value: undefined })],
    ['revokes the root role', () => putUser({ user: 'boss', hash: hashes['root'] as string, roles: [] })],
    ['changes the password', () => putUser({ user: 'boss', hash: hashes['al'] as string, roles: ['root'] })],
  ])('a change that %s makes a pending admin request fail with 401', async (_what, change) => {
    put(putUser({ user: 'boss', hash: hashes['root'] as string, roles: ['root'] }))
    http.member.holds = true
    const connection = await http.connect()
    connection.send(requestText('PUT', '/v2/auth/roles/r', '{"role":"r"}', [basic('boss', 'root')]))
    while (http.member.held.length === 0) await new Promise((done) => setImmediate(done))
    put(change())
    http.member.release()
    const { status, headers, body } = parseAnswer(await connection.answer())
    const refused = '{"message":"Insufficient credentials"}'
    expect([status, headers['x-etcd-cluster-id'], body]).toEqual([401, undefined, refused])
    expect(http.member.store.auth.get('roles', 'r')).toBeUndefined()
  })

  test.each([
    ['allows the request if it has administrator credentials', [basic('root')], 201],
    ['rejects the request if it has no credentials', [], 401],
    ['rejects the request if the user is not an administrator', [basic('al')], 401],
  ])('enabling auth during a pending admin request %s', async (_what, headers, expected) => {
    put({ key: 'enabled', value: undefined })
    http.member.holds = true
    const connection = await http.connect()
    connection.send(requestText('PUT', '/v2/auth/roles/r', '{"role":"r"}', headers))
    while (http.member.held.length === 0) await new Promise((done) => setImmediate(done))
    put({ key: 'enabled', value: 'true' })
    http.member.release()
    expect(parseAnswer(await connection.answer()).status).toBe(expected)
    expect(http.member.store.auth.get('roles', 'r') !== undefined).toBe(expected === 201)
  })

  test('two concurrent grants to the same user both take effect', async () => {
    http.member.holds = true
    const [a, b] = [await http.connect(), await http.connect()]
    const grant = (role: string) =>
      requestText('PUT', '/v2/auth/users/al', `{"user":"al","grant":["${role}"]}`, [basic('root')])
    a.send(grant('r'))
    b.send(grant('s'))
    while (http.member.held.length < 2) await new Promise((done) => setImmediate(done))
    // Both have read the same state. The first is being written, and the second waits for its turn.
    for (const go of http.member.held.splice(0)) go()
    expect(http.member.held).toHaveLength(1)
    http.member.release()
    expect(parseAnswer(await a.answer()).body).toBe('{"user":"al","roles":["al","r"]}\n')
    expect(parseAnswer(await b.answer()).body).toBe('{"user":"al","roles":["al","r","s"]}\n')
  })
})

describe('auth requests when the cluster times out', () => {
  test('a change returns 500, while reads and permission checks still work', async () => {
    http.member.refusal = 'MUSTER_TIMEOUT'
    const failed = await ask('PUT', '/v2/auth/roles/r', [basic('root')], '{"role":"r"}')
    expect([failed.status, failed.body]).toEqual([500, '{"message":"Internal Server Error"}'])
    expect((await ask('GET', '/v2/auth/users', [basic('root')])).status).toBe(200)
    expect((await ask('PUT', '/v2/auth/roles/r', [basic('al')], '{"role":"r"}')).status).toBe(401)
  })
})

describe('limits on auth requests', () => {
  test('the error for a change that hits a full queue names the limit', async () => {
    http.member.refusal = 'MUSTER_OVERLOADED'
    const { status, body } = await ask('PUT', '/v2/auth/roles/r', [basic('root')], '{"role":"r"}')
    expect([status, body]).toEqual([500, expect.stringContaining('(waitingBytesMax reached)')])
  })

  test('an oversized body gets 413', async () => {
    const long = `{"role":"r","permissions":{"kv":{"read":["${'x'.repeat(1024 * 1024)}"]}}}`
    const { status, body } = await ask('PUT', '/v2/auth/roles/r', [basic('root')], long)
    expect([status, body]).toEqual([413, '{"message":"auth: The request body is too large"}'])
  })

  test('a body gets a retryable 503, not 413, when too many bodies are in flight', async () => {
    const whole = '{"role":"r"}'.padEnd(1024 * 1024)
    const text = requestText('PUT', '/v2/auth/roles/r', whole, [basic('root')])
    const answers = Array.from({ length: 17 }, async () => (await http.connect()).send(text.slice(0, -1)).answer())
    const { status, body } = parseAnswer(await Promise.any(answers))
    expect([status, body]).toEqual([503, '{"message":"auth: Too many request bodies at a time"}'])
    expect((await ask('PUT', '/v2/auth/roles/r', [basic('root')], '{"role":"r"}')).status).toBe(201)
  })

  test('a role whose stored record would be too large gets 413', async () => {
    const long = `{"role":"r","permissions":{"kv":{"read":["${'x'.repeat(300 * 1024)}"]}}}`
    const { status, body } = await ask('PUT', '/v2/auth/roles/r', [basic('root')], long)
    expect([status, body]).toEqual([413, '{"message":"auth: The record is too large"}'])
  })

  test('a full password queue gives error code 300 on the keys API and status 503 on the auth API', async () => {
    slowDownHashes()
    await http.close()
    http = await startHttp({ limits: { passwordsWaitingMax: 0 } })
    setUp()
    const connection = await http.connect()
    connection.send(requestText('GET', '/v2/keys/al', undefined, [basic('al')]))
    const keys = await ask('GET', '/v2/keys/al', [basic('al', 'other')])
    expect([keys.status, JSON.parse(keys.body).cause]).toEqual([
      500,
      'etcdserver: too many requests (passwordsWaitingMax reached)',
    ])
    const users = await ask('GET', '/v2/auth/users', [basic('root', 'other')])
    expect([users.status, users.body]).toEqual([503, '{"message":"too many passwords wait to be hashed"}'])
    expect(parseAnswer(await connection.answer()).status).toBe(404)
  })
})

describe('an empty permission pattern', () => {
  test('is accepted, matches no key and does not break the user listing', async () => {
    const role = '{"role":"e","permissions":{"kv":{"read":[""],"write":[""]}}}'
    expect((await ask('PUT', '/v2/auth/roles/e', [basic('root')], role)).status).toBe(201)
    put(putUser({ user: 'al', hash: hashes['al'] as string, roles: ['e', ''] }))
    for (const target of ['/v2/keys', '/v2/keys/', '/v2/keys?recursive=true']) {
      expect((await ask('GET', target, [basic('al')])).status).toBe(401)
    }
    expect((await ask('GET', '/v2/auth/users', [basic('root')])).body).toContain('{"user":"al","roles":[{"role":"e"')
  })
})

describe('access control outside /v2/keys', () => {
  test('etcd 0.4 locks use the permissions of their underlying keys', async () => {
    expect((await ask('POST', '/mod/v2/lock/l?value=v&ttl=10')).status).toBe(401)
    expect((await ask('GET', '/mod/v2/lock/l', [basic('al')])).status).toBe(401)
    expect((await ask('POST', '/mod/v2/lock/l?value=v&ttl=10', [basic('root')])).status).toBe(200)
    put(putRole({ role: 'guest', permissions: { kv: { read: ['/_etcd/mod/lock/*'], write: [] } } }))
    expect((await ask('GET', '/mod/v2/lock/l')).status).toBe(200)
  })

  test('only root may export', async () => {
    expect((await ask('GET', '/muster/v1/export')).status).toBe(401)
    expect((await ask('GET', '/muster/v1/export', [basic('al')])).status).toBe(401)
    expect((await ask('GET', '/muster/v1/export', [basic('root')])).status).toBe(200)
  })

  test('users and roles whose names start with an underscore are listed, so that root sees all permissions', async () => {
    put(
      putUser({ user: '_hid', hash: '', roles: null }),
      putRole({ role: '_hid', permissions: { kv: { read: [], write: [] } } }),
    )
    expect((await ask('GET', '/v2/auth/users', [basic('root')])).body).toContain('{"user":"_hid"}')
    expect((await ask('GET', '/v2/auth/roles', [basic('root')])).body).toContain('{"role":"_hid"')
  })
})

test('installing a snapshot replaces the users and auth state', async () => {
  const other = new FakeMember()
  other.apply({ kind: 'auth', prevAuthIndex: 0, puts: [] })
  for (let count = 0; count < 20; count += 1) other.apply(undefined as never)
  http.member.store.install(other.store)
  expect((await ask('GET', '/v2/keys/al')).status).toBe(404)
  expect((await ask('GET', '/v2/auth/users')).body).toBe('{"users":null}\n')
})

describe('/muster/v1/user', () => {
  const said = async (...headers: string[]) => {
    const { status, body } = await ask('GET', '/muster/v1/user', headers)
    return [status, JSON.parse(body) as unknown]
  }

  test("returns the caller's user and roles, or 401 for wrong or missing credentials", async () => {
    const role = { role: 'al', permissions: { kv: { read: ['/mine'], write: null } } }
    put(putRole(role))
    expect(await said(basic('al'))).toEqual([200, { enabled: true, user: 'al', roles: [role] }])
    const refused = [401, { message: 'Insufficient credentials' }]
    expect(await said(basic('al', 'wrong'))).toEqual(refused)
    expect(await said(basic('nobody'))).toEqual(refused)
    expect(await said()).toEqual(refused)
  })

  test('returns enabled: false when auth is disabled', async () => {
    put({ key: 'enabled', value: 'false' })
    expect(await said()).toEqual([200, { enabled: false }])
  })
})
