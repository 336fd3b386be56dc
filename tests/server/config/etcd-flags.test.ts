/** Tests that musterd recognizes every flag of the etcd versions that it replaces, and of the installed etcd. */
import { spawnSync } from 'node:child_process'
import { describe, expect, test } from 'vitest'
import { loadConfig } from '../../../src/server/config/load.ts'
import { obsoleteFlag } from '../../../src/server/config/obsolete.ts'
import { environmentVariableOf } from '../../../src/server/config/option.ts'
import { OPTION_ROWS } from '../../../src/server/config/options.ts'

const FLAGS_0_4 = [
  ...[
    'addr',
    'bind-addr',
    'ca-file',
    'cert-file',
    'cluster-active-size',
    'cluster-remove-delay',
    'cluster-sync-interval',
  ],
  ...['config', 'cors', 'cpuprofile', 'data-dir', 'discovery', 'f', 'force', 'graphite-host', 'http-read-timeout'],
  ...[
    'http-write-timeout',
    'key-file',
    'max-result-buffer',
    'max-retry-attempts',
    'name',
    'peer-addr',
    'peer-bind-addr',
  ],
  ...['peer-ca-file', 'peer-cert-file', 'peer-election-timeout', 'peer-heartbeat-interval', 'peer-key-file', 'peers'],
  ...['peers-file', 'retry-interval', 'snapshot', 'snapshot-count', 'trace', 'v', 'vv', 'vvv'],
]
const FLAGS_2_3 = [
  ...['advertise-client-urls', 'ca-file', 'cert-file', 'client-cert-auth', 'cors', 'data-dir', 'debug', 'discovery'],
  ...['discovery-fallback', 'discovery-proxy', 'discovery-srv', 'election-timeout', 'enable-pprof'],
  ...['experimental-auto-compaction-retention', 'experimental-grpc-addr', 'experimental-v3demo', 'force-new-cluster'],
  ...['heartbeat-interval', 'initial-advertise-peer-urls', 'initial-cluster', 'initial-cluster-state'],
  ...[
    'initial-cluster-token',
    'key-file',
    'listen-client-urls',
    'listen-peer-urls',
    'log-package-levels',
    'max-snapshots',
  ],
  ...['max-wals', 'name', 'peer-ca-file', 'peer-cert-file', 'peer-client-cert-auth', 'peer-key-file'],
  ...['peer-trusted-ca-file', 'proxy', 'proxy-dial-timeout', 'proxy-failure-wait', 'proxy-read-timeout'],
  ...[
    'proxy-refresh-interval',
    'proxy-write-timeout',
    'snapshot-count',
    'strict-reconfig-check',
    'trusted-ca-file',
    'wal-dir',
  ],
]

const help = spawnSync('etcd', ['--help'], { encoding: 'utf8' })
const helpText = help.error === undefined ? help.stdout + help.stderr : ''
const FLAGS_INSTALLED = [...helpText.matchAll(/^ {2}--([a-z0-9-]+) /gm)].map((match) => match[1] ?? '')

function isKnown(flag: string): boolean {
  return obsoleteFlag(flag) !== undefined || OPTION_ROWS.some(([, option]) => option.flag === flag)
}

describe('etcd flag compatibility', () => {
  test('recognizes every flag of etcd 0.4.6', () => {
    expect(FLAGS_0_4.filter((flag) => !isKnown(flag))).toEqual([])
  })

  test('recognizes every flag of etcd 2.3', () => {
    expect(FLAGS_2_3.filter((flag) => !isKnown(flag))).toEqual([])
  })

  test.skipIf(helpText === '')('recognizes every flag of the installed etcd (skipped if none is installed)', () => {
    expect(FLAGS_INSTALLED.length).toBeGreaterThan(50)
    expect(FLAGS_INSTALLED.filter((flag) => !isKnown(flag))).toEqual([])
  })

  test('recognizes the ETCD_ environment variable of every flag', () => {
    for (const flag of new Set([...FLAGS_0_4, ...FLAGS_2_3, ...FLAGS_INSTALLED])) {
      const loaded = loadConfig([], { [environmentVariableOf(flag, 'ETCD_')]: 'x' })
      const said = 'exit' in loaded ? (loaded.exit.stderr ?? '') : loaded.warnings.join('\n')
      expect(said, flag).not.toContain('unrecognized')
    }
  })
})
