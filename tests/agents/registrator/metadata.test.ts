/** Tests how services are derived from container labels and environment variables, following registrator's rules. */
import { describe, expect, test } from 'vitest'
import type { Container } from '../../../src/agents/registrator/container.ts'
import { type ContainerRules, servicesOf } from '../../../src/agents/registrator/metadata.ts'

const RULES: ContainerRules = {
  ...{ hostName: 'h1', ip: '', ownAddress: '10.0.0.5', internal: false, explicit: false, ipLabel: '', tags: '' },
  ...{ defaultCheck: undefined, deregisterAfter: undefined, allowsCommands: false },
}

interface Given {
  readonly env?: readonly string[]
  readonly labels?: Readonly<Record<string, string>>
  readonly ports?: NonNullable<NonNullable<Container['NetworkSettings']>['Ports']>
  readonly exposed?: readonly string[]
  readonly image?: string
  readonly mode?: string
  readonly health?: string
}

const PUBLISHED = { '80/tcp': [{ HostIp: '0.0.0.0', HostPort: '32768' }] }

function container({ env = [], labels = {}, ports = PUBLISHED, exposed, image, mode, health }: Given): Container {
  return {
    Id: 'f'.repeat(64),
    Name: '/web',
    Config: {
      Image: image ?? 'registry:5000/team/nginx:1.2@sha256:abc',
      Env: env,
      Labels: labels,
      ExposedPorts: Object.fromEntries((exposed ?? Object.keys(ports)).map((port) => [port, {}])),
    },
    HostConfig: { NetworkMode: mode ?? 'bridge' },
    NetworkSettings: { IPAddress: '172.17.0.2', Ports: ports, Networks: { net: { IPAddress: '172.18.0.9' } } },
    State: { Running: true, Health: health === undefined ? null : { Status: health } },
  }
}

function services(given: Given, rules: Partial<ContainerRules> = {}, linked?: Container) {
  return servicesOf(container(given), { ...RULES, ...rules }, linked).services
}

describe('service names and ids', () => {
  test('default to the image name and the container name', () => {
    expect(services({})).toMatchObject([
      { name: 'nginx', id: 'h1:web:80', host: '10.0.0.5', port: 32_768, exposedPort: 80, tags: [], attrs: {} },
    ])
  })

  test('get a port suffix when there are several ports, unless the port has its own name', () => {
    const ports = { ...PUBLISHED, '443/tcp': [{ HostPort: '32769' }], '53/udp': [{ HostPort: '53' }] }
    const found = services({ ports, env: ['SERVICE_NAME=web', 'SERVICE_443_NAME=secure'] })
    expect(found.map(({ name, id }) => `${name} ${id}`)).toEqual([
      'web-53 h1:web:53:udp',
      'web-80 h1:web:80',
      'secure h1:web:443',
    ])
    expect(found[0]?.tags).toEqual(['udp'])
  })

  test('come from SERVICE_NAME and SERVICE_ID, and a duplicate pair is skipped', () => {
    expect(services({ env: ['SERVICE_NAME=a', 'SERVICE_ID=b'] })).toMatchObject([{ name: 'a', id: 'b' }])
    const ports = { '80/tcp': [{ HostPort: '1' }], '81/tcp': [{ HostPort: '2' }] }
    const env = ['SERVICE_80_NAME=a', 'SERVICE_81_NAME=a', 'SERVICE_ID=b']
    const { services: kept, notes } = servicesOf(container({ ports, env }), RULES, undefined)
    expect(kept).toHaveLength(1)
    expect(notes).toEqual(['not registered: port 81 would be a second "b" of "a"'])
  })

  test('prefer labels to environment variables, and per-port settings to container-wide ones', () => {
    const given = {
      labels: { SERVICE_NAME: 'label', SERVICE_X: 'l', SERVICE_80_Y: 'l' },
      env: ['SERVICE_NAME=env', 'SERVICE_X=e', 'SERVICE_80_NAME=port', 'SERVICE_80_Y=e', 'SERVICE_443_X=other'],
    }
    expect(services(given)).toMatchObject([{ name: 'port', attrs: { x: 'l', y: 'l' } }])
  })

  test('must be set for a container to be registered with -explicit', () => {
    expect(services({}, { explicit: true })).toEqual([])
    expect(services({ env: ['SERVICE_NAME=a'] }, { explicit: true })).toHaveLength(1)
  })
})

describe('container metadata', () => {
  test('keeps whitespace in tags', () => {
    expect(services({ env: ['SERVICE_TAGS=rule=Host: a, b ,,'] })).toMatchObject([{ tags: ['rule=Host: a', ' b '] }])
  })

  test('becomes attributes; tags are split at commas that are not escaped', () => {
    const env = ['SERVICE_TAGS=a,b\\,c', 'SERVICE_REGION=eu', 'SERVICE_CHECK_TTL=x', 'SERVICE_80_ZONE=2', 'OTHER=1']
    expect(services({ env }, { tags: 'all', envAttrs: ['SERVICE_REGION', 'SERVICE_ZONE'] })).toMatchObject([
      { tags: ['a', 'b,c', 'all'], attrs: { region: 'eu', zone: '2' } },
    ])
  })

  test('is read from the environment only for known settings and explicitly listed variables', () => {
    const env = [
      'SERVICE_NAME=web',
      'SERVICE_PASSWORD=Zq9',
      'SERVICE_80_DSN=Zq9',
      'SERVICE_CHECK_KEY=Zq9',
      'SERVICE_V=2',
    ]
    const found = servicesOf(container({ env, labels: { SERVICE_TEAM: 'shop' } }), RULES, undefined)
    expect(found.services.map(({ name, attrs }) => [name, attrs])).toEqual([['web', { team: 'shop' }]])
    expect(found.notes).toEqual([expect.stringContaining('SERVICE_PASSWORD, SERVICE_80_DSN, SERVICE_V.')])
    expect(JSON.stringify(found)).not.toContain('Zq9')
    expect(services({ env }, { envAttrs: ['SERVICE_V'] })[0]?.attrs).toEqual({ v: '2' })
    expect(services({ env }, { envAttrs: 'all' })[0]?.attrs).toEqual({ password: 'Zq9', dsn: 'Zq9', v: '2' })
  })

  test('excludes a container or a port with SERVICE_IGNORE', () => {
    expect(services({ env: ['SERVICE_IGNORE=true'] })).toEqual([])
    const ports = { ...PUBLISHED, '81/tcp': [{ HostPort: '2' }] }
    expect(services({ ports, env: ['SERVICE_81_IGNORE=1'] }).map(({ id }) => id)).toEqual(['h1:web:80'])
  })
})

describe('service addresses', () => {
  test("default to the port's bound address, unless an IP is given", () => {
    const bound = { '80/tcp': [{ HostIp: '10.1.1.1', HostPort: '1' }] }
    expect(services({ ports: bound })).toMatchObject([{ host: '10.1.1.1', port: 1 }])
    expect(services({ ports: bound }, { ip: '9.9.9.9' })).toMatchObject([{ host: '9.9.9.9' }])
  })

  test('are registered for unpublished ports only with -internal', () => {
    const ports = { '80/tcp': null }
    expect(services({ ports })).toEqual([])
    expect(services({ ports }, { internal: true })).toMatchObject([{ host: '172.17.0.2', port: 80 }])
    expect(services({ ports, mode: 'net' }, { internal: true })).toMatchObject([{ host: '172.18.0.9' }])
  })

  test('can come from a label, with the netmask removed', () => {
    expect(services({ labels: { ip: '10.7.0.1/24' } }, { ipLabel: 'ip' })).toMatchObject([{ host: '10.7.0.1' }])
    expect(services({}, { ipLabel: 'ip' })).toMatchObject([{ host: '10.0.0.5' }])
  })

  test("are the host's in host network mode, and the other container's in container network mode", () => {
    expect(services({ ports: {}, exposed: ['80/tcp'], mode: 'host' })).toMatchObject([{ host: '10.0.0.5', port: 80 }])
    const given = { ports: {}, exposed: ['80/tcp'], mode: 'container:other' }
    expect(services(given, {}, container({}))).toMatchObject([{ host: '172.17.0.2', port: 80 }])
  })
})

describe('health checks from container metadata', () => {
  test('resolve paths against the registered address, and accept Go durations', () => {
    const env = [
      'SERVICE_CHECK_HTTP=/health',
      'SERVICE_CHECK_INTERVAL=1m30s',
      'SERVICE_CHECK_TIMEOUT=500ms',
      'SERVICE_CHECK_DEREGISTER_AFTER=10m',
    ]
    expect(services({ env })).toMatchObject([
      {
        check: { http: 'http://10.0.0.5:32768/health', interval: 90, timeout: 0.5, deregisterAfter: 600 },
        checkedElsewhere: false,
      },
    ])
    expect(services({ env: ['SERVICE_80_CHECK_TCP=true'] })).toMatchObject([{ check: { tcp: 'true' } }])
    expect(services({ env: ['SERVICE_CHECK_HTTPS=x'] })).toMatchObject([
      { check: { http: 'https://10.0.0.5:32768/x' } },
    ])
  })

  test('run commands only if command checks are allowed', () => {
    const env = ['SERVICE_CHECK_CMD=probe $SERVICE_IP $SERVICE_PORT']
    expect(services({ env })[0]?.check).toBeUndefined()
    expect(services({ env }, { allowsCommands: true })).toMatchObject([{ check: { cmd: 'probe 10.0.0.5 32768' } }])
  })

  test('take precedence over HEALTHCHECK, which takes precedence over the default check', () => {
    expect(services({ health: 'healthy' }, { defaultCheck: { tcp: true } })).toMatchObject([{ checkedElsewhere: true }])
    expect(services({ health: 'healthy' }, { defaultCheck: { tcp: true } })[0]?.check).toBeUndefined()
    expect(services({}, { defaultCheck: { tcp: true } })).toMatchObject([
      { check: { tcp: true }, checkedElsewhere: false },
    ])
    const own = { health: 'healthy', env: ['SERVICE_CHECK_TCP=true'] }
    expect(services(own)).toMatchObject([{ check: { tcp: 'true' }, checkedElsewhere: false }])
  })

  test('skip the default check for UDP ports, unless it targets another address', () => {
    const ports = { '53/udp': [{ HostPort: '53' }] }
    for (const defaultCheck of [{ tcp: true }, { http: '/health' }])
      expect(services({ ports }, { defaultCheck: defaultCheck })[0]?.check).toBeUndefined()
    const elsewhere = { http: 'http://127.0.0.1:8080/health' }
    expect(services({ ports }, { defaultCheck: elsewhere })).toMatchObject([{ check: elsewhere }])
  })

  test('use the default deregisterAfter unless the container sets its own', () => {
    const rules = { defaultCheck: { tcp: true }, deregisterAfter: 60 }
    expect(services({}, rules)).toMatchObject([{ check: { tcp: true, deregisterAfter: 60 } }])
    const env = ['SERVICE_CHECK_HTTP=/']
    expect(services({ env }, rules)).toMatchObject([{ check: { deregisterAfter: 60 } }])
    env.push('SERVICE_CHECK_DEREGISTER_AFTER=5m')
    expect(services({ env }, rules)).toMatchObject([{ check: { deregisterAfter: 300 } }])
  })

  test('clamp the interval to at least 1 s and the timeout to at most 60 s', () => {
    const env = ['SERVICE_CHECK_TCP=true', 'SERVICE_CHECK_INTERVAL=10ms', 'SERVICE_CHECK_TIMEOUT=24h']
    const { services: kept, notes } = servicesOf(container({ env }), RULES, undefined)
    expect(kept).toMatchObject([{ check: { interval: 1, timeout: 60 } }])
    expect(notes).toEqual([
      'SERVICE_CHECK_INTERVAL is 0.01 s: using 1 s',
      'SERVICE_CHECK_TIMEOUT is 86400 s: using 60 s',
    ])
  })

  test.each([
    ['INTERVAL=soon', 'SERVICE_CHECK_INTERVAL is "soon": expected a duration such as 15s'],
    ['TIMEOUT=1 s', 'SERVICE_CHECK_TIMEOUT is "1 s": expected a duration such as 15s'],
    ['DEREGISTER_AFTER=never', 'SERVICE_CHECK_DEREGISTER_AFTER is "never": expected a duration such as 15s'],
    ['RISE=0', 'SERVICE_CHECK_RISE is "0": expected 1 to 1000'],
    ['FALL=many', 'SERVICE_CHECK_FALL is "many": expected 1 to 1000'],
    ['INITIAL_STATUS=ok', 'SERVICE_CHECK_INITIAL_STATUS is "ok": expected passing or critical'],
    ['HTTPS=ftp://a', 'SERVICE_CHECK_HTTPS is neither a path nor a URL'],
    ['TTL=30s', 'SERVICE_CHECK_TTL works only with Consul'],
  ])('report and ignore an invalid setting, and keep the service: %s', (pair, note) => {
    const tcp = /^(HTTPS|TTL)/.test(pair) ? [] : ['SERVICE_CHECK_TCP=true']
    const { services: kept, notes } = servicesOf(
      container({ env: [`SERVICE_CHECK_${pair}`, ...tcp] }),
      RULES,
      undefined,
    )
    expect(kept).toMatchObject([tcp.length === 0 ? {} : { check: { tcp: 'true' } }])
    expect(notes).toEqual([`ignored: ${note}`])
  })

  test('are disabled by an empty label, and accept "yes" or an address for SERVICE_CHECK_TCP', () => {
    const env = ['SERVICE_CHECK_HTTP=/health']
    expect(services({ env, labels: { SERVICE_CHECK_HTTP: '' } })[0]?.check).toBeUndefined()
    expect(services({ env: ['SERVICE_CHECK_TCP=yes'] })).toMatchObject([{ check: { tcp: 'true' } }])
    expect(services({ env: ['SERVICE_CHECK_TCP=10.0.0.9:1'] })).toMatchObject([{ check: { tcp: '10.0.0.9:1' } }])
  })
})
