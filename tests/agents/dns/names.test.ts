/** Tests the DNS names of registered services, queried with Node's own resolver. */
import { expect, test } from 'vitest'
import { askUdp, startDnsRig } from '../../support/dns-rig.ts'
import { eventually } from '../../support/eventually.ts'

test('a service has A, AAAA, SRV and TXT records, and the TXT record omits its attributes', async () => {
  const { resolver, announce, settled } = await startDnsRig()
  await announce('web', 'host1:web:80', { port: 8080, tags: ['v2', 'eu'], attrs: { password: 'x' }, text: 'hello' })
  await announce('web', 'six', { host: 'fd00::1', port: 8081, weight: 7, priority: 20 })
  await settled()
  expect(await resolver.resolve4('web.service.muster', { ttl: true })).toEqual([{ address: '10.0.0.5', ttl: 5 }])
  const services = await resolver.resolveSrv('web.service.muster')
  expect(services).toMatchObject([
    { name: '0a000005.addr.muster', port: 8080, priority: 10, weight: 100 },
    { name: 'fd000000000000000000000000000001.addr.muster', port: 8081, priority: 20, weight: 7 },
  ])
  expect(await resolver.resolve4(services[0]?.name ?? '')).toEqual(['10.0.0.5'])
  expect(await resolver.resolve6(services[1]?.name ?? '')).toEqual(['fd00::1'])
  expect(await resolver.resolveTxt('host1-web-80.web.service.muster')).toEqual([
    ['hello', 'id=host1:web:80', 'tags=v2,eu'],
  ])
})

test('an instance record with values too large for DNS does not affect the other instances', async () => {
  const { resolver, announce, direct, settled } = await startDnsRig()
  await announce('web', 'a', { text: 'hello' })
  const record = { host: '10.0.0.6', port: 81, weight: 100_000, priority: 70_000, text: 'ä'.repeat(40_000) }
  await direct.set('/services/web/_meta/b', JSON.stringify(record))
  await direct.set('/services/web/b', '10.0.0.6:81')
  await settled()
  expect(await resolver.resolveSrv('web.service.muster')).toMatchObject([
    { port: 80, priority: 10, weight: 100 },
    { port: 81, priority: 65_535, weight: 65_535 },
  ])
  expect(await resolver.resolveTxt('web.service.muster')).toEqual([['hello', 'id=a']])
})

test('names select by tag, instance id, protocol or nested directory, and are case-insensitive', async () => {
  const { resolver, announce, settled } = await startDnsRig()
  await announce('Web', 'a', { host: '10.0.0.1', tags: ['V2', 'b'] })
  await announce('Web', 'b', { host: '10.0.0.2', tags: ['v1'] })
  await announce('Web', 'u', { host: '10.0.0.3', tags: ['v1'], proto: 'udp' })
  await announce('production/api', 'p', { host: '10.0.0.4' })
  await settled()
  const found = async (name: string): Promise<string> => {
    const addresses = await resolver.resolve4(name).catch((error: NodeJS.ErrnoException) => [String(error.code)])
    return addresses.toSorted().join(' ')
  }
  expect({
    tag: await found('v2.web.service.muster'),
    otherTag: await found('v1.wEb.service.MUSTER'),
    idBeforeTag: await found('b.web.service.muster'),
    tcp: await found('_web._tcp.service.muster'),
    udp: await found('_web._udp.service.muster'),
    tagAsProtocol: await found('_web._v1.service.muster'),
    deeper: await found('api.production.service.muster'),
    above: await found('production.service.muster'),
    noTag: await found('v3.web.service.muster'),
    noService: await found('shop.service.muster'),
    otherPlace: await found('web.service.dc2.muster'),
    kinds: await found('service.muster'),
  }).toEqual({
    tag: '10.0.0.1',
    otherTag: '10.0.0.2 10.0.0.3',
    idBeforeTag: '10.0.0.2',
    tcp: '10.0.0.1 10.0.0.2',
    udp: '10.0.0.3',
    tagAsProtocol: '10.0.0.2 10.0.0.3',
    deeper: '10.0.0.4',
    above: 'ENODATA',
    noTag: 'ENOTFOUND',
    noService: 'ENOTFOUND',
    otherPlace: 'ENOTFOUND',
    kinds: 'ENODATA',
  })
})

test('services resolve under Consul-style and SkyDNS-style names', async () => {
  const { resolver, announce, settled } = await startDnsRig({ domain: 'consul,skydns.local', datacenter: 'eu1' })
  await announce('web', 'a', { port: 8080, tags: ['v2'] })
  await announce('shop', 'b', { host: '10.0.0.6' }, 'skydns2')
  await settled()
  for (const name of ['web.service.consul', 'web.service.eu1.consul', 'v2.web.service.eu1.consul', 'web.skydns.local'])
    expect(await resolver.resolve4(name), name).toEqual(['10.0.0.5'])
  for (const name of ['_web._tcp.service.consul', '_web._v2.service.eu1.consul'])
    expect(await resolver.resolveSrv(name), name).toMatchObject([{ port: 8080 }])
  expect(await resolver.resolveSrv('shop.skydns.local')).toMatchObject([{ name: 'b.shop.skydns.local', port: 80 }])
  expect(await resolver.resolve4('b.shop.skydns.local')).toEqual(['10.0.0.6'])
  await expect(resolver.resolve4('web.service.muster')).rejects.toMatchObject({ code: 'EREFUSED' })
})

test('an A query returns only the lowest priority, shuffled by weight, while SRV returns all instances', async () => {
  const { resolver, announce, settled } = await startDnsRig()
  await announce('db', 'a', { host: '10.0.0.1', weight: 300 })
  await announce('db', 'b', { host: '10.0.0.2', weight: 100 })
  await announce('db', 'none', { host: '10.0.0.3', weight: 0 })
  await announce('db', 'reserve', { host: '10.0.0.4', priority: 20 })
  await settled()
  const firsts = new Map<string, number>()
  for (let asked = 0; asked < 400; asked += 1) {
    const addresses = await resolver.resolve4('db.service.muster')
    expect(addresses.toSorted()).toEqual(['10.0.0.1', '10.0.0.2'])
    firsts.set(addresses[0] as string, (firsts.get(addresses[0] as string) ?? 0) + 1)
  }
  // 300 are expected; 60 less or more are seven standard deviations.
  expect(firsts.get('10.0.0.1')).toBeGreaterThan(240)
  expect(firsts.get('10.0.0.1')).toBeLessThan(360)
  expect(await resolver.resolveSrv('db.service.muster')).toHaveLength(4)
})

test('an instance that turns critical is omitted from answers immediately', async () => {
  const { resolver, announce, settled, direct } = await startDnsRig()
  await announce('web', 'a', { host: '10.0.0.1' })
  await announce('web', 'b', { host: '10.0.0.2' })
  await settled()
  expect(await resolver.resolve4('web.service.muster')).toHaveLength(2)
  await direct.delete('/services/web/a')
  await announce('web', 'a', { host: '10.0.0.1', status: 'critical' })
  await settled()
  expect(await resolver.resolve4('web.service.muster')).toEqual(['10.0.0.2'])
})

test('answers from cached data while the store is unreachable, even for names never queried before', async () => {
  const { resolver, announce, settled, direct, takeStoreAway, bringStoreBack } = await startDnsRig()
  await announce('web', 'a', { tags: ['v2'] })
  await settled()
  await eventually('the records to be read ahead', async () => (await resolver.resolveTxt('web.service.muster')).length)
  takeStoreAway()
  expect(await resolver.resolve4('v2.web.service.muster')).toEqual(['10.0.0.5'])
  await direct.delete('/services/web/a')
  expect(await resolver.resolve4('web.service.muster')).toEqual(['10.0.0.5'])
  bringStoreBack()
  await eventually('the change', () =>
    resolver.resolve4('web.service.muster').then(
      () => false,
      (error: NodeJS.ErrnoException) => error.code === 'ENODATA',
    ),
  )
})

test('every ancestor of an existing name returns NOERROR, even with dots and underscores in labels', async () => {
  const { port, announce, direct, settled } = await startDnsRig({
    domain: 'muster,in.deep.muster',
    datacenter: 'eu.west',
  })
  await announce('shop.example.com', 'host.lan:shop', { tags: ['v1.2.3', '_x._y'] })
  await announce('team/prod/api', 'a')
  await direct.set('/skydns/muster/far/east/_tcp/_http/deep/a', '{"host":"10.0.0.7"}')
  await direct.set('/skydns/muster/_udp/plain/_dns/a', '{"host":"10.0.0.7"}')
  await direct.set('/skydns/muster/_dmarc', '{"host":"10.0.0.7"}')
  await settled()
  const missing: string[] = []
  for (const name of [
    'v1.2.3.shop.example.com.service.eu.west',
    '_x._y.shop.example.com.service',
    'host.lan:shop.shop.example.com',
    '_api._tcp.prod.team.service',
    '_api._tcp.prod.team',
    'api.prod.team.in.deep',
    '0a000005.addr',
    'ns.dns',
    'a.deep._http._tcp.east.far',
    'a._dns.plain._udp',
    '_dmarc',
  ]) {
    const labels = `${name}.muster`.split('.')
    expect((await askUdp(port, labels.join('.'), 'A')).answers, name).toHaveLength(1)
    for (const above of labels.map((_, at) => labels.slice(at).join('.'))) {
      if ((await askUdp(port, above, 'A')).rcode !== 'NOERROR') missing.push(above)
    }
  }
  expect(missing).toEqual([])
  for (const name of ['4.shop.example.com.service', 'org.service', 'west.far', 'b.plain._udp']) {
    expect((await askUdp(port, `${name}.muster`, 'A')).rcode, name).toBe('NXDOMAIN')
  }
})

test('the zone has an NS record that resolves to the address that received the query', async () => {
  const { resolver, settled } = await startDnsRig()
  await settled()
  expect(await resolver.resolveNs('muster')).toEqual(['ns.dns.muster'])
  expect(await resolver.resolve4('ns.dns.muster')).toEqual(['127.0.0.1'])
})
