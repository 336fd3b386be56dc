/** Tests discovery of the initial members from the SRV records of a domain, with a fake resolver and with a DNS server on loopback. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { resolveInitialCluster, resolvePeers } from '../../../src/server/bootstrap/initial-cluster.ts'
import { lookUpSrvCluster, lookUpSrvPeers, type Resolver } from '../../../src/server/bootstrap/srv.ts'
import { systemResolver } from '../../../src/server/bootstrap/system-resolver.ts'
import { loadConfig } from '../../../src/server/config/load.ts'
import { parseEndpoint } from '../../../src/server/config/urls.ts'
import { startDns } from '../../support/dns-server.ts'

const log = { info() {}, warn() {} }
const PLAIN = '_etcd-server._tcp.example.com'
const SECURE = '_etcd-server-ssl._tcp.example.com'

type Zone = Readonly<Record<string, readonly (string | readonly [string, number])[]>>

/** Answers from a list; what is not on it does not exist. */
function fake(zone: Zone): Resolver {
  const answer = (name: string) => {
    const found = zone[name]
    if (found === undefined) throw new Error(`queryX ENOTFOUND ${name}`)
    return found
  }
  return {
    srv: async (service) => answer(service).map(([host, port]) => ({ host: String(host), port: Number(port) })),
    addresses: async (host) => answer(host).map(String),
  }
}

function options(zone: Zone, suffix = '') {
  return { domain: 'example.com', suffix, resolver: fake(zone), log }
}

const HOSTS: Zone = {
  'a.example.com': ['10.0.0.1'],
  'b.example.com': ['10.0.0.2', 'fd00::2'],
  '10.0.0.2': ['10.0.0.2'],
}

describe('initial members from SRV records', () => {
  test('the record that matches the advertised peer URL gets the local name, and the others are numbered', async () => {
    const zone = { ...HOSTS, [PLAIN]: [['a.example.com', 2380] as const, ['b.example.com', 2380] as const] }
    const cluster = await lookUpSrvCluster(options(zone), 'two', [parseEndpoint('http://10.0.0.2:2380')])
    expect(cluster.map(({ name, peerUrls }) => [name, peerUrls.map(({ href }) => href)])).toEqual([
      ['0', ['http://a.example.com:2380']],
      ['two', ['http://b.example.com:2380']],
    ])
  })

  test('uses both the TLS and the plain SRV service, and needs only one of them', async () => {
    const both = { ...HOSTS, [SECURE]: [['a.example.com', 1] as const], [PLAIN]: [['b.example.com', 2] as const] }
    const hrefs = async (zone: Zone) => (await lookUpSrvPeers(options(zone))).map(({ href }) => href)
    expect(await hrefs(both)).toEqual(['https://a.example.com:1', 'http://b.example.com:2'])
    expect(await hrefs({ [SECURE]: both[SECURE] })).toEqual(['https://a.example.com:1'])
  })

  test('appends the configured suffix to the SRV service names', async () => {
    const zone = { '_etcd-server-blue._tcp.example.com': [['a.example.com', 2380] as const] }
    expect(await lookUpSrvPeers(options(zone, 'blue'))).toHaveLength(1)
    await expect(lookUpSrvPeers(options(zone))).rejects.toMatchObject({ code: 'MUSTER_DISCOVERY_SRV' })
  })

  test.each([
    ['another port', 'http://10.0.0.2:2381'],
    ['another scheme', 'https://10.0.0.2:2380'],
    ['another host', 'http://10.0.0.3:2380'],
  ])('fails to find the local member when its advertised URL has %s', async (_, advertised) => {
    const zone = { ...HOSTS, '10.0.0.3': ['10.0.0.3'], [PLAIN]: [['b.example.com', 2380] as const] }
    await expect(lookUpSrvCluster(options(zone), 'two', [parseEndpoint(advertised)])).rejects.toMatchObject({
      code: 'MUSTER_DISCOVERY_SRV',
      message: 'cannot find local etcd member "two" in SRV records',
    })
  })

  test('an unresolvable host matches the local member only if it equals the advertised host name', async () => {
    const zone = { [PLAIN]: [['x.example.com', 2380] as const, ['y.example.com', 2380] as const] }
    const cluster = await lookUpSrvCluster(options(zone), 'y', [parseEndpoint('http://y.example.com:2380')])
    expect(cluster.map(({ name }) => name)).toEqual(['0', 'y'])
  })

  test('fails when there are no SRV records or more than 100', async () => {
    await expect(lookUpSrvPeers(options({}))).rejects.toMatchObject({
      message: expect.stringMatching(
        /^error querying DNS SRV records \(_etcd-server-ssl\._tcp\.example\.com: .*; _etcd-server\._tcp\.example\.com: .*\)$/,
      ),
    })
    const many = Array.from({ length: 101 }, (_, at) => ['a.example.com', at + 1] as const)
    await expect(lookUpSrvPeers(options({ [PLAIN]: many }))).rejects.toThrow('there are more than 100 SRV records')
  })
})

describe('--discovery-srv', () => {
  test('queries a DNS server, and replaces the advertised IP address with the host name from the SRV record', async () => {
    const dns = await startDns({
      [PLAIN]: [
        { host: 'a.example.com', port: 2380 },
        { host: 'b.example.com', port: 2380 },
      ],
      'a.example.com': [{ address: '10.0.0.1' }],
      'b.example.com': [{ address: '10.0.0.2' }],
    })
    onTestFinished(() => dns.close())
    const words = ['--name=a', '--discovery-srv=example.com', '--initial-advertise-peer-urls=http://10.0.0.1:2380']
    const loaded = loadConfig(words, {})
    if ('exit' in loaded) throw new Error(loaded.exit.stderr)
    const parts = { log, resolver: systemResolver([dns.server]) }
    const config = await resolveInitialCluster(loaded.config, () => 'unused', parts)
    expect(config.initialCluster.map(({ name, peerUrls }) => `${name}=${peerUrls[0]?.href}`)).toEqual([
      '0=http://b.example.com:2380',
      'a=http://a.example.com:2380',
    ])
    expect(config.initialAdvertisePeerUrls.map(({ href }) => href)).toEqual(['http://a.example.com:2380'])
    expect(await resolvePeers(loaded.config, parts)).toEqual(['http://a.example.com:2380', 'http://b.example.com:2380'])
  })
})
