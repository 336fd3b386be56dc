/**
 * Tests that a lagging member catches up before it denies a request. A member that cannot catch up returns an error that makes the client
 * try another member.
 */
import { expect, onTestFinished, test, vi } from 'vitest'
import { createFollowedStore } from '../../../src/agents/dns/followed-store.ts'
import { DnsServer } from '../../../src/agents/dns/server.ts'
import { resolveDnsSettings } from '../../../src/agents/dns/settings.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { putsToSecureCluster } from '../../../src/auth/enable.ts'
import { AuthRecords } from '../../../src/auth/records.ts'
import { hashToken, newToken } from '../../../src/auth/token-text.ts'
import { AuthCatchUp } from '../../../src/http/access/catch-up.ts'
import { KeyIndexes } from '../../../src/server/catalog/key-indexes.ts'
import { MemberCatalog } from '../../../src/server/catalog/member-catalog.ts'
import { FeatureLevel } from '../../../src/store/commands/feature-level.ts'
import { resolverAt } from '../../support/dns-rig.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { startHttp } from '../../support/http-member.ts'
import { clientOf } from '../../support/odd-server.ts'
import { command } from '../../support/store-rig.ts'

const basic = (login) => `Basic ${btoa(login)}`
const both = (...patterns) => ({ kv: { read: patterns, write: patterns } })

async function startMember() {
  const member = new FakeMember()
  member.apply({ kind: 'raiseLevel', to: FeatureLevel.access })
  const catalog = new MemberCatalog(member.store, { spareBytes: 2 ** 20, onTruncated: () => {} })
  const http = await startHttp(
    { consul: { catalog, keyIndexes: new KeyIndexes(member.store), datacenter: 'dc1' }, legacyEndpoints: true },
    member,
  )
  onTestFinished(() => http.close().then(() => catalog.drop()))
  const url = `http://127.0.0.1:${http.port}`
  const send = (authorization, method, path, body) =>
    fetch(url + path, { method, headers: { authorization }, body: body && JSON.stringify(body) })
  return { ...http, url, send }
}

/** The follower lacks the last changes until it asks for a confirmation, and gets one only while it knows a leader. */
async function start() {
  const [leader, follower] = [await startMember(), await startMember()]
  const log = vi.spyOn(leader.member, 'apply').mock.calls
  const replicate = () => log.splice(0).map(([entry]) => follower.member.apply(entry))
  follower.member.checkLeader = (done) => {
    if (follower.member.knowsLeader) replicate()
    done(follower.member.knowsLeader)
  }
  const root = newToken()
  const puts = putsToSecureCluster(
    new AuthRecords(() => leader.member.store.auth),
    { hash: hashToken(root), sinceMs: 0 },
    0,
  )
  leader.member.apply({ kind: 'access', prevAuthIndex: 0, puts })
  leader.member.apply(command.set('/services/web/a', '10.0.0.5:80'))
  const put = async (kind, body) =>
    expect((await leader.send(`Bearer ${root}`, 'PUT', `/v2/auth/${kind}s/${body[kind]}`, body)).ok).toBe(true)
  await put('role', { role: 'app', permissions: both('/old') })
  await put('role', { role: 'names', permissions: both('/services*') })
  await put('user', { user: 'al', password: 'a', roles: ['app'] })
  await put('user', { user: 'bo', password: 'old', roles: ['names'] })
  replicate()
  await put('user', { user: 'al', grant: ['root'] })
  await put('user', { user: 'bo', password: 'new' })
  await put('user', { user: 'cy', password: 'c', roles: ['names'] })
  await put('role', { role: 'guest', grant: both('/services*') })
  const { token } = await (await leader.send(`Bearer ${root}`, 'POST', '/muster/v1/tokens', { user: 'al' })).json()
  follower.member.knowsLeader = false
  const logins = { token: `Bearer ${token}`, right: basic('al:a'), password: basic('bo:new'), user: basic('cy:c') }
  return { leader, follower, logins }
}

test.each([
  ['token', 'GET', '/v2/keys/services'],
  ['token', 'GET', '/metrics'],
  ['token', 'GET', '/v1/catalog/services'],
  ['password', 'GET', '/muster/v1/user'],
  ['user', 'GET', '/v2/keys/services'],
  ['right', 'PUT', '/v2/keys/services/web/a'],
  ['right', 'GET', '/v2/auth/users'],
  ['right', 'GET', '/v1/health/service/web?stale'],
  ['right', 'GET', '/v1/kv/services/web/a?stale'],
  ['right', 'GET', '/muster/v1/events?key=/services'],
  ['right', 'POST', '/mod/v2/lock/job?ttl=5'],
  ['right', 'POST', '/muster/v1/renew', { keys: ['/old', '/new'], ttl: 5 }],
])('a lagging member does not deny a request that depends on a new %s: %s %s', async (login, ...request) => {
  const { follower, logins } = await start()
  const cutOff = await follower.send(logins[login], ...request)
  expect([cutOff.status, cutOff.headers.get('x-muster-login')]).toEqual([500, 'unconfirmed'])
  expect(await cutOff.text()).toContain('MUSTER_ACCESS_UNCONFIRMED')
  follower.member.knowsLeader = true
  const lagging = await follower.send(logins[login], ...request)
  await lagging.body.cancel()
  expect(lagging.status).toBe(200)
})

test('without a leader a prefix that a known user may not read looks empty, and is marked as stale and unconfirmed', async () => {
  const { follower, logins } = await start()
  const read = async (login) => {
    const { status, headers } = await follower.send(logins[login], 'GET', '/v1/kv/services/?recurse&stale')
    return [status, headers.get('x-consul-effective-consistency'), headers.get('x-muster-login')]
  }
  expect(await read('right')).toEqual([404, 'stale', 'unconfirmed'])
  expect(await read('user')).toEqual([500, null, 'unconfirmed'])
  follower.member.knowsLeader = true
  expect(await read('right')).toEqual([200, 'stale', null])
})

test('a lagging member does not deny a new guest permission on the fast path, but user routes still return 401', async () => {
  const { follower } = await start()
  expect((await follower.ask('GET', '/muster/v1/user')).status).toBe(401)
  expect((await follower.ask('GET', '/v2/keys/services/web/a')).status).toBe(500)
  follower.member.knowsLeader = true
  expect((await follower.ask('GET', '/v2/keys/services/web')).status).toBe(200)
  expect((await follower.ask('GET', '/v2/keys/other')).status).toBe(401)
})

test('the client sends a non-idempotent write to the next member if the first cannot confirm the login', async () => {
  const { leader, follower } = await start()
  const client = clientOf([follower.url, leader.url], { auth: 'cy:c', order: 'given' })
  expect(await client.request('GET', '/version')).toMatchObject({ endpoint: follower.url })
  await client.create('/services/web/b', '10.0.0.6:80')
})

test('the DNS server starts without a leader, even if its user may not read /skydns', async () => {
  const { follower } = await start()
  const server = await DnsServer.open(
    resolveDnsSettings({ listen: '127.0.0.1:0' }),
    createFollowedStore(clientOf([follower.url], { auth: 'bo:old' }), '/services', SILENT_LOG),
    SILENT_LOG,
  )
  onTestFinished(() => server.close())
  await expect.poll(() => resolverAt(server.addresses[0].port).resolve4('web.service.muster')).toEqual(['10.0.0.5'])
})

test('pending denials share one quorum read that starts after them, and a stale member starts no read', async () => {
  const reads = []
  const freshness = { isStale: false }
  const catchUp = new AuthCatchUp({ freshness, checkLeader: (done) => reads.push(done) })
  const first = catchUp.confirm()
  await expect.poll(() => reads.length).toBe(1)
  const others = Promise.all(Array.from({ length: 1000 }, () => catchUp.confirm()))
  reads[0](true)
  await expect.poll(() => reads.length).toBe(2)
  reads[1](false)
  freshness.isStale = true
  expect([await first, ...new Set(await others), await catchUp.confirm(), reads.length]).toEqual([
    true,
    false,
    false,
    2,
  ])
})
