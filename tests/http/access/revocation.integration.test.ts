/**
 * Tests a lagging member that still accepts a revoked login. The request must change nothing, and must read nothing that was written after
 * the revocation.
 */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { FENCE_ROLES_MAX } from '../../../src/auth/fence.ts'
import { hashPassword } from '../../../src/auth/password.ts'
import { putRole, putToken, putUser } from '../../../src/auth/records.ts'
import { hashToken, newToken, tokenIdOf } from '../../../src/auth/token-text.ts'
import { WRITE_ATTEMPTS_MAX } from '../../../src/http/access/permit.ts'
import { TimeSlicer } from '../../../src/http/keys/time-slicer.ts'
import { KeyIndexes } from '../../../src/server/catalog/key-indexes.ts'
import { MemberCatalog } from '../../../src/server/catalog/member-catalog.ts'
import { FeatureLevel } from '../../../src/store/commands/feature-level.ts'
import { UNCONDITIONAL_FENCE } from '../../../src/store/commands/fence.ts'
import { rights } from '../../support/auth-rig.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { requestText, startHttp } from '../../support/http-member.ts'
import { command, ttl } from '../../support/store-rig.ts'

const SECRET = 'replacement'
const TOKEN = newToken()
const TOKEN_RECORD = { id: tokenIdOf(hashToken(TOKEN)), user: 'ann', hash: hashToken(TOKEN), createdMs: 0 }
const HASH = await new Promise((done) => hashPassword(Buffer.from('pw'), (_error, hash) => done(hash)))
const BEARER = `Bearer ${TOKEN}`
const BASIC = `Basic ${btoa('ann:pw')}`

const ann = (roles, hash = HASH) => putUser({ user: 'ann', hash, roles })
const role = (name, patterns) => putRole({ role: name, permissions: rights(patterns, patterns) })
const remove = (key) => ({ key, value: undefined })
const flag = (isEnabled) => ({ key: 'enabled', value: `${isEnabled}` })

/** `before` is added to the records that every test begins with. */
const REVOCATIONS = {
  'a revoked token': { login: BEARER, revoke: remove(`tokens/${TOKEN_RECORD.id}`) },
  'an old password': { login: BASIC, revoke: ann(['app'], '') },
  'a removed user': { login: BASIC, revoke: remove('users/ann') },
  'a user who lost a role': { login: BEARER, revoke: ann([]) },
  'a role with reduced permissions': { login: BEARER, revoke: role('app', ['/other']) },
  'a removed role': { login: BASIC, revoke: remove('roles/app') },
  'a guest role with reduced permissions': { before: [role('guest', ['/*'])], revoke: role('guest', []) },
  'a guest after auth enable': { before: [flag(false)], revoke: flag(true) },
  'a removed role of a user with very many roles': {
    login: BEARER,
    before: [ann(['app', ...Array.from({ length: FENCE_ROLES_MAX }, (_, at) => `r${at}`)])],
    revoke: remove('roles/app'),
  },
}

async function start({ login, before = [] }) {
  const member = new FakeMember()
  const change = (...puts) => member.apply({ kind: 'access', prevAuthIndex: member.store.auth.index, puts })
  const set = (key, value) =>
    member.apply({ ...command.set(key, value, { ttl: ttl(1000) }), fence: UNCONDITIONAL_FENCE })
  member.apply({ kind: 'raiseLevel', to: FeatureLevel.fences })
  change(flag(true), role('app', ['/*']), ann(['app']), putToken(TOKEN_RECORD), ...before)
  set('/db', 'first')
  const revertible = set('/db', 'old').event.index
  const catalog = new MemberCatalog(member.store, { spareBytes: 2 ** 20, onTruncated: () => {} })
  const handOver = vi.fn(async () => ({ ok: true, leader: 'b2' }))
  const setLogLevel = vi.fn()
  const consul = { catalog, keyIndexes: new KeyIndexes(member.store), datacenter: 'dc1' }
  const http = await startHttp(
    { consul, cluster: { transferLeadership: handOver }, setLogLevel, requireLogin: true, legacyEndpoints: true },
    member,
  )
  onTestFinished(() => http.close().then(() => catalog.drop()))

  /** The member applies `missed` only when it next waits for the cluster. @returns what applies it earlier. */
  const fallBehind = (missed) => {
    const catchUp = vi.fn().mockImplementationOnce(missed)
    for (const name of ['write', 'quorumRead', 'checkLeader', 'openBackup', 'readHistory']) {
      const original = member[name].bind(member)
      member[name] = (...args) => {
        catchUp()
        return original(...args)
      }
    }
    return catchUp
  }
  const send = async ([method, target, body, ...headers]) => {
    const connection = await http.connect()
    const isJson = typeof body === 'object'
    const all = [
      ...headers,
      ...(login ? [`Authorization: ${login}`] : []),
      ...(isJson ? ['Content-Type: application/json'] : []),
    ]
    const text = isJson ? JSON.stringify(body).replace('"REVERTIBLE"', `${revertible}`) : body
    connection.send(requestText(method, target, text, all))
    return connection
  }
  const statusOf = async (request) => {
    const connection = await send(request)
    await connection.until('the head', (text) => text.includes('\r\n\r\n'))
    return Number(connection.text.split(' ')[1])
  }
  // The first request hashes the password, so that later ones can take the fast path.
  expect(await statusOf(['GET', '/v2/keys/db'])).toBe(200)
  return { member, change, set, fallBehind, send, statusOf, handOver, setLogLevel }
}

/** The fast path serves no browser. */
const ROUTED = 'Sec-Fetch-Site: same-origin'
const PUT = ['PUT', '/v2/keys/db', 'value=new']
const QUORUM_GET = ['GET', '/v2/keys/db?quorum=true']
const RENEW = ['POST', '/muster/v1/renew', { keys: ['/db'], ttl: 60 }]
const KEY_REQUESTS = [
  PUT,
  [...PUT, ROUTED],
  ['PUT', '/v2/keys/db', 'ttl=60&refresh=true'],
  ['POST', '/v2/keys/queue', 'value=new'],
  ['DELETE', '/v2/keys/db'],
  RENEW,
  [...RENEW, ROUTED],
  ['POST', '/muster/v1/txn', { changes: [{ action: 'set', key: '/db', value: 'new' }] }],
  ['POST', '/muster/v1/revert', { index: 'REVERTIBLE' }],
  ['POST', '/mod/v2/lock/a', 'ttl=60'],
  ['PUT', '/mod/v2/leader/a', 'ttl=60&name=x'],
  ['GET', '/mod/v2/lock/a'],
  QUORUM_GET,
  [...QUORUM_GET, undefined, ROUTED],
  ['GET', '/muster/v1/history?key=/db'],
  ['GET', '/muster/v1/history?key=/db&quorum=true'],
  ['GET', '/v1/kv/db'],
  ['GET', '/v1/kv/db?consistent'],
]
const ROOT_REQUESTS = [
  ['PUT', '/v2/auth/users/bo', { user: 'bo', password: 'b' }],
  ['DELETE', '/v2/auth/roles/app'],
  ['DELETE', '/v2/auth/enable'],
  ['GET', '/muster/v1/tokens'],
  ['POST', '/muster/v1/tokens', { user: 'ann' }],
  ['POST', '/muster/v1/access', { roles: [{ role: 'more' }] }],
  ['POST', '/muster/v1/purge', { key: '/db' }],
  ['POST', '/muster/v1/index', { to: 1000 }],
  ['POST', '/muster/v1/leader', {}],
  ['PUT', '/config/local/log', { Level: 'DEBUG' }],
  ['POST', '/v2/members', { peerURLs: ['http://b:2380'] }],
  ['PUT', '/v2/members/b2', { peerURLs: ['http://b:2380'] }],
  ['DELETE', '/v2/members/b2'],
  ['DELETE', '/v2/admin/machines/n1'],
  ['GET', '/muster/v1/snapshot'],
]
const STREAMS = [
  ['GET', '/v2/keys/db?wait=true'],
  ['GET', '/v2/keys/db?wait=true', undefined, ROUTED],
  ['GET', '/v2/keys/db?wait=true&stream=true'],
  ['GET', '/muster/v1/events?key=/db'],
]
const AS_ROOT = { ...REVOCATIONS['a revoked token'], before: [ann(['root'])] }
const titled = (requests) =>
  requests.map((request) => [request.filter((part) => typeof part === 'string').join(' '), request])

async function expectDenied(revocation, request) {
  const { member, change, fallBehind, statusOf, handOver, setLogLevel } = await start(revocation)
  let digest = ''
  fallBehind(() => {
    change(revocation.revoke)
    digest = member.store.digest()
  })
  expect(await statusOf(request)).toBe(request[1].startsWith('/v1/') ? 403 : 401)
  expect(member.store.digest()).toBe(digest)
  expect([member.store.purgeCount, member.memberChanges.asked, handOver.mock.calls, setLogLevel.mock.calls]).toEqual([
    0,
    [],
    [],
    [],
  ])
}

async function expectEnded(revocation, request) {
  const { change, set, send } = await start(revocation)
  const connection = await send(request)
  await connection.until('the head', (text) => text.includes('\r\n\r\n'))
  change(revocation.revoke)
  set('/db', SECRET)
  await connection.until('the end', (text) => text.endsWith('0\r\n\r\n') || text.includes(SECRET)).catch(() => {})
  expect(connection.text).toMatch(/^HTTP\/1.1 200/)
  expect(connection.text).not.toContain(SECRET)
}

describe('a revoked login', () => {
  test.for(titled(KEY_REQUESTS))('is denied the key request %s', ([, request]) =>
    expectDenied(REVOCATIONS['a user who lost a role'], request),
  )
  test.for(titled(ROOT_REQUESTS))('is denied the root-only request %s', ([, request]) => expectDenied(AS_ROOT, request))
  test.for(titled(STREAMS))('receives no events written after the revocation: %s', ([, request]) =>
    expectEnded(REVOCATIONS['a removed user'], request),
  )

  test.for(Object.entries(REVOCATIONS))('cannot write, read or watch: %s', async ([, revocation]) => {
    await expectDenied(revocation, PUT)
    await expectDenied(revocation, QUORUM_GET)
    await expectEnded(revocation, STREAMS[0])
  })

  test('gets no snapshot that was started after the revocation', async () => {
    const { change, fallBehind, send } = await start(AS_ROOT)
    fallBehind(() => change(AS_ROOT.revoke))
    expect(await (await send(['GET', '/muster/v1/snapshot?quorum=false'])).untilClosed()).toBe('')
  })

  test.for(['/muster/v1/export', '/v2/keys/?recursive=true', '/v2/auth/roles', '/v1/kv/?recurse&stale'])(
    'gets nothing from a listing that was queued before the revocation: %s',
    async (target) => {
      const { change, set, send } = await start(AS_ROOT)
      // Only a large listing is queued.
      for (let at = 0; at <= 1000; at += 1) set(`/${at}`, '')
      const { add } = TimeSlicer.prototype
      vi.spyOn(TimeSlicer.prototype, 'runNow').mockReturnValueOnce(false)
      vi.spyOn(TimeSlicer.prototype, 'add').mockImplementationOnce(function (work) {
        change(AS_ROOT.revoke, role(SECRET, []))
        set('/db', SECRET)
        add.call(this, work)
      })
      onTestFinished(() => void vi.restoreAllMocks())
      expect(await (await send(['GET', target, undefined, 'Connection: close'])).untilClosed()).toMatch(
        /^(HTTP\/1.1 40[13]|$)/,
      )
    },
  )

  test('loses its place in the queue of a lock', async () => {
    const { member, change, send, statusOf } = await start(AS_ROOT)
    const places = () => member.store.tree.find('/_etcd/mod/lock/a').children.size
    expect(await statusOf(['POST', '/mod/v2/lock/a', 'ttl=0'])).toBe(200)
    await send(['POST', '/mod/v2/lock/a', 'ttl=0'])
    await expect.poll(places).toBe(2)
    change(AS_ROOT.revoke)
    await expect.poll(places, { timeout: 30_000 }).toBe(1)
  })
})

describe('a valid login', () => {
  test('is not affected by changes to other users, roles and tokens', async () => {
    const { member, change, fallBehind, statusOf } = await start({ login: BEARER })
    fallBehind(() => change(role('other', []), putUser({ user: 'bo', hash: '', roles: [] }), remove('tokens/other')))
    const write = vi.spyOn(member, 'write')
    expect(await statusOf(PUT)).toBe(200)
    expect(write).toHaveBeenCalledOnce()
  })

  test.for(titled(KEY_REQUESTS.filter(([, target]) => target !== '/mod/v2/lock/a')))(
    'is served after its own role has changed: %s',
    async ([, request]) => {
      const { change, fallBehind, statusOf } = await start({ login: BEARER })
      fallBehind(() => change(role('app', ['/*', '/more'])))
      expect(await statusOf(request)).toBeLessThan(300)
    },
  )

  test('has its password checked if authentication is enabled while its write waits', async () => {
    const { change, fallBehind, statusOf } = await start({ login: BASIC, before: [flag(false)] })
    fallBehind(() => change(flag(true)))
    expect(await statusOf(PUT)).toBe(200)
  })

  test('still renews the keys that it can access after its role loses access to others', async () => {
    const { change, set, fallBehind, send } = await start({ login: BEARER })
    set('/kept', '')
    fallBehind(() => change(role('app', ['/kept'])))
    const connection = await send(['POST', '/muster/v1/renew', { keys: ['/db', '/kept'], ttl: 60 }])
    expect(await connection.answer()).toMatch(/"checksums":\[null,0\],"failed":\[\{"key":"\/db","errorCode":110/)
  })

  test('gets "too many requests" if its role changes during every write attempt', async () => {
    const { member, change, send } = await start({ login: BEARER })
    const write = vi.spyOn(member, 'write').mockImplementation((...args) => {
      change(role('app', ['/*']))
      FakeMember.prototype.write.apply(member, args)
    })
    expect(await (await send(PUT)).answer()).toMatch(/^HTTP\/1.1 500.*etcdserver: too many requests/s)
    expect(write).toHaveBeenCalledTimes(WRITE_ATTEMPTS_MAX)
  })
})
