/**
 * Tests that containers produce the keys that the original registrator writes, according to its source and documentation.
 *
 * Each row has a container on a fake engine, the command-line options, and all addresses expected in the store.
 */
import { describe, expect, test } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { Agent } from '../../../src/agents/register/agent.ts'
import type { Container } from '../../../src/agents/registrator/container.ts'
import type { ContainerRules } from '../../../src/agents/registrator/metadata.ts'
import { parseRegistry } from '../../../src/agents/registrator/registry-uri.ts'
import { resolveRegistrationOptions } from '../../../src/catalog/settings.ts'
import { FakeKeyStore } from '../../support/fake-key-store.ts'
import { followerRig } from '../../support/follower-rig.ts'

const ID = 'c0ffee'.padEnd(64, '0')
const OTHER = 'decaf'.padEnd(64, '0')

/** What is said of a container; the rest is as `docker run -p 32768:80 --name web team/nginx` makes it. */
interface Said {
  readonly name?: string
  readonly image?: string
  readonly env?: readonly string[]
  readonly labels?: Readonly<Record<string, string>>
  /** As `8000:80`, `127.0.0.1:8000:80/udp`, or `80` where it is exposed alone. */
  readonly ports?: readonly string[]
  /** The engine says nothing of where ports are published, as for networks without bridges. */
  readonly isBridged?: boolean
  readonly mode?: string
  /** Of the default bridge. */
  readonly address?: string
  readonly networks?: NonNullable<NonNullable<Container['NetworkSettings']>['Networks']>
  readonly health?: string
  readonly state?: Partial<Container['State']>
}

interface Words extends Partial<ContainerRules> {
  readonly registry?: string
}

type Row = readonly [what: string, said: Said, keys: Readonly<Record<string, string>>, words?: Words]

function containerOf(said: Said, id = ID): Container {
  const { name = 'web', image = 'team/nginx', env = [], labels = {}, ports = ['32768:80'], mode = 'default' } = said
  const { isBridged = true, address = '172.17.0.2', networks = {}, health, state = {} } = said
  const published: Record<string, { HostIp: string; HostPort: string }[] | null> = {}
  for (const port of ports) {
    const [, ip = '0.0.0.0', host, exposed, proto = 'tcp'] = /^(?:(?:(.+):)?(\d+):)?(\d+)(?:\/(\w+))?$/.exec(port) ?? []
    const key = `${exposed}/${proto}`
    const binding = host === undefined ? [] : [{ HostIp: ip.replace(/[[\]]/g, ''), HostPort: host }]
    published[key] = host === undefined ? null : [...(published[key] ?? []), ...binding]
  }
  return {
    Id: id,
    Name: `/${name}`,
    Config: {
      ...{ Image: image, Env: env, Labels: labels },
      ExposedPorts: Object.fromEntries(Object.keys(published).map((port) => [port, {}])),
    },
    HostConfig: { NetworkMode: mode },
    NetworkSettings: { IPAddress: address, Ports: isBridged ? published : {}, Networks: networks },
    State: { Running: true, ...(health === undefined ? {} : { Health: { Status: health } }), ...state },
  }
}

/** The addresses that are announced for one container. */
async function keysFor(said: Said, { registry = 'etcd://h:2379/services', ...rules }: Words = {}) {
  const { layout, prefix, domain } = parseRegistry(registry)
  const store = new FakeKeyStore()
  const place = { ...(prefix === undefined ? {} : { prefix }), ...(domain === undefined ? {} : { domain }) }
  const settings = resolveRegistrationOptions({ layouts: [layout], ...place })
  const agent = new Agent({ store, settings, log: SILENT_LOG, shutdownMs: 1_000 })
  const { fake, follower } = await followerRig({ agent }, rules)
  fake.runAs(containerOf({ name: 'other', ports: [], address: '172.17.0.9' }, OTHER))
  fake.runAs(containerOf(said))
  await follower.start()
  await agent.untilStored()
  const addresses = [...store.keys].filter(([path]) => !path.includes('/_meta/'))
  return Object.fromEntries(
    addresses.map(([path, value = '']) => [path, value.replace(/^(\{"host":"[^"]*","port":\d+),.*\}$/, '$1}')]),
  )
}

const WEB = '10.0.0.5:32768'

const NAMES: readonly Row[] = [
  ['the image names the service', { image: 'redis' }, { '/services/redis/h1:web:80': WEB }],
  ['without its owner', {}, { '/services/nginx/h1:web:80': WEB }],
  ['or registry, tag and digest', { image: 'r.io:5000/a/b:1@sha256:12' }, { '/services/b/h1:web:80': WEB }],
  ['an image by its digest alone', { image: 'a/b@sha256:12' }, { '/services/b@sha256/h1:web:80': WEB }],
  ['an image that has lost its name', { image: 'sha256:12ab' }, { '/services/sha256/h1:web:80': WEB }],
  ['a variable names it', { env: ['SERVICE_NAME=db'] }, { '/services/db/h1:web:80': WEB }],
  ['a label names it', { labels: { SERVICE_NAME: 'db' } }, { '/services/db/h1:web:80': WEB }],
  ['in capitals', { env: ['SERVICE_NAME=cAdvisor'] }, { '/services/cAdvisor/h1:web:80': WEB }],
  ['with a slash', { env: ['SERVICE_NAME=production/api'] }, { '/services/production/api/h1:web:80': WEB }],
  ['with more of them', { env: ['SERVICE_NAME=/isc//varnish/'] }, { '/services/isc/varnish/h1:web:80': WEB }],
  ['with a blank', { env: ['SERVICE_NAME=my app'] }, { '/services/my app/h1:web:80': WEB }],
  ['with an equals sign', { env: ['SERVICE_NAME=a=b'] }, { '/services/a=b/h1:web:80': WEB }],
  ['hidden from listings', { env: ['SERVICE_NAME=_in'] }, { '/services/_in/h1:web:80': WEB }],
  ['a key in small letters behind SERVICE_', { env: ['SERVICE_name=db'] }, { '/services/db/h1:web:80': WEB }],
  ['but not before', { env: ['service_NAME=db'] }, { '/services/nginx/h1:web:80': WEB }],
  [
    'a label wins over a variable',
    { env: ['SERVICE_NAME=shop'], labels: { SERVICE_NAME: 'shop-canary' } },
    { '/services/shop-canary/h1:web:80': WEB },
  ],
  [
    'also an empty one',
    { env: ['SERVICE_NAME=shop'], labels: { SERVICE_NAME: '' } },
    { '/services/nginx/h1:web:80': WEB },
  ],
  [
    'what is said of a port wins over both',
    { env: ['SERVICE_80_NAME=port'], labels: { SERVICE_NAME: 'all' } },
    { '/services/port/h1:web:80': WEB },
  ],
  ['a port as it is written', { env: ['SERVICE_080_NAME=port'] }, { '/services/nginx/h1:web:80': WEB }],
  ['-explicit leaves out who has no name', {}, {}, { explicit: true }],
  ['and takes who has one', { env: ['SERVICE_80_NAME=a'] }, { '/services/a/h1:web:80': WEB }, { explicit: true }],
]

const PORTS: readonly Row[] = [
  [
    'of several ports each has its number behind the name',
    { ports: ['4443:443', '8000:80'] },
    { '/services/nginx-443/h1:web:443': '10.0.0.5:4443', '/services/nginx-80/h1:web:80': '10.0.0.5:8000' },
  ],
  [
    'also behind a name that is given',
    { ports: ['4443:443', '8000:80'], env: ['SERVICE_NAME=www'] },
    { '/services/www-443/h1:web:443': '10.0.0.5:4443', '/services/www-80/h1:web:80': '10.0.0.5:8000' },
  ],
  [
    'but not where the port has a name or an id of its own',
    {
      ports: ['4443:443', '8000:80'],
      env: ['SERVICE_443_NAME=https', 'SERVICE_443_ID=https.12345', 'SERVICE_80_NAME=http', 'SERVICE_TAGS=www'],
    },
    { '/services/https/https.12345': '10.0.0.5:4443', '/services/http/h1:web:80': '10.0.0.5:8000' },
  ],
  [
    'an empty name for a port is that of the image',
    { ports: ['4443:443', '8000:80'], env: ['SERVICE_80_NAME='] },
    { '/services/nginx-443/h1:web:443': '10.0.0.5:4443', '/services/nginx/h1:web:80': '10.0.0.5:8000' },
  ],
  ['a port that is not published is none', { ports: ['80'] }, {}],
  ['and does not count among several', { ports: ['443', '32768:80'] }, { '/services/nginx/h1:web:80': WEB }],
  [
    'with -internal it does',
    { ports: ['443', '32768:80'] },
    { '/services/nginx-443/h1:web:443': '172.17.0.2:443', '/services/nginx-80/h1:web:80': '172.17.0.2:80' },
    { internal: true },
  ],
  ['UDP is told in the id', { ports: ['53:53/udp'] }, { '/services/nginx/h1:web:53:udp': '10.0.0.5:53' }],
  [
    'TCP and UDP at one port are two',
    { ports: ['53:53/udp', '53:53'] },
    { '/services/nginx-53/h1:web:53': '10.0.0.5:53', '/services/nginx-53/h1:web:53:udp': '10.0.0.5:53' },
  ],
  ['an id is taken as it is', { env: ['SERVICE_ID=Web 1'] }, { '/services/nginx/Web 1': WEB }],
  ['also one with a slash', { env: ['SERVICE_ID=a/1'] }, { '/services/nginx/a/1': WEB }],
  ['names of Compose', { name: 'shop_web_1' }, { '/services/nginx/h1:shop_web_1:80': WEB }],
  ['SERVICE_IGNORE takes a container out', { env: ['SERVICE_IGNORE=true'] }, {}],
  ['whatever it says', { env: ['SERVICE_IGNORE=false'] }, {}],
  ['unless it is empty', { env: ['SERVICE_IGNORE='] }, { '/services/nginx/h1:web:80': WEB }],
  [
    'or one port, which still counts among several',
    { ports: ['4443:443', '32768:80'], env: ['SERVICE_443_IGNORE=1'] },
    { '/services/nginx-80/h1:web:80': WEB },
  ],
  ['one that has ended is not there', { state: { Running: false, ExitCode: 1 } }, {}],
  ['nor is one between two starts', { state: { Restarting: true } }, {}],
]

const OWN = { '/services/nginx/h1:web:80': '192.168.7.2:80' }

const ADDRESSES: readonly Row[] = [
  [
    'a port that is bound to one address',
    { ports: ['10.1.1.1:8000:80'] },
    { '/services/nginx/h1:web:80': '10.1.1.1:8000' },
  ],
  [
    'of several bindings the first',
    { ports: ['8000:80', '9000:80'] },
    { '/services/nginx/h1:web:80': '10.0.0.5:8000' },
  ],
  ['-ip wins', { ports: ['127.0.0.1:8000:80'] }, { '/services/nginx/h1:web:80': '9.9.9.9:8000' }, { ip: '9.9.9.9' }],
  ['-ip with IPv6', {}, { '/services/nginx/h1:web:80': '[fd00::5]:32768' }, { ip: 'fd00::5' }],
  [
    'bound to IPv6 alone',
    { ports: ['[::]:8000:80'] },
    { '/services/nginx/h1:web:80': '[fd00::5]:8000' },
    { ownIpv6Address: 'fd00::5' },
  ],
  [
    "the host's network",
    { mode: 'host', isBridged: false, address: '', ports: ['80'] },
    { '/services/nginx/h1:web:80': '10.0.0.5:80' },
  ],
  [
    "the host's network with -internal",
    { mode: 'host', isBridged: false, address: '', ports: ['80'] },
    { '/services/nginx/h1:web:80': '9.9.9.9:80' },
    { internal: true, ip: '9.9.9.9' },
  ],
  [
    "another container's network",
    { mode: `container:${OTHER}`, isBridged: false, address: '', ports: ['80'] },
    { '/services/nginx/h1:web:80': '172.17.0.9:80' },
    { ip: '9.9.9.9' },
  ],
  [
    'a macvlan, where nothing is published',
    { mode: 'lan', isBridged: false, address: '', ports: ['80'], networks: { lan: { IPAddress: '192.168.7.2' } } },
    OWN,
  ],
  [
    'a network of its own with -internal',
    { mode: 'shop', address: '', networks: { shop: { IPAddress: '192.168.7.2' } } },
    OWN,
    { internal: true },
  ],
  [
    "a swarm's service: its network before those that carry what is published",
    {
      ...{ address: '', ports: ['80'] },
      networks: {
        docker_gwbridge: { IPAddress: '172.18.0.3' },
        ingress: { IPAddress: '10.255.0.7' },
        shop: { IPAddress: '192.168.7.2' },
      },
    },
    OWN,
    { internal: true },
  ],
  ['which publishes for all machines, and no port of a container', { address: '', ports: ['80'] }, {}],
  [
    'a network with IPv6 alone',
    { mode: 'six', address: '', networks: { six: { IPAddress: '', GlobalIPv6Address: 'fd00:7::2' } } },
    { '/services/nginx/h1:web:80': '[fd00:7::2]:80' },
    { internal: true },
  ],
  ['no network', { mode: 'none', isBridged: false, address: '', ports: ['80'] }, {}, { internal: true }],
  [
    '-useIpFromLabel, without the mask',
    { labels: { ip: '10.7.0.1/24' } },
    { '/services/nginx/h1:web:80': '10.7.0.1:32768' },
    { ipLabel: 'ip' },
  ],
  ['and without the label', {}, { '/services/nginx/h1:web:80': WEB }, { ipLabel: 'ip' }],
  [
    'with a port in the label',
    { labels: { ip: '10.7.0.1:81' } },
    { '/services/nginx/h1:web:80': '10.7.0.1:81' },
    { ipLabel: 'ip' },
  ],
]

const REGISTRIES: readonly Row[] = [
  ['etcd:// without a path', {}, { '/nginx/h1:web:80': WEB }, { registry: 'etcd://h:2379' }],
  ['etcd:// with a deep one', {}, { '/a/b/nginx/h1:web:80': WEB }, { registry: 'etcd://h:2379/a/b/' }],
  [
    'skydns2://, whose ids users choose',
    { image: 'redis', env: ['SERVICE_ID=redis-1'] },
    { '/skydns/local/cluster/redis/redis-1': '{"host":"10.0.0.5","port":32768}' },
    { registry: 'skydns2://h:2379/cluster.local' },
  ],
  [
    'or not',
    { env: ['SERVICE_NAME=Shop'] },
    { '/skydns/local/cluster/Shop/h1:web:80': '{"host":"10.0.0.5","port":32768}' },
    { registry: 'skydns2://h:2379/cluster.local' },
  ],
]

const HEALTH: readonly Row[] = [
  ['an image with a HEALTHCHECK that has just begun', { health: 'starting' }, {}],
  ['unless told otherwise', { health: 'starting' }, { '/services/nginx/h1:web:80': WEB }, { initialStatus: 'passing' }],
  [
    'by the container, too',
    { health: 'starting', labels: { SERVICE_CHECK_INITIAL_STATUS: 'passing' } },
    { '/services/nginx/h1:web:80': WEB },
  ],
  ['one that is well', { health: 'healthy' }, { '/services/nginx/h1:web:80': WEB }],
  ['a check that nobody can read', { env: ['SERVICE_CHECK_HTTP=http://['] }, {}],
  ['a command that is not allowed', { env: ['SERVICE_CHECK_CMD=true'] }, {}],
  [
    'unless that counts as passing',
    { env: ['SERVICE_CHECK_CMD=true'] },
    { '/services/nginx/h1:web:80': WEB },
    { initialStatus: 'passing' },
  ],
  ['a check that is turned off', { env: ['SERVICE_CHECK_TCP=false'] }, { '/services/nginx/h1:web:80': WEB }],
  // The old one never looked.
  ['one that is not', { health: 'unhealthy' }, {}],
]

describe.each([
  ['names', NAMES],
  ['ports', PORTS],
  ['addresses', ADDRESSES],
  ['registries', REGISTRIES],
  ['health', HEALTH],
])('compatibility with the original registrator: %s', (_, rows) => {
  test.each(rows.map(([what, said, keys, words]) => ({ what, said, keys, words })))(
    'writes the expected keys for the case $what',
    async ({ said, keys, words }) => expect(await keysFor(said, words)).toEqual(keys),
  )
})
