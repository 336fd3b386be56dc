/** Tests the Consul API on real members: with the `consul` npm package, across a failover, and against the real Consul. */
import Consul from 'consul'
import { expect, onTestFinished, test } from 'vitest'
import type { ServiceInstance } from '../../../src/catalog/record.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { startServer } from '../../../src/entry/server.ts'
import { startCluster } from '../../support/cluster.ts'
import { askConsul, idsOf, instanceKeys } from '../../support/consul-rig.ts'
import { eventually } from '../../support/eventually.ts'
import { isInstalled } from '../../support/installed.ts'
import { startConsul } from '../../support/real-consul.ts'

async function announce(urls: readonly string[], name: string, id: string, more?: Partial<ServiceInstance>) {
  await using client = new MusterClient({ endpoints: urls })
  for (const { path, value } of instanceKeys(name, id, more)) await client.set(path, value, { ttl: 300 })
}

async function startOne(): Promise<string> {
  const server = await startServer()
  onTestFinished(() => server.stop())
  return server.url
}

test('the consul npm package lists and watches services', async () => {
  const url = await startOne()
  const consul = new Consul({ host: '127.0.0.1', port: Number(new URL(url).port) })
  await announce([url], 'web', 'a', { tags: ['v2'] })
  await announce([url], 'web', 'b', { status: 'critical', reason: 'status 503' })
  expect(await consul.catalog.service.list()).toEqual({ web: ['v2'] })
  expect(await consul.catalog.service.nodes({ service: 'web', tag: 'v2' })).toMatchObject([{ ServiceID: 'a' }])
  expect(await consul.health.state('critical')).toMatchObject([{ ServiceID: 'b', Output: 'status 503' }])
  expect(await consul.health.checks('web')).toHaveLength(2)
  expect(await consul.catalog.node.list()).toHaveLength(1)
  expect(await consul.catalog.datacenters()).toEqual(['dc1'])
  expect(await consul.status.peers()).toEqual([await consul.status.leader()])
  expect(await consul.agent.self()).toMatchObject({ Config: { Datacenter: 'dc1' } })
  const seen: unknown[] = []
  const watch = consul.watch({ method: consul.health.service, options: { service: 'web', passing: true } })
  onTestFinished(() => watch.end())
  watch.on('change', (body) => seen.push(idsOf({ body }))).on('error', (error) => seen.push(error))
  await expect.poll(() => seen).toEqual(['a'])
  await announce([url], 'web', 'c')
  await expect.poll(() => seen).toEqual(['a', 'a c'])
})

test("a blocking query on a follower with the leader's index ignores renewals and survives the leader's crash", async () => {
  const cluster = await startCluster()
  const leader = await cluster.leader()
  const others = (await cluster.followers()).map(({ url }) => url)
  await announce([leader.url], 'web', 'a')
  const { index } = await askConsul(leader.url, 'health/service/web')
  await cluster.client.put(leader.url, '/services/web/a', { ttl: 300, refresh: true, prevExist: true })
  await announce([leader.url], 'other', 'a')
  const blocked = others.map((url) => askConsul(url, `health/service/web?index=${index}`))
  for (const url of others)
    expect((await askConsul(url, `health/service/web?index=${index}&wait=50ms`)).index).toBe(index)
  await leader.kill()
  await announce(others, 'web', 'b')
  const answers = await Promise.all(blocked)
  expect(answers.map(idsOf)).toEqual(['a b', 'a b'])
  expect(answers[0]?.index).toBe(answers[1]?.index)
})

/** Paths and types of all fields. Maps whose names are data count as one field. */
function shapeOf(value: unknown, path = ''): readonly string[] {
  if (Array.isArray(value)) return [`${path}[]`, ...value.flatMap((each) => shapeOf(each, `${path}[]`))]
  if (typeof value !== 'object' || value === null || /(Meta|TaggedAddresses)$/.test(path))
    return [`${path} ${typeof value}`]
  return Object.entries(value).flatMap(([name, field]) => shapeOf(field, `${path}.${name}`))
}

test.skipIf(!isInstalled('consul'))(
  'responses have the same fields and status codes as the real Consul (skipped without it)',
  async () => {
    const [theirs, ours] = [await startConsul(), await startOne()]
    for (const [id, status] of [
      ['a', 'passing'],
      ['b', 'warning'],
      ['c', 'draining'],
    ] as const) {
      await announce([ours], 'web', id, { status, tags: [id], attrs: { k: 'v' } })
      const check = { TTL: '10m', Status: status === 'draining' ? 'passing' : status }
      const body = JSON.stringify({
        ID: id,
        Name: 'web',
        Address: '10.0.0.5',
        Port: 80,
        Tags: [id],
        Meta: { k: 'v' },
        Check: check,
      })
      await askConsul(theirs, 'agent/service/register', { method: 'PUT', body })
    }
    await askConsul(theirs, 'agent/service/maintenance/c?enable=true', { method: 'PUT' })
    await eventually('its catalog', async () => (await askConsul(theirs, 'health/state/critical')).body.length === 1)
    const both = (target: string) => Promise.all([ours, theirs].map((url) => askConsul(url, target)))
    const listings = [
      'catalog/service/web',
      'catalog/nodes',
      'health/service/web',
      'health/checks/web',
      'health/state/critical',
    ]
    for (const target of [...listings, 'health/service/none', 'catalog/datacenters', 'status/leader', 'status/peers']) {
      const [own, real] = (await both(target)).map(({ body }) => [...new Set(shapeOf(body))].sort())
      expect(own, target).toEqual(real)
    }
    const [own, real] = await both('agent/self')
    expect(shapeOf(own?.body.Config)).toEqual(shapeOf(real?.body.Config))
    for (const query of [
      '',
      'passing',
      'tag=B',
      'tag=a&tag=b',
      'passing=x',
      'index=x',
      'wait=5',
      'stale&consistent',
      'ns=x',
    ]) {
      const [one, other] = (await both(`health/service/web?${query}`)).map((answer) => {
        const headers = [...answer.headers.keys()].filter((name) => name.startsWith('x-consul'))
        return answer.status === 200 ? [idsOf(answer), headers] : answer.status
      })
      expect(one, query).toEqual(other)
    }
    const [services, realServices] = await both('catalog/services')
    expect(services?.body.web).toEqual(realServices?.body.web.toSorted())
  },
)
