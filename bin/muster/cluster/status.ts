/**
 * `muster status`: shows the state of every member, as the members report it.
 *
 * This file has the flags, output and exit status. `status-members.ts` determines the state of each member, `status-alarms.ts` derives the
 * alarms, `status-table.ts` renders the table, and `status-attention.ts` adds the "Needs attention" list.
 *
 * It partly works against etcd, which reports less: the term only in responses about keys, and memory only if the member exposes its
 * metrics.
 */

import process from 'node:process'
import type { Command } from 'commander'
import { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ClientError } from '../../../src/client/errors.ts'
import { NodeHttpTransport } from '../../../src/client/transport/node-http-transport.ts'
import { type ConnectionFlags, resolveClientOptions } from '../cli/connection.ts'
import { AdvertisedUrlFilter } from '../cli/endpoints.ts'
import { formatError, printNotice } from '../cli/exit.ts'
import { formatExamples } from '../etcdctl/command.ts'
import { buildReport } from './status-alarms.ts'
import { fetchAttention, renderAttention } from './status-attention.ts'
import { renderClients } from './status-clients.ts'
import { surveyMembers } from './status-members.ts'
import { renderStatus } from './status-table.ts'

const TIMEOUT_MS_DEFAULT = 2_000

/** The same exit statuses as `muster cluster-health`. */
const EXIT = { healthy: 0, error: 1, noConnection: 2, unhealthy: 5 } as const

const NO_RESPONSE_HINT = 'no member answered: start the members or wait until they are ready, and check the endpoints'
/** Client error codes which mean that no member responded. */
const NO_RESPONSE_CODES: ReadonlySet<unknown> = new Set(['MUSTER_CLIENT_UNREACHABLE', 'MUSTER_CLIENT_TIMEOUT'])

interface StatusFlags extends ConnectionFlags {
  readonly json?: boolean
  readonly clients?: boolean
}

const HELP = `
LAG is how many Raft entries a member is behind the most advanced one. MEMORY is what its process uses, and DISK is the size
of its data. A learner has not caught up yet and does not vote.

A member that cannot be reached from here is shown as the other members see it. It is "down" if they cannot reach it either,
and "unreachable" if they cannot tell. A member that is "starting" runs, but does not serve clients yet.

"Needs attention" lists failing services, stopped rollouts and expiring tokens, as far as you may read them. The first line
and the exit status are about the members alone.

Exit status: 0 healthy; 5 unhealthy (the lines below the table say why); 2 no member answers; 1 any other error.
${formatExamples('status', 'status --endpoints http://10.0.0.1:2379 --json', 'status >/dev/null || page-somebody')}`

export function addStatus(program: Command): void {
  const command = program
    .command('status')
    .description('show the members, the leader and what needs attention')
    .option('--json', 'print one line of JSON; the same as -o json')
    .option('--clients', 'also list the busiest clients of each member; for root and monitors')
    .addHelpText('after', HELP)
    .action(async () => {
      process.exitCode = await run(command.optsWithGlobals())
    })
}

async function run(flags: StatusFlags): Promise<number> {
  try {
    const options = {
      timeoutMs: TIMEOUT_MS_DEFAULT,
      ...(await resolveClientOptions(flags)),
      // Suppress the client's warnings. The report already names the URLs that lead to another cluster.
      logger: { debug: () => {}, warn: () => {} },
      syncMs: 0,
      retry: { attemptsMax: 3 },
    }
    await using client = new ClusterClient(options, (settings) => new NodeHttpTransport(settings))
    const urlFilter = flags.sync === false ? undefined : new AdvertisedUrlFilter(client.endpoints)
    const report = buildReport(await surveyMembers(client, urlFilter))
    const attention = await fetchAttention(client, report)
    const asJson = flags.json === true || flags.output === 'json'
    process.stdout.write(
      asJson
        ? `${JSON.stringify({ ...report, attention })}\n`
        : renderStatus(report) + renderAttention(report, attention) + renderClients(report, flags.clients === true),
    )
    return report.healthy ? EXIT.healthy : EXIT.unhealthy
  } catch (error) {
    if (!(error instanceof Error) || error instanceof TypeError) throw error
    const hasNoResponse = error instanceof ClientError && NO_RESPONSE_CODES.has(error.code)
    printNotice(formatError(error), hasNoResponse ? NO_RESPONSE_HINT : undefined)
    return hasNoResponse ? EXIT.noConnection : EXIT.error
  }
}
