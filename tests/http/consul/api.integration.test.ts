/** Tests the Consul API on one member: listings, unsupported requests, blocking queries and access control. */

import { expect, onTestFinished, test, vi } from 'vitest'
import type { ServiceInstance } from '../../../src/catalog/record.ts'
import type { HttpLimits } from '../../../src/http/limits.ts'
import { MemberCatalog } from '../../../src/server/catalog/member-catalog.ts'
import { FILTERED, FILTERS } from '../../support/consul-filters.ts'
import { askConsul, idsOf, instanceKeys, ttlOf } from '../../support/consul-rig.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { startHttp } from '../../support/http-member.ts'
import { startWithUsersOn } from '../../support/users-on.ts'

async function rig(limits: Partial<HttpLimits> = {}) {
  const member = new FakeMember()
  const catalog = new MemberCatalog(member.store, { spareBytes: 2 ** 20, onTruncated: () => {} })
  const http = await startHttp({ consul: { catalog, datacenter: 'dc1' }, limits }, member)
  onTestFinished(() => http.close().then(() => catalog.drop()))
  return {
    ...http,
    catalog,
    get: (target: string, init?: RequestInit) => askConsul(`http://127.0.0.1:${http.port}`, target, init),
    announce: (name: string, id: string, more?: Partial<ServiceInstance>) => {
      for (const { path, value } of instanceKeys(name, id, more)) {
        member.apply({ kind: 'set', path, value, dir: false, ttl: ttlOf(30), refresh: false })
      }
    },
    waiting: (count: number) => eventually(`${count} to wait`, () => http.server.watchers === count),
  }
}

test("maps tags, attributes, weights, statuses and reasons to Consul's fields, and filters by tag and status", async () => {
  const { get, announce } = await rig()
  announce('web', 'a', { tags: ['V2', 'eu'], attrs: { team: 'shop' }, weight: 7, agent: 'host1' })
  announce('web', 'b', { tags: ['v2'], status: 'warning' })
  announce('web', 'c', { status: 'critical', check: 'GET /health', reason: 'status 503', since: 'noon' })
  announce('web', 'd', { status: 'draining', reason: 'new kernel' })
  announce('team/api', 'a')
  expect((await get('catalog/services')).body).toEqual({ web: ['V2', 'eu', 'v2'], 'team/api': [] })
  const service = { Tags: ['V2', 'eu'], Address: '10.0.0.5', Port: 80, Meta: { team: 'shop' }, Weights: { Passing: 7 } }
  expect((await get('health/service/web')).body).toMatchObject([
    { Node: { Node: 'host1', Datacenter: 'dc1' }, Service: service, Checks: [{ Status: 'passing' }] },
    { Node: { Node: '10.0.0.5' }, Checks: [{ Status: 'warning' }] },
    { Checks: [{ Status: 'critical', Name: 'GET /health', Output: 'status 503', Notes: 'critical since noon' }] },
    { Checks: [{ Status: 'critical', CheckID: '_service_maintenance:d', Notes: 'new kernel' }] },
  ])
  const filtered = [
    'passing',
    'passing=false',
    'tag=v2',
    'tag=v2&tag=eu',
    'tag=v3',
    'tag=&filter=&ns=default&pretty&near=_agent',
  ]
  const ids = await Promise.all(filtered.map((query) => get(`health/service/web?${query}`).then(idsOf)))
  expect(ids).toEqual(['a', 'a b c d', 'a b', 'a', '', 'a b c d'])
  expect((await get('catalog/service/web?tag=eu')).body).toMatchObject([
    { ServiceID: 'a', ServiceMeta: { team: 'shop' } },
  ])
  expect((await get('health/state/critical')).body).toMatchObject([{ ServiceID: 'c' }, { ServiceID: 'd' }])
  expect((await get('health/state/any')).body).toHaveLength(5)
  expect((await get('catalog/nodes')).body).toMatchObject([{ Node: 'host1' }, { Node: '10.0.0.5' }])
  for (const name of ['team/api', 'team%2Fapi']) expect(idsOf(await get(`health/service/${name}`))).toBe('a')
  expect(await get('health/service/none')).toMatchObject({ status: 200, body: [] })
})

test('rejects unsupported or invalid parameters and endpoints with an explanation', async () => {
  const { get } = await rig()
  for (const [target, status, sentence] of [
    ['health/service/web?filter=Service.Port==1', 400, /"filter".*ServiceTags.*Service.Port/],
    ['health/service/web?node-meta=a:b', 400, /"node-meta"/],
    ['health/service/web?constructor', 400, /"constructor".*leave it out/],
    ['health/service/web?dc=dc2', 400, /no datacenter "dc2"/],
    ['health/service/web?wait=5', 400, /30s or 5m/],
    ['health/service/web?index=-1', 400, /X-Consul-Index/],
    ['health/service/web?passing=maybe', 400, /true or false/],
    ['health/service/web?stale&consistent', 400, /contradict/],
    ['catalog/service/web?passing', 400, /health\/service/],
    ['catalog/services?tag=v2', 400, /"tag"/],
    ['health/service/', 400, /name of the service/],
    ['health/state/fine', 400, /any, passing/],
    ['health/connect/web', 501, /health\/service/],
  ] as const) {
    expect(await get(target), target).toMatchObject({ status, body: expect.stringMatching(sentence) })
  }
  for (const [target, sentence] of [
    ['catalog/register', /muster register/],
    ['session/create', /muster lock/],
  ] as const) {
    const answer = await get(target, { method: 'PUT', body: '{}' })
    expect(answer, target).toMatchObject({ status: 501, body: expect.stringMatching(sentence) })
  }
  expect((await get('keys/a')).status).toBe(404)
})

test('a blocking query returns when its service changes, and ignores heartbeats and other services', async () => {
  const { get, announce, member, waiting } = await rig()
  announce('web', 'a')
  const { index } = await get('health/service/web')
  const blocked = ['web', 'web', 'later'].map((name) => get(`health/service/${name}?index=${index}`))
  await waiting(3)
  const all = get(`health/state/any?index=${index}`)
  await waiting(4)
  member.apply({ kind: 'set', path: '/services/web/a', value: '', dir: false, ttl: ttlOf(60), refresh: true })
  expect(member.store.tree.find('/services/web/a')?.deadlineMs).toBe(member.elapsedMs + 60_000)
  announce('web', 'a')
  announce('other', 'a')
  expect((await all).body).toHaveLength(2)
  expect(await get(`health/service/web?index=${index}&wait=20ms`)).toMatchObject({ index })
  announce('web', 'b')
  const changedAt = member.storeIndex
  announce('later', 'c')
  const answers = await Promise.all(blocked)
  expect(answers.map(idsOf)).toEqual(['a b', 'a b', 'c'])
  expect(answers.map((answer) => answer.index)).toEqual([changedAt, changedAt, member.storeIndex])
})

test("accepts another member's index, returns at once for a future index, and needs a leader only for fresh reads", async () => {
  const { get, announce, member } = await rig()
  announce('web', 'a')
  const { index } = await get('health/service/web')
  announce('other', 'a')
  expect((await get(`health/service/web?index=${member.storeIndex}&wait=1ms`)).index).toBe(member.storeIndex)
  expect((await get('health/service/web?index=99999&stale')).index).toBe(index)
  member.knowsLeader = false
  member.refusal = 'MUSTER_NO_LEADER'
  member.freshness = { ageMs: 2500, isStale: false }
  const { status, headers } = await get('health/service/web?max_stale=3s')
  expect([status, headers.get('x-consul-lastcontact'), headers.get('x-consul-effective-consistency')]).toEqual([
    200,
    '2500',
    'stale',
  ])
  const answer = await get('health/service/web')
  expect([idsOf(answer), answer.headers.get('x-consul-knownleader')]).toEqual(['a', 'false'])
  for (const query of ['consistent', 'max_stale=1s']) expect((await get(`catalog/services?${query}`)).status).toBe(500)
  expect((await get('status/leader')).body).toBe('')
})

test('limits blocking queries and response size, drops disconnected clients, and responds to the rest on shutdown', async () => {
  const { get, announce, waiting, server, member } = await rig({ watchersMax: 2, catalogBytesMax: 5_000 })
  for (let at = 0; at < 20; at += 1) announce('large', `${at}`)
  expect((await get('health/service/large')).status).toBe(503)
  const query = `health/service/web?index=${member.storeIndex}`
  const over = new AbortController()
  const [staying, leaving] = [get(query), get(query, { signal: over.signal }).catch(() => 'left')]
  await waiting(2)
  expect((await get(query)).status).toBe(429)
  over.abort()
  await waiting(1)
  await server.close(10_000)
  expect([(await staying).status, await leaving]).toEqual([200, 'left'])
})

test('lists only the services that the user may read, and a blocking query returns when access is revoked', async () => {
  const { url, as } = await startWithUsersOn(['/services/web/*'])
  const root = as('root:r')
  for (const name of ['web', 'secret']) await root.set(`/services/${name}/a`, '10.0.0.5:80')
  const get = (target: string, headers: Record<string, string> = {}) => askConsul(url, target, { headers })
  const token = { 'X-Consul-Token': 'al:a' }
  expect((await get('catalog/services?token=al%3Aa')).body).toEqual({ web: [] })
  expect((await get('catalog/services?token=al:wrong', token)).status).toBe(403)
  for (const headers of [token, { Authorization: 'Bearer al:a' }, { Authorization: `Basic ${btoa('al:a')}` }]) {
    expect((await get('catalog/services', headers)).body).toEqual({ web: [] })
  }
  expect((await get('health/state/any', token)).body).toMatchObject([{ ServiceName: 'web' }])
  expect((await get('health/service/secret', token)).body).toEqual([])
  expect(idsOf(await get('health/service/secret', { 'X-Consul-Token': 'root:r' }))).toBe('a')
  expect((await get('catalog/services')).body).toEqual({})
  for (const wrong of ['al:b', 'a-token-of-consul']) {
    expect((await get('catalog/services', { 'X-Consul-Token': wrong })).status).toBe(403)
  }
  const answerAfter = async (removed: string) => {
    const { index } = await get('health/service/web', token)
    const blocked = get(`health/service/web?index=${index}`, token)
    await eventually('it to wait', async () =>
      /^etcd_debugging_store_watchers 1$/m.test(await (await fetch(`${url}/metrics`)).text()),
    )
    await root.request('DELETE', `/v2/auth/${removed}`)
    return blocked
  }
  expect(await answerAfter('roles/part')).toMatchObject({ status: 200, body: [] })
  expect(await answerAfter('users/al')).toMatchObject({ status: 403 })
})

test('the filter parameter selects by name, tag and metadata on every listing', async () => {
  const { get, announce } = await rig()
  for (const [id, more] of Object.entries(FILTERED)) announce('web', id, more)
  announce('db', 'x')
  const ask = (path: string, filter: string) => get(`${path}?filter=${encodeURIComponent(filter)}`)
  // At once: equal queries share a body, and these must not.
  const answers = await Promise.all(FILTERS.map(([filter]) => ask('health/service/web', filter)))
  expect(answers.map((answer, at) => [FILTERS[at][0], answer.status === 400 ? 'error' : idsOf(answer)])).toEqual(
    FILTERS,
  )
  expect((await ask('catalog/services', 'ServiceMeta.team == ads')).body).toEqual({ web: ['v2'] })
  for (const path of ['catalog/service/web', 'health/checks/web', 'health/state/any']) {
    expect((await ask(path, 'eu in ServiceTags')).body).toMatchObject([{ ServiceID: 'a' }])
  }
  expect((await ask('catalog/nodes', 'Node == other')).body).toEqual([])
  for (const filter of [
    'ServiceName matches "w.*"',
    'ServiceTags is empty',
    '('.repeat(4000),
    `Node == ${'x'.repeat(5000)}`,
  ]) {
    expect((await ask('catalog/services', filter)).status).toBe(400)
  }
})

test('blocking queries that wake together all get consistent results, even beyond inFlightMax', async () => {
  const { get, announce, waiting } = await rig({ inFlightMax: 1 })
  announce('web', 'a')
  const { index } = await get('health/service/web')
  const answers = []
  for (const count of [1, 2, 3]) {
    answers.push(get(`health/service/web?index=${index}`))
    await waiting(count)
  }
  announce('web', 'b')
  for (const { headers } of await Promise.all(answers))
    expect(headers.get('x-consul-effective-consistency')).toBe('consistent')
})

test.for([1, 200])(
  'caches the response for an unchanged service of %i instances, and reflects every change at once',
  async (size) => {
    const { get, announce, catalog } = await rig()
    for (let id = 0; id < size; id++) announce('web', `i${id}`)
    const passing = async () => (await get('health/service/web?passing')).body
    const first = await passing()
    const read = vi.spyOn(catalog.service('web').instances[0], 'read')
    announce('other', 'a')
    announce('web', 'i0')
    expect([await passing(), read.mock.calls]).toEqual([first, []])
    expect((await get('health/state/critical')).body).toEqual([])
    announce('web', 'i0', { status: 'critical' })
    expect([(await passing()).length, (await get('health/state/critical')).body.length]).toEqual([size - 1, 1])
    catalog.drop()
    announce('web', 'i0')
    expect([(await passing()).length, (await get('health/state/critical')).body.length]).toEqual([size, 0])
  },
)
