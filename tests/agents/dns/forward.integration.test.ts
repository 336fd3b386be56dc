/** Tests forwarding to upstream DNS servers: which names are forwarded, for which clients, and what happens when no upstream responds. */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { networkInterfaces } from 'node:os'
import { decode } from 'dns-packet'
import { expect, onTestFinished, test } from 'vitest'
import { Forwarder } from '../../../src/agents/dns/forward.ts'
import { Responder } from '../../../src/agents/dns/responder.ts'
import { resolveDnsSettings } from '../../../src/agents/dns/settings.ts'
import type { Zone } from '../../../src/agents/dns/zone.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { askUdp, questionPacket, startDnsRig } from '../../support/dns-rig.ts'
import { startDns } from '../../support/dns-server.ts'

/** A name server of the test's own. */
async function upstream() {
  const dns = await startDns({
    'db.example.test': [{ address: '10.9.0.1' }, { address: '10.9.0.2' }],
    'other.example.test': [{ address: '10.9.0.3' }],
  })
  onTestFinished(() => dns.close())
  return dns.server
}

test('forwards names outside the zone upstream, and resolves the host names of services there', async () => {
  const { port, resolver, announce, settled } = await startDnsRig({ forward: await upstream() })
  await announce('db', 'a', { host: 'db.example.test', port: 5432 })
  await announce('both', 'a', { host: 'db.example.test' })
  await announce('both', 'b', { host: 'other.example.test' })
  await announce('both', 'c', { host: '10.0.0.5' })
  await settled()
  expect(await resolver.resolve4('other.example.test')).toEqual(['10.9.0.3'])
  await expect(resolver.resolve4('none.example.test')).rejects.toMatchObject({ code: 'ENOTFOUND' })
  expect(await askUdp(port, 'db.service.muster', 'A')).toMatchObject({
    flag_ra: true,
    answers: [
      { type: 'A', name: 'db.service.muster' },
      { type: 'A', name: 'db.service.muster' },
    ],
  })
  expect((await resolver.resolve4('both.service.muster')).toSorted()).toEqual([
    '10.0.0.5',
    '10.9.0.1',
    '10.9.0.2',
    '10.9.0.3',
  ])
})

test("resolves a service's host name with the system resolver when no upstream is configured", async () => {
  const { resolver, announce, settled } = await startDnsRig()
  await announce('db', 'a', { host: 'localhost' })
  await settled()
  expect(await resolver.resolve4('db.service.muster')).toEqual(['127.0.0.1'])
})

test('a name returns a CNAME for either every query type or none', async () => {
  const { port, announce, direct, settled } = await startDnsRig({ forward: await upstream() })
  await announce('db', 'a', { host: 'db.example.test' })
  await direct.set('/skydns/muster/alias', '{"host":"other.example.test"}')
  await direct.set('/skydns/muster/port', '{"host":"other.example.test","port":80}')
  await settled()
  const firstTypes = async (name: string): Promise<string> => {
    const types = ['A', 'AAAA', 'SRV', 'TXT', 'MX', 'CNAME'] as const
    const replies = await Promise.all(types.map((type) => askUdp(port, name, type)))
    return replies.map(({ answers }) => answers?.[0]?.type ?? '-').join(' ')
  }
  for (const name of ['db', 'a.db', '_db._tcp']) {
    expect(await firstTypes(`${name}.service.muster`), name).toBe('A - SRV TXT - -')
  }
  expect(await firstTypes('port.muster')).toBe('A - SRV - - -')
  expect(await firstTypes('alias.muster')).toBe('CNAME CNAME CNAME CNAME CNAME CNAME')
})

test('refuses clients outside forwardFor, and returns SERVFAIL only when every upstream has timed out', async () => {
  const silent = createSocket('udp4')
  silent.bind(0, '127.0.0.1')
  await once(silent, 'listening')
  onTestFinished(() => void silent.close())
  const address = { host: '127.0.0.1', port: silent.address().port }
  const [host = '', port] = (await upstream()).split(':')
  const zone = { domainOf: () => undefined } as unknown as Zone
  const ask = async (servers: readonly { host: string; port: number }[], from: string): Promise<number> => {
    const forwarder = new Forwarder(servers)
    onTestFinished(() => forwarder.close())
    const server = new Responder({
      zone,
      forwarder,
      settings: resolveDnsSettings({ forwardFor: 'private' }),
      log: SILENT_LOG,
    })
    const reply = await server.respond(questionPacket('db.example.test', 'A'), from, false)
    if (reply === undefined) throw new Error('no answer')
    expect(decode(reply).id).toBe(7)
    return reply.readUInt8(3) & 0xf
  }
  const works = { host, port: Number(port) }
  expect(await ask([works], '203.0.113.7')).toBe(5)
  expect(await ask([address, works], '192.168.1.7')).toBe(0)
  expect(await ask([address], '192.168.1.7')).toBe(2)
})

test.each([
  [{}, '127.0.0.1', 'db.example.test', 'forwarded'],
  [{}, '::ffff:172.17.0.2', 'db.example.test', 'forwarded'],
  // The gateway, from which clients of a published port may seem to come.
  [{}, '172.17.0.1', 'db.example.test', 'REFUSED'],
  [{ forwardFor: '10.1.0.0/16,fd00::/8' }, '10.1.2.3', 'db.example.test', 'forwarded'],
  [{ forwardFor: '10.1.0.0/16,fd00::/8' }, 'fd00::7', 'db.example.test', 'forwarded'],
  [{ forwardFor: '10.1.0.0/16,fd00::/8' }, '10.2.2.3', 'db.example.test', 'REFUSED'],
  [{}, '127.0.0.1', 'Web.Service.Muster.corp.test', 'NXDOMAIN'],
  [{ domain: 'consul' }, '127.0.0.1', 'web.service.dc1.consul.corp.test', 'NXDOMAIN'],
  [{ forwardServiceNames: true }, '127.0.0.1', 'web.service.muster.corp.test', 'forwarded'],
  [{}, '127.0.0.1', 'www.muster.test', 'forwarded'],
])('with %j, a query from %s for %s is %s', async (flags, from, name, expected) => {
  const forwarder = { isEnabled: true, forward: async () => 'forwarded' }
  const responder = new Responder({
    zone: { domainOf() {} },
    forwarder,
    settings: resolveDnsSettings(flags),
    log: SILENT_LOG,
  })
  const reply = await responder.respond(questionPacket(name, 'A'), from, false, '172.17.0.2')
  expect(reply === 'forwarded' ? reply : decode(reply).rcode).toBe(expected)
})

test('invalid DNS settings are rejected before any socket is opened', () => {
  const reasonFor = (words: Parameters<typeof resolveDnsSettings>[0]): string => {
    try {
      return JSON.stringify(resolveDnsSettings(words))
    } catch (error) {
      return error instanceof Error ? error.message : ''
    }
  }
  expect(reasonFor({ listen: 'localhost' })).toContain('is not a DNS address')
  for (const { address } of Object.values(networkInterfaces()).flatMap((each) => each ?? [])) {
    expect(reasonFor({ listen: '0.0.0.0,::', forward: address })).toContain('would come back here')
  }
  expect(reasonFor({ domain: 'a..b' })).toContain('is not a domain')
  expect(reasonFor({ forwardFor: '10.0.0.1' })).toContain('expected private, or a subnet')
  expect(reasonFor({ ttlMs: -1 })).toContain('at most a day')
  expect(resolveDnsSettings({ listen: ':5353,[::1]:53,10.0.0.1' }).listen).toEqual([
    { host: '127.0.0.1', port: 5353 },
    { host: '::1', port: 53 },
    { host: '10.0.0.1', port: 53 },
  ])
})
