/**
 * `muster ambassador`: a TCP proxy that gives a service a fixed address while its instances change. This file has the flags and signals,
 * and the proxy is in `src/agents/ambassador/`.
 */

import process from 'node:process'
import { type Command, Option } from 'commander'
import { Ambassador } from '../../../src/agents/ambassador/ambassador.ts'
import {
  type BalanceAlgorithm,
  parseListenAddress,
  parseListeners,
  resolveForwardingOptions,
} from '../../../src/agents/ambassador/settings.ts'
import { serveAmbassadorStatus } from '../../../src/agents/ambassador/status-pages.ts'
import type { AgentLog } from '../../../src/agents/log.ts'
import type { StatusServer } from '../../../src/agents/status-server.ts'
import { StoreHealth } from '../../../src/agents/store-health.ts'
import { formatAddress } from '../../../src/catalog/names.ts'
import { MusterClient } from '../../../src/client/client.ts'
import type { CacheFlags } from '../cli/cache-flag.ts'
import { cacheOption, createStateCache } from '../cli/cache-flag.ts'
import { type ConnectionFlags, resolveClientOptions, wholeNumber } from '../cli/connection.ts'
import { parseTimeUpToDayMs } from '../cli/go-values.ts'
import { withLog } from '../cli/log.ts'
import { addLookupOptions, type LookupFlags, lookupOptionsOf } from './lookup-flags.ts'

interface AmbassadorFlags extends CacheFlags, ConnectionFlags, LookupFlags {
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

const HELP = `
ADDRESS is HOST:PORT. :PORT accepts connections from this machine only, 0.0.0.0:PORT from everywhere.

If an instance refuses a connection, the next one gets it. If there is none, the connection waits. Connections to an
instance that is removed continue for --drain-timeout. While the store is unreachable, the last known instances are used.

TERM and INT: accept no new connections, and exit when the others have ended, at the latest after --shutdown-timeout.
A second signal exits at once.

Examples:
  muster ambassador db --listen :5432
  muster ambassador web=127.0.0.1:8080 db=:5432 --status-addr :9130
  muster ambassador web --listen 0.0.0.0:80 --balance least --drain-timeout 5m`

export function addAmbassador(program: Command): void {
  const command = program
    .command('ambassador')
    .description('proxy a fixed TCP port to the healthy instances of a service')
    .argument('<NAME...>', 'a service, with --listen; or several as NAME=ADDRESS')
    .option('--listen <ADDRESS>', 'address that clients connect to')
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
      'connections to each service; further ones are closed at once (default: 4096)',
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

async function serve(names: readonly string[], flags: AmbassadorFlags, log: AgentLog): Promise<void> {
  const lookup = lookupOptionsOf(flags)
  const { listen, statusAddr } = flags
  // `--listen` gives one address, so it works with exactly one name.
  const [serviceName = ''] = names
  const listeners = parseListeners(
    listen === undefined ? names : names.length === 1 ? [`${serviceName}=${listen}`] : [],
    lookup,
  )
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
  const ambassador = new Ambassador(listeners, { client, lookup, forwarding: proxySettings, log, cache })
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
