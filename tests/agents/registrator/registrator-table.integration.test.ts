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
  ['the service name defaults to the image name', { image: 'redis' }, { '/services/redis/h1:web:80': WEB }],
  ['the image owner is left out of the service name', {}, { '/services/nginx/h1:web:80': WEB }],
  [
    'the image registry, tag and digest are left out of the service name',
    { image: 'r.io:5000/a/b:1@sha256:12' },
    { '/services/b/h1:web:80': WEB },
  ],
  ['an image referenced by digest, without a tag', { image: 'a/b@sha256:12' }, { '/services/b@sha256/h1:web:80': WEB }],
  ['an image referenced only by its id', { image: 'sha256:12ab' }, { '/services/sha256/h1:web:80': WEB }],
  ['the SERVICE_NAME variable sets the service name', { env: ['SERVICE_NAME=db'] }, { '/services/db/h1:web:80': WEB }],
  [
    'the SERVICE_NAME label sets the service name',
    { labels: { SERVICE_NAME: 'db' } },
    { '/services/db/h1:web:80': WEB },
  ],
  [
    'a service name with uppercase letters',
    { env: ['SERVICE_NAME=cAdvisor'] },
    { '/services/cAdvisor/h1:web:80': WEB },
  ],
  [
    'a service name with a slash',
    { env: ['SERVICE_NAME=production/api'] },
    { '/services/production/api/h1:web:80': WEB },
  ],
  [
    'a service name with leading, repeated and trailing slashes',
    { env: ['SERVICE_NAME=/isc//varnish/'] },
    { '/services/isc/varnish/h1:web:80': WEB },
  ],
  ['a service name with a space', { env: ['SERVICE_NAME=my app'] }, { '/services/my app/h1:web:80': WEB }],
  ['a service name with an equals sign', { env: ['SERVICE_NAME=a=b'] }, { '/services/a=b/h1:web:80': WEB }],
  [
    'a service name with a leading underscore, which hides it from listings',
    { env: ['SERVICE_NAME=_in'] },
    { '/services/_in/h1:web:80': WEB },
  ],
  ['the part after SERVICE_ may be lowercase', { env: ['SERVICE_name=db'] }, { '/services/db/h1:web:80': WEB }],
  ['a lowercase service_ prefix is ignored', { env: ['service_NAME=db'] }, { '/services/nginx/h1:web:80': WEB }],
  [
    'a label overrides an environment variable',
    { env: ['SERVICE_NAME=shop'], labels: { SERVICE_NAME: 'shop-canary' } },
    { '/services/shop-canary/h1:web:80': WEB },
  ],
  [
    'an empty label also overrides an environment variable',
    { env: ['SERVICE_NAME=shop'], labels: { SERVICE_NAME: '' } },
    { '/services/nginx/h1:web:80': WEB },
  ],
  [
    'a per-port variable overrides a container-wide label',
    { env: ['SERVICE_80_NAME=port'], labels: { SERVICE_NAME: 'all' } },
    { '/services/port/h1:web:80': WEB },
  ],
  ['SERVICE_080_NAME does not match port 80', { env: ['SERVICE_080_NAME=port'] }, { '/services/nginx/h1:web:80': WEB }],
  ['-explicit skips a service without an explicit name', {}, {}, { explicit: true }],
  [
    '-explicit registers a service with an explicit name',
    { env: ['SERVICE_80_NAME=a'] },
    { '/services/a/h1:web:80': WEB },
    { explicit: true },
  ],
]

const PORTS: readonly Row[] = [
  [
    'with several ports, the port number is appended to the service name',
    { ports: ['4443:443', '8000:80'] },
    { '/services/nginx-443/h1:web:443': '10.0.0.5:4443', '/services/nginx-80/h1:web:80': '10.0.0.5:8000' },
  ],
  [
    'with several ports, the port number is also appended to SERVICE_NAME',
    { ports: ['4443:443', '8000:80'], env: ['SERVICE_NAME=www'] },
    { '/services/www-443/h1:web:443': '10.0.0.5:4443', '/services/www-80/h1:web:80': '10.0.0.5:8000' },
  ],
  [
    'a per-port name or id is used without a port suffix',
    {
      ports: ['4443:443', '8000:80'],
      env: ['SERVICE_443_NAME=https', 'SERVICE_443_ID=https.12345', 'SERVICE_80_NAME=http', 'SERVICE_TAGS=www'],
    },
    { '/services/https/https.12345': '10.0.0.5:4443', '/services/http/h1:web:80': '10.0.0.5:8000' },
  ],
  [
    'an empty per-port name falls back to the image name',
    { ports: ['4443:443', '8000:80'], env: ['SERVICE_80_NAME='] },
    { '/services/nginx-443/h1:web:443': '10.0.0.5:4443', '/services/nginx/h1:web:80': '10.0.0.5:8000' },
  ],
  ['an unpublished port is not registered', { ports: ['80'] }, {}],
  [
    'an unpublished port does not cause a port suffix',
    { ports: ['443', '32768:80'] },
    { '/services/nginx/h1:web:80': WEB },
  ],
  [
    'with -internal, an unpublished port is registered and causes a port suffix',
    { ports: ['443', '32768:80'] },
    { '/services/nginx-443/h1:web:443': '172.17.0.2:443', '/services/nginx-80/h1:web:80': '172.17.0.2:80' },
    { internal: true },
  ],
  ['the id of a UDP port ends in :udp', { ports: ['53:53/udp'] }, { '/services/nginx/h1:web:53:udp': '10.0.0.5:53' }],
  [
    'TCP and UDP on the same port are two instances',
    { ports: ['53:53/udp', '53:53'] },
    { '/services/nginx-53/h1:web:53': '10.0.0.5:53', '/services/nginx-53/h1:web:53:udp': '10.0.0.5:53' },
  ],
  ['SERVICE_ID is used verbatim', { env: ['SERVICE_ID=Web 1'] }, { '/services/nginx/Web 1': WEB }],
  ['a SERVICE_ID with a slash is used verbatim', { env: ['SERVICE_ID=a/1'] }, { '/services/nginx/a/1': WEB }],
  ['a container name generated by Docker Compose', { name: 'shop_web_1' }, { '/services/nginx/h1:shop_web_1:80': WEB }],
  ['SERVICE_IGNORE excludes a container', { env: ['SERVICE_IGNORE=true'] }, {}],
  ['SERVICE_IGNORE=false also excludes a container', { env: ['SERVICE_IGNORE=false'] }, {}],
  [
    'an empty SERVICE_IGNORE does not exclude a container',
    { env: ['SERVICE_IGNORE='] },
    { '/services/nginx/h1:web:80': WEB },
  ],
  [
    'an ignored port is excluded, but still causes a port suffix',
    { ports: ['4443:443', '32768:80'], env: ['SERVICE_443_IGNORE=1'] },
    { '/services/nginx-80/h1:web:80': WEB },
  ],
  ['an exited container is not registered', { state: { Running: false, ExitCode: 1 } }, {}],
  ['a restarting container is not registered', { state: { Restarting: true } }, {}],
]

const OWN = { '/services/nginx/h1:web:80': '192.168.7.2:80' }

const ADDRESSES: readonly Row[] = [
  [
    'a port that is bound to one address',
    { ports: ['10.1.1.1:8000:80'] },
    { '/services/nginx/h1:web:80': '10.1.1.1:8000' },
  ],
  [
    'the first of several port bindings is used',
    { ports: ['8000:80', '9000:80'] },
    { '/services/nginx/h1:web:80': '10.0.0.5:8000' },
  ],
  [
    '-ip overrides the bound address',
    { ports: ['127.0.0.1:8000:80'] },
    { '/services/nginx/h1:web:80': '9.9.9.9:8000' },
    { ip: '9.9.9.9' },
  ],
  ['-ip with IPv6', {}, { '/services/nginx/h1:web:80': '[fd00::5]:32768' }, { ip: 'fd00::5' }],
  [
    'a port that is bound only to IPv6',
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
    'a user-defined network with -internal',
    { mode: 'shop', address: '', networks: { shop: { IPAddress: '192.168.7.2' } } },
    OWN,
    { internal: true },
  ],
  [
    'a Swarm service uses its own network rather than ingress or docker_gwbridge',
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
  ['a Swarm service without a published container port is not registered', { address: '', ports: ['80'] }, {}],
  [
    'an IPv6-only network',
    { mode: 'six', address: '', networks: { six: { IPAddress: '', GlobalIPv6Address: 'fd00:7::2' } } },
    { '/services/nginx/h1:web:80': '[fd00:7::2]:80' },
    { internal: true },
  ],
  ['no network', { mode: 'none', isBridged: false, address: '', ports: ['80'] }, {}, { internal: true }],
  [
    '-useIpFromLabel strips the netmask',
    { labels: { ip: '10.7.0.1/24' } },
    { '/services/nginx/h1:web:80': '10.7.0.1:32768' },
    { ipLabel: 'ip' },
  ],
  [
    '-useIpFromLabel falls back to the host address if the label is missing',
    {},
    { '/services/nginx/h1:web:80': WEB },
    { ipLabel: 'ip' },
  ],
  [
    '-useIpFromLabel with a port in the label',
    { labels: { ip: '10.7.0.1:81' } },
    { '/services/nginx/h1:web:80': '10.7.0.1:81' },
    { ipLabel: 'ip' },
  ],
]

const REGISTRIES: readonly Row[] = [
  ['etcd:// without a path', {}, { '/nginx/h1:web:80': WEB }, { registry: 'etcd://h:2379' }],
  ['etcd:// with a nested path', {}, { '/a/b/nginx/h1:web:80': WEB }, { registry: 'etcd://h:2379/a/b/' }],
  [
    'skydns2:// with SERVICE_ID',
    { image: 'redis', env: ['SERVICE_ID=redis-1'] },
    { '/skydns/local/cluster/redis/redis-1': '{"host":"10.0.0.5","port":32768}' },
    { registry: 'skydns2://h:2379/cluster.local' },
  ],
  [
    'skydns2:// with a generated id',
    { env: ['SERVICE_NAME=Shop'] },
    { '/skydns/local/cluster/Shop/h1:web:80': '{"host":"10.0.0.5","port":32768}' },
    { registry: 'skydns2://h:2379/cluster.local' },
  ],
]

const HEALTH: readonly Row[] = [
  ['a container whose HEALTHCHECK is still starting is not registered', { health: 'starting' }, {}],
  [
    'a starting container is registered if the initial status is passing',
    { health: 'starting' },
    { '/services/nginx/h1:web:80': WEB },
    { initialStatus: 'passing' },
  ],
  [
    'a starting container is registered if its label sets the initial status to passing',
    { health: 'starting', labels: { SERVICE_CHECK_INITIAL_STATUS: 'passing' } },
    { '/services/nginx/h1:web:80': WEB },
  ],
  ['a healthy container is registered', { health: 'healthy' }, { '/services/nginx/h1:web:80': WEB }],
  ['a container with a malformed check is not registered', { env: ['SERVICE_CHECK_HTTP=http://['] }, {}],
  ['a container with a disallowed command check is not registered', { env: ['SERVICE_CHECK_CMD=true'] }, {}],
  [
    'a container with a disallowed command check is registered if the initial status is passing',
    { env: ['SERVICE_CHECK_CMD=true'] },
    { '/services/nginx/h1:web:80': WEB },
    { initialStatus: 'passing' },
  ],
  [
    'a container with a disabled check is registered',
    { env: ['SERVICE_CHECK_TCP=false'] },
    { '/services/nginx/h1:web:80': WEB },
  ],
  // The original registrator ignored the health status.
  ['an unhealthy container is not registered', { health: 'unhealthy' }, {}],
]

describe.each([
  ['names', NAMES],
  ['ports', PORTS],
  ['addresses', ADDRESSES],
  ['registries', REGISTRIES],
  ['health', HEALTH],
])('compatibility with the original registrator: %s', (_, rows) => {
  test.each(rows.map(([what, said, keys, words]) => ({ what, said, keys, words })))(
    'writes the expected keys for this case: $what',
    async ({ said, keys, words }) => expect(await keysFor(said, words)).toEqual(keys),
  )
})
