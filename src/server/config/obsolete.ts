/**
 * The flags of etcd 0.4, 2.3, 3.4 and 3.5 that muster does not have, and how each is handled:
 *
 * - `ignored`, with a warning: muster does it anyway, or lacks the feature.
 * - `renamed`, with a warning: muster has an option with the same meaning.
 * - `translated`, with a warning: it maps to muster's options in another form.
 * - `file`: it names a config file.
 * - `refused`: continuing without it would do harm.
 */

export interface ObsoleteFlag {
  readonly flag: string
  readonly handling: 'ignored' | 'renamed' | 'translated' | 'file' | 'refused'
  /** The flag takes no separate argument: `--flag` or `--flag=true`. */
  readonly boolean: boolean
  /** For `renamed`, the new flag. Otherwise an explanation for the user. */
  readonly note: string
  /** For `refused`: values that change nothing, and so are ignored like an empty value. */
  readonly harmlessValues: readonly string[]
}

const V3_NOTE = 'it concerns the v3 API, which muster does not have'
const BACKEND_NOTE = 'it concerns a database that muster does not have'
const STANDBY_NOTE = 'muster has no standby members'
const LOG_LEVEL_NOTE = 'use --log-level'

const ignoredValues: readonly (readonly [string, string])[] = [
  ['auth-token', V3_NOTE],
  ['auth-token-ttl', V3_NOTE],
  ['auto-compaction-mode', V3_NOTE],
  ['auto-compaction-retention', V3_NOTE],
  ['backend-batch-interval', BACKEND_NOTE],
  ['backend-batch-limit', BACKEND_NOTE],
  ['backend-bbolt-freelist-type', BACKEND_NOTE],
  ['bcrypt-cost', 'passwords are hashed by scrypt'],
  ['cluster-active-size', STANDBY_NOTE],
  ['cluster-remove-delay', STANDBY_NOTE],
  ['cluster-sync-interval', STANDBY_NOTE],
  ['cpuprofile', 'it belongs to the profiler of Go'],
  ['experimental-auto-compaction-retention', V3_NOTE],
  ['experimental-backend-bbolt-freelist-type', BACKEND_NOTE],
  ['experimental-compact-hash-check-time', V3_NOTE],
  ['experimental-compaction-batch-limit', V3_NOTE],
  ['experimental-compaction-sleep-interval', V3_NOTE],
  ['experimental-corrupt-check-time', 'muster always checks entries by a checksum'],
  ['experimental-downgrade-check-time', V3_NOTE],
  ['experimental-enable-v2v3', 'muster stores v2 keys directly'],
  ['experimental-grpc-addr', V3_NOTE],
  ['experimental-max-learners', 'new members vote as soon as they have caught up'],
  ['experimental-warning-apply-duration', 'see the metrics'],
  ['experimental-warning-unary-request-duration', V3_NOTE],
  ['experimental-watch-progress-notify-interval', V3_NOTE],
  ['graphite-host', 'metrics are served at /metrics'],
  ['grpc-keepalive-interval', V3_NOTE],
  ['grpc-keepalive-min-time', V3_NOTE],
  ['grpc-keepalive-timeout', V3_NOTE],
  ['http-read-timeout', 'muster has fixed timeouts for requests'],
  ['http-write-timeout', 'muster has fixed timeouts for requests'],
  ['log-package-levels', LOG_LEVEL_NOTE],
  ['log-rotation-config-json', 'leave rotation to the system'],
  ['logger', 'use --log-format'],
  ['max-cluster-size', 'members are those in --initial-cluster, and those that you add'],
  ['max-concurrent-streams', V3_NOTE],
  ['max-result-buffer', 'it belongs to channels of Go'],
  ['max-retry-attempts', 'members are dialled until they answer'],
  ['max-snapshots', 'muster keeps no snapshot files'],
  ['max-txn-ops', V3_NOTE],
  ['max-wals', 'muster trims its write-ahead log by itself'],
  ['metrics', 'all metrics are served'],
  ['peer-election-timeout', 'use --election-timeout'],
  ['peer-heartbeat-interval', 'use --heartbeat-interval'],
  ['retry-interval', 'members are dialled until they answer'],
  ['snapshot-catchup-entries', 'use --snapshot-count'],
  ['trace', 'use --log-level debug'],
  ['v2-deprecation', 'muster always serves v2'],
]

const ignoredSwitches: readonly (readonly [string, string])[] = [
  ['enable-log-rotation', 'leave rotation to the system'],
  ['enable-pprof', 'it belongs to the profiler of Go'],
  ['enable-v2', 'v2 is always served'],
  ['experimental-compact-hash-check-enabled', V3_NOTE],
  ['experimental-enable-lease-checkpoint', V3_NOTE],
  ['experimental-initial-corrupt-check', 'muster always checks entries by a checksum'],
  ['experimental-memory-mlock', BACKEND_NOTE],
  [
    'experimental-peer-skip-client-san-verification',
    'muster does not compare the addresses of connecting members with their certificates',
  ],
  ['experimental-txn-mode-write-with-shared-buffer', V3_NOTE],
  ['experimental-v3demo', V3_NOTE],
  ['f', 'to start again from nothing, remove the data directory'],
  ['force', 'to start again from nothing, remove the data directory'],
  ['initial-election-tick-advance', 'a member hears its leader as soon as it starts'],
  ['pre-vote', 'pre-vote is always enabled'],
  ['snapshot', 'the log is always compacted'],
  ['socket-reuse-address', 'muster always reuses addresses'],
  ['socket-reuse-port', 'a port belongs to one member'],
  ['unsafe-no-fsync', 'muster always syncs a write before it acknowledges it'],
  ['v', LOG_LEVEL_NOTE],
  ['vv', LOG_LEVEL_NOTE],
  ['vvv', LOG_LEVEL_NOTE],
]

const renamed: readonly (readonly [string, string])[] = [['log-output', 'log-outputs']]

const translated: readonly (readonly [flag: string, boolean: boolean, note: string])[] = [
  ['addr', false, '--advertise-client-urls, and --listen-client-urls with that port on all addresses'],
  ['bind-addr', false, '--listen-client-urls; the port is that of --addr if it has none'],
  ['peer-addr', false, '--initial-advertise-peer-urls, and --listen-peer-urls with that port on all addresses'],
  ['peer-bind-addr', false, '--listen-peer-urls; the port is that of --peer-addr if it has none'],
  ['ca-file', false, '--trusted-ca-file with --client-cert-auth'],
  ['peer-ca-file', false, '--peer-trusted-ca-file with --peer-client-cert-auth'],
  ['debug', true, '--log-level debug'],
]

const files: readonly (readonly [string, string])[] = [
  [
    'config-file',
    "a member's folder from muster init; or a YAML file as etcd 3 reads it: keys are flags, and all other flags and variables are ignored; one that asks for protection is an error",
  ],
  ['config', 'a TOML file as etcd 0.4 reads it; flags and variables override it'],
]

const SECOND_CLUSTER_NOTE =
  'going on would found a second cluster beside theirs: name all members with --initial-cluster'
const refused: readonly (readonly [flag: string, note: string, harmlessValues: readonly string[]])[] = [
  ['peers', SECOND_CLUSTER_NOTE, []],
  ['peers-file', SECOND_CLUSTER_NOTE, []],
  ['tls-min-version', 'muster always accepts TLS 1.2 and 1.3', ['TLS1.2']],
  ['tls-max-version', 'muster always accepts TLS 1.2 and 1.3', ['TLS1.3']],
]

function row(
  flag: string,
  handling: ObsoleteFlag['handling'],
  boolean: boolean,
  note: string,
  harmlessValues: readonly string[] = [],
) {
  return { flag, handling, boolean, note, harmlessValues }
}

export const OBSOLETE_FLAGS: readonly ObsoleteFlag[] = [
  ...ignoredValues.map(([flag, note]) => row(flag, 'ignored', false, note)),
  ...ignoredSwitches.map(([flag, note]) => row(flag, 'ignored', true, note)),
  ...renamed.map(([flag, note]) => row(flag, 'renamed', false, note)),
  ...translated.map(([flag, boolean, note]) => row(flag, 'translated', boolean, note)),
  ...files.map(([flag, note]) => row(flag, 'file', false, note)),
  ...refused.map(([flag, note, harmlessValues]) => row(flag, 'refused', false, note, harmlessValues)),
]

const BY_FLAG = new Map(OBSOLETE_FLAGS.map((one) => [one.flag, one]))

export function obsoleteFlag(flag: string): ObsoleteFlag | undefined {
  return BY_FLAG.get(flag)
}
