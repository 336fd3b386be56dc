/**
 * `muster dns`: serves registered services over DNS, for programs that have no other way to discover them. This file has the flags and
 * signals, and the server is in `src/agents/dns/`.
 */

import process from 'node:process'
import type { Command } from 'commander'
import { createFollowedStore } from '../../../src/agents/dns/followed-store.ts'
import { DnsServer } from '../../../src/agents/dns/server.ts'
import { resolveDnsSettings } from '../../../src/agents/dns/settings.ts'
import type { AgentLog } from '../../../src/agents/log.ts'
import { StoreHealth } from '../../../src/agents/store-health.ts'
import { formatAddress } from '../../../src/catalog/names.ts'
import { MusterClient } from '../../../src/client/client.ts'
import type { CacheFlags } from '../cli/cache-flag.ts'
import { cacheOption, createStateCache } from '../cli/cache-flag.ts'
import { type ConnectionFlags, resolveClientOptions } from '../cli/connection.ts'
import { parseTimeUpToDayMs } from '../cli/go-values.ts'
import { withLog } from '../cli/log.ts'

interface DnsCommandFlags extends ConnectionFlags, CacheFlags {
  readonly listen?: string
  readonly domain?: string
  readonly datacenter?: string
  readonly forward?: string
  readonly forwardFor?: string
  readonly forwardServiceNames?: boolean
  /** Milliseconds. */
  readonly ttl?: number
  readonly prefix?: string
  readonly logFormat?: string
}

const HELP = `
Names, for a service "web" with an instance of the tag "v2":
  web.service.muster       A, AAAA: addresses of instances that are passing; SRV: ports, priorities, weights; TXT
  v2.web.service.muster    those with the tag; or one instance, by its id
  _web._tcp.service.muster SRV as in RFC 2782
Records under /skydns are served as SkyDNS 2 serves them. While no server of the cluster answers, names are answered
from the last known state. Other names are refused, or with --forward passed on for this machine and --forward-for.

Examples:
  muster dns
  muster dns --listen 127.0.0.1:5353 --domain muster,consul --forward 10.0.0.2
  dig -p 5353 @127.0.0.1 web.service.muster SRV`

export function addDns(program: Command): void {
  program
    .command('dns')
    .description('answer DNS queries for registered services')
    .option('--listen <ADDRESSES>', 'addresses to listen on (UDP and TCP), comma-separated (default: 127.0.0.1:53)')
    .option('--domain <DOMAINS>', 'domains to serve, comma-separated, such as consul or skydns.local (default: muster)')
    .option('--datacenter <NAME>', 'optional label between "service" and the domain (default: dc1)')
    .option('--forward <SERVERS>', 'DNS servers for all other names, comma-separated (default: none)')
    .option('--forward-for <SUBNETS>', 'other machines that may use --forward: subnets, comma-separated, or private')
    .option('--forward-service-names', 'also forward names such as web.service.muster.example.com')
    .option('--ttl <DURATION>', 'how long clients may cache an answer (default: 5s)', parseTimeUpToDayMs)
    .option('--prefix <PATH>', 'directory of the services (default: /services)')
    .addOption(cacheOption())
    .option('--log-format <FORMAT>', 'pretty or json')
    .addHelpText('after', HELP)
    .action(async (_options: object, self: Command) => {
      process.exitCode = await run(self.optsWithGlobals())
    })
}

function run(flags: DnsCommandFlags): Promise<number> {
  return withLog(flags, (log) => serve(flags, log).then(() => 0))
}

async function serve(flags: DnsCommandFlags, log: AgentLog): Promise<void> {
  const settings = resolveDnsSettings({ ...flags, ttlMs: flags.ttl })
  const connection = await resolveClientOptions(flags)
  await using cache = createStateCache(flags, 'dns', settings.prefix, log, connection)
  const { hooks } = new StoreHealth(log, cache, 'names keep their last addresses, and this keeps trying')
  await using client = new MusterClient({ ...connection, logger: log, hooks })
  const stopRequested = Promise.withResolvers<void>()
  const stop = (): void => stopRequested.resolve()
  process.on('SIGINT', stop).on('SIGTERM', stop)
  try {
    const server = await DnsServer.open(settings, createFollowedStore(client, settings.prefix, log, cache), log)
    const { domains } = settings
    for (const address of server.addresses) log.info({ address: formatAddress(address), domains }, 'answering')
    await stopRequested.promise
    await server.close()
  } finally {
    process.off('SIGINT', stop).off('SIGTERM', stop)
  }
}
