/** Tests `-addr` and the related address flags of etcd before 2.0. */
import { expect, test } from 'vitest'
import type { ConfigEndpoint } from '../../../src/server/config/config.ts'
import { loadConfig } from '../../../src/server/config/load.ts'

function hrefs(endpoints: readonly ConfigEndpoint[]): string {
  return endpoints.map(({ href }) => href).join()
}

/** What is advertised and listened at, for clients and for members. */
function addresses(argv: readonly string[], env: Readonly<Record<string, string>> = {}) {
  const loaded = loadConfig(argv, env)
  if ('exit' in loaded) throw new Error(loaded.exit.stderr)
  const { config, warnings } = loaded
  const client = [hrefs(config.advertiseClientUrls), hrefs(config.listenClientUrls)]
  const peer = [hrefs(config.initialAdvertisePeerUrls), hrefs(config.listenPeerUrls)]
  return { client, peer, warnings, own: hrefs(config.initialCluster[0]?.peerUrls ?? []) }
}

test('-addr and -peer-addr advertise the given address and listen on 0.0.0.0 with its port', () => {
  const { client, peer, own, warnings } = addresses(['-addr', '10.0.0.1:4002', '-peer-addr=10.0.0.1:7002'])
  expect(client).toEqual(['http://10.0.0.1:4002', 'http://0.0.0.0:4002'])
  expect(peer).toEqual(['http://10.0.0.1:7002', 'http://0.0.0.0:7002'])
  expect(own).toBe('http://10.0.0.1:7002')
  expect(warnings).toEqual([
    'flag --addr is obsolete: it is taken as --advertise-client-urls, and --listen-client-urls with that port on all addresses',
    'flag --peer-addr is obsolete: it is taken as --initial-advertise-peer-urls, and --listen-peer-urls with that port on all addresses',
  ])
})

test('a loopback -addr listens only on loopback', () => {
  expect(addresses(['-addr=127.0.0.1:4003']).client).toEqual(['http://127.0.0.1:4003', 'http://127.0.0.1:4003'])
})

test('-bind-addr uses its own port if it has one, and otherwise the port of -addr', () => {
  expect(addresses(['-addr=a.example:4001', '-bind-addr=0.0.0.0']).client).toEqual([
    'http://a.example:4001',
    'http://0.0.0.0:4001',
  ])
  expect(addresses(['-peer-addr=10.0.0.1:7002', '-peer-bind-addr=10.0.0.2:7003']).peer).toEqual([
    'http://10.0.0.1:7002',
    'http://10.0.0.2:7003',
  ])
})

test('-bind-addr without -addr is also used as the advertised address', () => {
  expect(addresses(['-bind-addr=10.0.0.2:4005']).client).toEqual(['http://10.0.0.2:4005', 'http://10.0.0.2:4005'])
  expect(addresses(['-bind-addr=0.0.0.0:4005']).client).toEqual(['http://localhost:4005', 'http://0.0.0.0:4005'])
})

test('ETCD_ADDR and ETCD_PEER_ADDR work like the flags, and the newer URL options override them', () => {
  const env = { ETCD_ADDR: '10.0.0.1:4001', ETCD_PEER_ADDR: 'http://10.0.0.1:7001/' }
  expect(addresses([], env).peer).toEqual(['http://10.0.0.1:7001', 'http://0.0.0.0:7001'])
  const newer = ['--advertise-client-urls=http://10.0.0.9:2379', '--listen-client-urls=http://10.0.0.8:2379']
  expect(addresses(newer, env).client).toEqual(['http://10.0.0.9:2379', 'http://10.0.0.8:2379'])
})

test('an empty -addr or -bind-addr is ignored', () => {
  expect(addresses(['-addr=', '-bind-addr=']).client).toEqual(addresses([]).client)
})

test('-addr produces https URLs when a certificate is configured', () => {
  const { client } = addresses(['-addr=10.0.0.1:4001', '-cert-file=c', '-key-file=k'])
  expect(client).toEqual(['https://10.0.0.1:4001', 'https://0.0.0.0:4001'])
})
