/** Tests the two config file formats of etcd: YAML (`--config-file`) and the TOML of etcd 0.4 (`-config`). */
import { describe, expect, test } from 'vitest'
import { loadConfig } from '../../../src/server/config/load.ts'

/** Loads with one file in the world. */
function load(path: string, text: string, argv: readonly string[], env: Readonly<Record<string, string>> = {}) {
  return loadConfig(argv, env, (asked) => {
    if (asked !== path) throw new Error(`ENOENT: no such file, open '${asked}'`)
    return text
  })
}

function loaded(...given: Parameters<typeof load>) {
  const result = load(...given)
  if ('exit' in result) throw new Error(result.exit.stderr)
  return result
}

function failure(...given: Parameters<typeof load>) {
  const result = load(...given)
  if (!('exit' in result)) throw new Error('it did not end')
  return [result.exit.code, result.exit.stderr?.split('\n')[0]]
}

const YAML = `
# This is the configuration file for the etcd server.
name: 'node1'
data-dir: /var/lib/etcd
wal-dir:
heartbeat-interval: 150
election-timeout: 1500
listen-client-urls: http://10.0.0.1:2379,http://127.0.0.1:2379
advertise-client-urls: http://10.0.0.1:2379
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-v2: true
proxy: off
cors:
client-transport-security:
  cert-file: /etc/c.pem
  key-file: /etc/k.pem
  client-cert-auth: true
  trusted-ca-file: /etc/ca.pem
  auto-tls: false
peer-transport-security:
  cert-file: /etc/pc.pem
  key-file: /etc/pk.pem
  allowed-cn: member
log-outputs: [stderr]
debug: false
`

describe('--config-file', () => {
  test('reads YAML with flag names as keys and nested sections for TLS', () => {
    const { config, warnings } = loaded('/c', YAML, ['--config-file', '/c'])
    expect(config).toMatchObject({
      name: 'node1',
      dataDir: '/var/lib/etcd',
      heartbeatIntervalMs: 150,
      strictReconfigCheck: false,
      proxy: 'off',
      cors: [],
      logOutput: 'stderr',
      logLevel: 'info',
    })
    expect(config.listenClientUrls).toHaveLength(2)
    expect(config.clientTls).toMatchObject({
      certFile: '/etc/c.pem',
      clientCertAuth: true,
      trustedCaFile: '/etc/ca.pem',
    })
    expect(config.peerTls).toMatchObject({ keyFile: '/etc/pk.pem', allowedCn: 'member' })
    expect(warnings).toEqual([
      'enable-v2 in /c is ignored: v2 is always served',
      'debug in /c is obsolete: it is taken as --log-level debug',
    ])
  })

  test('ignores other flags and environment variables, with a warning for each', () => {
    const env = { ETCD_CONFIG_FILE: '/c', ETCD_HEARTBEAT_INTERVAL: '10' }
    const { config, warnings } = loaded('/c', 'name: a', ['--name=b'], env)
    expect([config.name, config.heartbeatIntervalMs]).toEqual(['a', 100])
    expect(warnings.toSorted()).toEqual([
      'ETCD_HEARTBEAT_INTERVAL is ignored: /c says everything',
      'flag --name is ignored: /c says everything',
    ])
  })

  test('warns about unknown keys', () => {
    expect(loaded('/c', 'nane: a', ['--config-file=/c']).warnings).toEqual(['unrecognized key nane in /c'])
    expect(loaded('/c', '', ['--config-file=/c']).warnings).toEqual([])
  })

  test.each([
    [
      'heartbeat-interval: abc',
      'invalid value "abc" for heartbeat-interval in /c: want a whole number of milliseconds',
    ],
    ['name: {a: b}', 'cannot read /c: name must be a value or a list of values'],
    ['- a', 'cannot read /c: want keys and values'],
    ['a: [', expect.stringMatching(/^musterd: cannot read \/c: ./)],
    ['peers: 10.0.0.1:7001', expect.stringMatching(/^musterd: peers in \/c cannot be honoured: /)],
  ])('exits with status 1 and a one-line error for the content %j', (text, sentence) => {
    const wanted = typeof sentence === 'string' ? `musterd: ${sentence}` : sentence
    expect(failure('/c', text, ['--config-file=/c'])).toEqual([1, wanted])
  })

  test('exits with status 1 when the file does not exist', () => {
    expect(failure('/c', '', ['--config-file=/d'])).toEqual([
      1,
      "musterd: cannot read the file of flag --config-file: ENOENT: no such file, open '/d'",
    ])
  })
})

describe('-config', () => {
  const TOML = `
addr = "10.0.0.1:4001"
bind_addr = "0.0.0.0:4001"
cors = ["http://a.example"]
data_dir = "/var/lib/etcd"
name = "machine0"
snapshot = true
very_verbose = true
max_retry_attempts = 3

[peer]
addr = "10.0.0.1:7001"
bind_addr = "0.0.0.0"

[cluster]
active_size = 9
`

  test('reads the TOML of etcd 0.4, with lower precedence than flags and environment variables', () => {
    const { config, warnings } = loaded('/t', TOML, ['-config', '/t'], { ETCD_NAME: 'other' })
    expect(config).toMatchObject({ name: 'other', dataDir: '/var/lib/etcd', cors: ['http://a.example'] })
    expect(config.listenPeerUrls.map(({ href }) => href)).toEqual(['http://0.0.0.0:7001'])
    expect(config.initialAdvertisePeerUrls.map(({ href }) => href)).toEqual(['http://10.0.0.1:7001'])
    expect(warnings).toContain('cluster-active-size in /t is ignored: muster has no standby members')
  })

  test('exits with status 1 when the file is not valid TOML', () => {
    expect(failure('/t', 'ETCD_NAME=a b', ['-config=/t'])).toEqual([1, expect.stringMatching(/cannot read \/t: /)])
  })
})

describe('YAML config file parsing', () => {
  test('treats null and ~ as unset, and a quoted "null" as a string', () => {
    const { config } = loaded('/c', 'name: ~\ndata-dir: null\ndiscovery: NULL\ncors: "null"\n', ['--config-file', '/c'])
    expect(config).toMatchObject({ name: 'default', dataDir: 'default.etcd', discovery: '', cors: ['null'] })
    const tls = loaded('/c', 'client-transport-security: null\npeer-transport-security:\n', ['--config-file', '/c'])
    expect(tls.config.clientTls.certFile).toBe('')
  })

  test.each([
    ['no', false],
    ['Off', false],
    ['N', false],
    ['yes', true],
    ['ON', true],
    ['true', true],
  ])('parses %s as a boolean', (word, isOn) => {
    expect(loaded('/c', `strict-reconfig-check: ${word}\n`, ['--config-file', '/c']).config.strictReconfigCheck).toBe(
      isOn,
    )
  })

  test('keeps "no" and "off" as strings for string options', () => {
    expect(loaded('/c', 'name: no\nproxy: off\n', ['--config-file', '/c']).config).toMatchObject({
      name: 'no',
      proxy: 'off',
    })
  })

  test('matches keys case-insensitively', () => {
    const text = 'Name: a\nDATA-DIR: d\nClient-Transport-Security:\n  Cert-File: /c.pem\n  Key-File: /k.pem\n'
    const { config, warnings } = loaded('/c', text, ['--config-file', '/c'])
    expect(config).toMatchObject({ name: 'a', dataDir: 'd', clientTls: { certFile: '/c.pem' } })
    expect(warnings).toEqual([])
  })

  test('rejects an oversized file before parsing it', () => {
    const text = Array.from({ length: 50_000 }, (_, at) => `key${at}: 1`).join('\n')
    expect(failure('/c', text, ['--config-file', '/c'])).toEqual([
      1,
      expect.stringMatching(/\/c has \d+ characters, and/),
    ])
  })
})

describe('security options combined with --config-file', () => {
  test.for([
    ['--client-cert-auth', 'name: a'],
    ['--peer-client-cert-auth', 'peer-transport-security: {client-cert-auth: false}'],
    ['--trusted-ca-file=/ca.pem', 'trusted-ca-file: /other.pem'],
    ['--ca-file=/ca.pem', 'name: a'],
    ['--require-login', 'name: a'],
    ['--host-whitelist=a', 'name: a'],
    ['--proxy=readonly', 'proxy: on'],
  ])('startup fails when the file would override a security flag: %s', ([flag, text]) => {
    expect(failure('/c', text, ['--config-file=/c', flag])).toEqual([
      1,
      `musterd: flag ${flag.split('=')[0]} would be ignored beside /c: move it into that file, or remove it`,
    ])
  })

  test("startup fails if a member folder's config file conflicts with ETCD_REQUIRE_LOGIN, but not if it agrees", () => {
    const given = (text) => ['/c', `member-folder: true\n${text}`, ['--config-file=/c'], { ETCD_REQUIRE_LOGIN: '1' }]
    expect(failure(...given('require-login: false'))[1]).toContain('ETCD_REQUIRE_LOGIN would be ignored')
    expect(loaded(...given('require-login: true')).config.requireLogin).toBe(true)
  })

  test('a security flag set to false causes only a warning', () => {
    expect(loaded('/c', 'name: a', ['--config-file=/c', '--client-cert-auth=false']).warnings).toHaveLength(1)
  })

  test('a misspelled key in a TLS section is an error', () => {
    const text = 'peer-transport-security: {peer-client-cert-auth: true}'
    expect(failure('/c', text, ['--config-file=/c'])[1]).toContain('unrecognized key peer-client-cert-auth under')
  })
})
