/**
 * `muster ambassador`: a TCP or HTTP proxy that gives a service a fixed address while its instances change. This file has the flags and
 * signals, and the proxy is in `src/agents/ambassador/`.
 */

import process from 'node:process'
import { type Command, Option } from 'commander'
import { Ambassador } from '../../../src/agents/ambassador/ambassador.ts'
import {
  type BalanceAlgorithm,
  type ListenerSettings,
  parseListenAddress,
  parseListeners,
  resolveForwardingOptions,
} from '../../../src/agents/ambassador/settings.ts'
import { serveAmbassadorStatus } from '../../../src/agents/ambassador/status-pages.ts'
import type { AgentLog } from '../../../src/agents/log.ts'
import type { StatusServer } from '../../../src/agents/status-server.ts'
import { StoreHealth } from '../../../src/agents/store-health.ts'
import type { LookOptions } from '../../../src/catalog/instance-list.ts'
import { formatAddress } from '../../../src/catalog/names.ts'
import { MusterClient } from '../../../src/client/client.ts'
import type { CacheFlags } from '../cli/cache-flag.ts'
import { cacheOption, createStateCache } from '../cli/cache-flag.ts'
import { type ConnectionFlags, resolveClientOptions, wholeNumber } from '../cli/connection.ts'
import { parseTimeUpToDayMs } from '../cli/go-values.ts'
import { withLog } from '../cli/log.ts'
import { addLookupOptions, type LookupFlags, lookupOptionsOf } from './lookup-flags.ts'

interface AmbassadorFlags extends CacheFlags, ConnectionFlags, LookupFlags {
  readonly http?: boolean
  readonly listen?: string
  readonly balance?: BalanceAlgorithm
  /** Milliseconds, like the other durations here. */
  readonly connectTimeout?: number
  readonly wait?: number
  readonly drainTimeout?: number
  readonly shutdownTimeout: number
  readonly maxConnections?: number
  readonly statusAddr?: string
  readonly logFormat?: string
}

const SHUTDOWN_MS_DEFAULT = 10_000
const CONNECTIONS_MAX = 1_000_000
const ALL_SERVICES_ADDRESS_DEFAULT = '127.0.0.1:9000'

const HELP = `
ADDRESS is HOST:PORT. :PORT accepts connections from this machine only, 0.0.0.0:PORT from everywhere.

With --http, each request or gRPC call gets its own instance, so a restart fails none. Without a NAME, one port serves
all services by the Host header: http://NAME.localhost:9000, or http://NAME with HTTP_PROXY.

If an instance refuses a connection, the next one gets it. If there is none, the connection waits. Connections to an
instance that is removed continue for --drain-timeout. While the store is unreachable, the last known instances are used.

TERM and INT: accept no new connections, and exit when the others have ended, at the latest after --shutdown-timeout.
A second signal exits at once.

Examples:
  muster ambassador --http
  muster ambassador --http web --listen 0.0.0.0:80 --balance least --drain-timeout 5m
  muster ambassador db=:5432 cache=:6379 --status-addr :9130`

export function addAmbassador(program: Command): void {
  const command = program
    .command('ambassador')
    .description('proxy a fixed port to the healthy instances of a service')
    .argument('[NAME...]', 'a service, with --listen; or several as NAME=ADDRESS; or none, with --http')
    .option('--http', 'pick an instance for each HTTP request, instead of each TCP connection')
    .option(
      '--listen <ADDRESS>',
      `address that clients connect to (default without a NAME: ${ALL_SERVICES_ADDRESS_DEFAULT})`,
    )
    .addOption(
      new Option(
        '--balance <HOW>',
        'in turn, or to the instance with the fewest connections (default: round-robin)',
      ).choices(['round-robin', 'least'] satisfies BalanceAlgorithm[]),
    )
    .option(
      '--connect-timeout <DURATION>',
      'how long an instance may take to accept a connection (default: 2s)',
      parseTimeUpToDayMs,
    )
    .option('--wait <DURATION>', 'how long a connection waits for an instance (default: 3s)', parseTimeUpToDayMs)
    .option(
      '--drain-timeout <DURATION>',
      'how long connections to a removed instance may continue (default: 1m)',
      parseTimeUpToDayMs,
    )
    .addOption(
      new Option('--shutdown-timeout <DURATION>', 'how long connections may continue after TERM or INT')
        .argParser(parseTimeUpToDayMs)
        .default(SHUTDOWN_MS_DEFAULT, '10s'),
    )
    .option(
      '--max-connections <N>',
      'connections to each port, and requests in flight to each service (default: 4096)',
      wholeNumber(1, CONNECTIONS_MAX),
    )
    .option('--status-addr <ADDRESS>', 'serve /status, /metrics and /health at this address')
    .addOption(cacheOption())
    .option('--log-format <FORMAT>', 'pretty or json')
  addLookupOptions(command)
    .addHelpText('after', HELP)
    .action(async (names: readonly string[], _options: object, self: Command) => {
      process.exitCode = await run(names, self.optsWithGlobals())
    })
}

function run(names: readonly string[], flags: AmbassadorFlags): Promise<number> {
  return withLog(flags, (log) => serve(names, flags, log).then(() => 0))
}

function listenersOf(
  names: readonly string[],
  { http, listen }: AmbassadorFlags,
  lookup: LookOptions,
): readonly ListenerSettings[] {
  if (http && names.length === 0)
    return [{ service: undefined, listen: parseListenAddress(listen ?? ALL_SERVICES_ADDRESS_DEFAULT) }]
  if (listen === undefined) return parseListeners(names, lookup)
  // `--listen` gives one address, so it works with exactly one name.
  return parseListeners(names.length === 1 ? [`${names[0]}=${listen}`] : [], lookup)
}

async function serve(names: readonly string[], flags: AmbassadorFlags, log: AgentLog): Promise<void> {
  const lookup = lookupOptionsOf(flags)
  const { http: isHttp = false, statusAddr } = flags
  const listeners = listenersOf(names, flags, lookup)
  const proxySettings = resolveForwardingOptions({
    balance: flags.balance,
    connectMs: flags.connectTimeout,
    waitMs: flags.wait,
    drainMs: flags.drainTimeout,
    connectionsMax: flags.maxConnections,
  })
  const statusAddress = statusAddr === undefined ? undefined : parseListenAddress(statusAddr)
  const connection = await resolveClientOptions(flags)
  await using cache = createStateCache(
    flags,
    'ambassador',
    [listeners.map(({ service }) => service), lookup],
    log,
    connection,
  )
  const { hooks } = new StoreHealth(log, cache, 'the last known instances stay in use, and this keeps trying')
  await using client = new MusterClient({ ...connection, logger: log, hooks })
  const ambassador = new Ambassador(listeners, { isHttp, client, lookup, forwarding: proxySettings, log, cache })
  const stopRequested = Promise.withResolvers<void>()
  let isStopping = false
  const stop = (): void => {
    if (isStopping) ambassador.reset()
    isStopping = true
    stopRequested.resolve()
  }
  process.on('SIGINT', stop).on('SIGTERM', stop)
  let statusServer: StatusServer | undefined
  try {
    await ambassador.open()
    statusServer = statusAddress === undefined ? undefined : await serveAmbassadorStatus(statusAddress, ambassador)
    for (const { settings, address } of ambassador.listeners) {
      const at = formatAddress({ host: address.address, port: address.port })
      log.info({ service: settings.service, address: at }, 'listening')
    }
    if (statusServer !== undefined) log.info({ port: statusServer.port }, 'serving the status')
    await stopRequested.promise
    log.info({}, 'stopping: no new connections are accepted')
  } finally {
    await ambassador.close(isStopping ? flags.shutdownTimeout : 0)
    await statusServer?.close()
    process.off('SIGINT', stop).off('SIGTERM', stop)
  }
}
