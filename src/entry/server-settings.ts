/**
 * Defines the options of `startServer`, and converts them to a member's configuration.
 *
 * The options are turned into command-line arguments for `server/config/`, so they are validated by the same rules as those of `musterd`.
 */
import { randomUUID } from 'node:crypto'
import { isIPv6 } from 'node:net'
import type { Logger } from 'pino'
import type { Config } from '../server/config/config.ts'
import { loadConfig } from '../server/config/load.ts'
import type { OptionKind } from '../server/config/option.ts'
import { OPTIONS, type OptionKey } from '../server/config/options.ts'
import type { TestClock } from './test-clock.ts'

/** The value type for each kind of option. A list may also be given as one string. */
interface EmbeddedValueOfKind extends Record<OptionKind, unknown> {
  readonly name: string
  readonly text: string
  readonly output: string
  readonly choice: string
  readonly cluster: string
  readonly integer: number
  readonly switch: boolean
  readonly list: string | readonly string[]
  readonly urls: string | readonly string[]
}

/** Options of `musterd` that `startServer` takes in another form, or that do not apply to it. */
type ExcludedOption =
  | ('name' | 'dataDir' | 'listenClientUrls' | 'listenPeerUrls' | 'initialAdvertisePeerUrls' | 'initialCluster')
  | ('logLevel' | 'logFormat' | 'logOutput')
  | ('proxy' | 'proxyFailureWaitMs' | 'proxyRefreshIntervalMs' | 'proxyDialTimeoutMs')
  | ('proxyWriteTimeoutMs' | 'proxyReadTimeoutMs' | 'proxyConnection' | 'discoveryFallback' | 'shutdownDelayMs')

/** Any other option of `musterd`, by its documented name in camel case. Durations end in `Ms`. */
export type ServerOverrides = {
  readonly [Key in Exclude<OptionKey, ExcludedOption>]?: EmbeddedValueOfKind[(typeof OPTIONS)[Key]['kind']]
}

/** The options of `startServer`. */
export interface ServerOptions extends ServerOverrides {
  /** This member's name. Defaults to `default`. */
  readonly name?: string
  /** The data directory. Defaults to a temporary folder that is removed when the server stops. */
  readonly dataDir?: string
  /** An IP address, or `localhost`. Defaults to 127.0.0.1. */
  readonly host?: string
  /** The client port. If 0 or missing, a free port is chosen. */
  readonly port?: number
  /** The peer port. If 0 or missing, the port from `initialCluster` is used, or else a free port. */
  readonly peerPort?: number
  /** The peer URL of each initial member by name, including this member. Defaults to a single-member cluster. */
  readonly initialCluster?: Readonly<Record<string, string>>
  /** A clock from `testClock`, by which keys with a TTL expire. Defaults to real time. */
  readonly clock?: TestClock
  /** A pino logger, whose level is not changed. By default nothing is logged. */
  readonly logger?: Logger
  /** Aborting cancels the start, or stops the server if it is already running. */
  readonly signal?: AbortSignal
}

/** The ports that a server listens on. They are chosen before it starts, since a member's id is derived from its peer URL. */
export interface Ports {
  readonly client: number
  readonly peer: number
}

const EMBEDDED_ONLY_OPTIONS: ReadonlySet<string> = new Set([
  ...['name', 'dataDir', 'host', 'port', 'peerPort', 'initialCluster', 'logger', 'signal', 'clock'],
])
const EXCLUDED_OPTIONS: ReadonlySet<string> = new Set<ExcludedOption>([
  ...(['listenClientUrls', 'listenPeerUrls', 'initialAdvertisePeerUrls', 'logLevel', 'logFormat'] as const),
  ...(['logOutput', 'proxy', 'proxyFailureWaitMs', 'proxyRefreshIntervalMs', 'proxyDialTimeoutMs'] as const),
  ...([
    'proxyWriteTimeoutMs',
    'proxyReadTimeoutMs',
    'proxyConnection',
    'discoveryFallback',
    'shutdownDelayMs',
  ] as const),
])

/** The peer port that the options specify, or 0 if none. @throws RangeError if `initialCluster` does not include this member. */
export function peerPortOf(options: ServerOptions): number {
  if (options.peerPort !== undefined && options.peerPort !== 0) return options.peerPort
  if (options.initialCluster === undefined) return 0
  return Number(new URL(ownPeerUrl(options, options.initialCluster)).port)
}

/** Builds the member's configuration. @throws RangeError with one sentence if the options are invalid. */
export function serverConfig(options: ServerOptions, dataDir: string, ports: Ports): Config {
  const { name = 'default', host = '127.0.0.1', initialCluster } = options
  const authority = isIPv6(host) ? `[${host}]` : host
  const isSecure = (options.certFile ?? '') !== '' || options.autoTls === true
  const isPeerSecure = (options.peerCertFile ?? '') !== '' || options.peerAutoTls === true
  const clientUrl = `${isSecure ? 'https' : 'http'}://${authority}:${ports.client}`
  const peerUrl = `${isPeerSecure ? 'https' : 'http'}://${authority}:${ports.peer}`
  const advertised = initialCluster === undefined ? peerUrl : ownPeerUrl(options, initialCluster)
  const args = [
    ...[`--name=${name}`, `--data-dir=${dataDir}`],
    ...[`--listen-client-urls=${clientUrl}`, `--listen-peer-urls=${peerUrl}`],
    `--initial-advertise-peer-urls=${advertised}`,
    ...(options.advertiseClientUrls === undefined ? [`--advertise-client-urls=${clientUrl}`] : []),
    ...(initialCluster === undefined
      ? singleMemberArgs(options)
      : [`--initial-cluster=${clusterText(initialCluster)}`]),
    ...overrideArgs(options),
  ]
  const loaded = loadConfig(args, {})
  if ('config' in loaded) return loaded.config
  const [firstLine = ''] = (loaded.exit.stderr ?? '').split('\n')
  throw new RangeError(firstLine.replace(/^musterd: /, ''))
}

/** Adds a random cluster token, so that clusters that reuse the same free port one after the other get different ids. */
function singleMemberArgs(options: ServerOptions): readonly string[] {
  const hasClusterToken = (options.initialClusterToken ?? options.discovery ?? options.discoverySrv) !== undefined
  return hasClusterToken ? [] : [`--initial-cluster-token=${randomUUID()}`]
}

function overrideArgs(options: ServerOptions): readonly string[] {
  return Object.entries(options).flatMap(([key, value]) => {
    if (EMBEDDED_ONLY_OPTIONS.has(key) || value === undefined) return []
    const option = EXCLUDED_OPTIONS.has(key) ? undefined : OPTIONS[key as OptionKey]
    if (option === undefined) throw new RangeError(`"${key}" is not an option of an embedded server`)
    return [`--${option.flag}=${Array.isArray(value) ? value.join(',') : String(value)}`]
  })
}

function clusterText(members: Readonly<Record<string, string>>): string {
  return Object.entries(members)
    .map(([name, url]) => `${name}=${url}`)
    .join(',')
}

function ownPeerUrl({ name = 'default' }: ServerOptions, members: Readonly<Record<string, string>>): string {
  const url = members[name]
  if (url === undefined || !URL.canParse(url)) throw new RangeError(`initialCluster has no peer URL for "${name}"`)
  return url
}
