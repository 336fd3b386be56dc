/** Tests that a malformed record does not break responses about other instances, in any consumer of the catalog. */
import { decode } from 'dns-packet'
import { expect, onTestFinished, test, vi } from 'vitest'
import { BackendPool } from '../../src/agents/ambassador/pool.ts'
import { AddressResolver } from '../../src/agents/dns/addresses.ts'
import { createFollowedStore } from '../../src/agents/dns/followed-store.ts'
import { DnsServer } from '../../src/agents/dns/server.ts'
import { resolveDnsSettings } from '../../src/agents/dns/settings.ts'
import { SILENT_LOG } from '../../src/agents/log.ts'
import { formatAddress } from '../../src/catalog/names.ts'
import { readAllServices } from '../../src/catalog/read-services.ts'
import { parseRecord } from '../../src/catalog/record.ts'
import { MusterClient } from '../../src/entry/client.ts'
import { startServer } from '../../src/entry/server.ts'
import { askConsul } from '../support/consul-rig.ts'
import { overTcp, questionPacket } from '../support/dns-rig.ts'
import { oddKeys } from '../support/malformed-records.ts'
import { cases } from '../support/search.ts'

/** What a client with 32-bit integers and strict strings cannot take. */
function undecodable(value) {
  if (typeof value === 'number') return value === (value | 0) ? [] : [value]
  if (typeof value === 'string') return value.isWellFormed() ? [] : [value]
  return Object.entries(value ?? {})
    .flat()
    .flatMap(undecodable)
}

test('the Consul API, the client, metrics and DNS still return valid output when some records are malformed', async () => {
  const server = await startServer()
  onTestFinished(() => server.stop())
  const client = new MusterClient({ endpoints: [server.url] })
  onTestFinished(() => client.close())
  for (const [path, value] of await oddKeys(80, cases(200))) await client.set(path, value)
  const describe = (tags) =>
    client.set('/services/web/_meta/good', JSON.stringify({ host: '10.0.0.5', port: 81, priority: 0, tags }))
  await describe([])
  await client.set('/services/web/good', '10.0.0.5:81')

  const names = Object.keys((await askConsul(server.url, 'catalog/services')).body)
  const ofEach = names.map((name) => `health/service/${encodeURIComponent(name)}`)
  for (const path of ['catalog/services', 'catalog/nodes', 'catalog/service/web', 'health/state/any', ...ofEach]) {
    const { status, body } = await askConsul(server.url, path)
    expect([status, undecodable(body)], path).toEqual([200, []])
  }
  const { body } = await askConsul(server.url, 'health/service/web')
  const addresses = body.map(({ Service }) => formatAddress({ host: Service.Address, port: Service.Port }))
  expect([...new Set(addresses)].sort()).toEqual(['10.0.0.5:81', '127.0.0.1:80'])

  const { services } = await readAllServices(client, {}, {})
  expect(undecodable([...services])).toEqual([])
  expect(services.get('web').map(({ id }) => id)).toContain('good')

  const lines = (await (await fetch(`${server.url}/metrics`)).text()).split('\n')
  expect(lines.filter((line) => !/^(#.*|\w+(\{(\w+="([^"\\]|\\[n"\\])*",?)*\})? \S+|)$/.test(line))).toEqual([])

  const dns = await DnsServer.open(
    resolveDnsSettings({ listen: '127.0.0.1:0' }),
    createFollowedStore(client, '/services', SILENT_LOG),
    SILENT_LOG,
  )
  onTestFinished(() => dns.close())
  const ask = async (type) =>
    decode(await overTcp(dns.addresses[0].port, questionPacket('web.service.muster', type))).answers.map(
      ({ data }) => `${data.target ?? data}`,
    )
  await expect.poll(() => ask('A')).toContain('10.0.0.5')
  expect([...new Set(await ask('SRV'))].sort()).toEqual(['0a000005.addr.muster', '7f000001.addr.muster'])
  for (const tag of ['v1', 'v2']) {
    await describe([tag])
    await expect.poll(() => ask('TXT')).toContain(`id=good,tags=${tag}`)
  }
})

test('the ambassador balances load again once huge weights are corrected', () => {
  const pool = new BackendPool('round-robin', 1000)
  const weigh = (weight) =>
    pool.replace(['a', 'b'].map((id) => parseRecord('web', id, JSON.stringify({ host: id, port: 80, weight }))))
  const next = () => pool.choose(0, new Set(), 0).id
  weigh(1e20)
  next()
  weigh(1)
  expect(new Set(Array.from({ length: 6 }, next)).size).toBe(2)
})

test('a hanging DNS lookup of one host does not block the addresses of the other hosts', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const addresses = new AddressResolver({ isAuthoritative: () => false, resolveExternal: () => new Promise(() => {}) })
  const endpoints = ['hangs.test', '10.0.0.5'].map((host) => ({ host, weight: 1, priority: 1, ttl: 1 }))
  const set = addresses.addressRecords({ endpoints, usesPriorities: true }, 4)
  await vi.advanceTimersByTimeAsync(1000)
  expect((await set).count).toBe(1)
})
