/**
 * `muster cluster-health`: checks the health of every member, with the same output as etcdctl. `muster status` gives more detail.
 */
import process from 'node:process'
import { setTimeout as wait } from 'node:timers/promises'
import type { Command } from 'commander'
import type { ConnectionFlags } from '../cli/connection.ts'
import { printHint } from '../cli/hints.ts'
import { printLine } from '../cli/output.ts'
import { EtcdctlCluster, type EtcdctlMember } from '../etcdctl/cluster.ts'
import { addEtcdctlCommand, etcdctlAction, formatExamples } from '../etcdctl/command.ts'
import { ETCDCTL_EXIT, keyCommandError } from '../etcdctl/failures.ts'

const POLL_INTERVAL_MS = 10_000

interface HealthFlags extends ConnectionFlags {
  readonly forever?: boolean
}

export function addClusterHealth(program: Command): void {
  addEtcdctlCommand(program, 'cluster-health', 'check the health of every member, as etcdctl does')
    .option('-f, --forever', 'repeat every 10 seconds, until Ctrl-C')
    .addHelpText('after', formatExamples('cluster-health'))
    .action(etcdctlAction(run))
}

async function run(cmd: Command): Promise<void> {
  const flags: HealthFlags = cmd.optsWithGlobals()
  if (flags.forever === true) process.once('SIGINT', () => process.exit(0))
  await using cluster = await EtcdctlCluster.open(flags, false)
  const members = await membersOf(cluster)
  for (;;) {
    const healthy = await countHealthy(cluster, members)
    printLine(`cluster is ${healthy === members.length ? 'healthy' : healthy === 0 ? 'unavailable' : 'degraded'}`)
    if (flags.forever !== true) {
      if (healthy < members.length) process.exitCode = ETCDCTL_EXIT.unhealthy
      return
    }
    printLine('', 'next check after 10 second...', '')
    await wait(POLL_INTERVAL_MS)
  }
}

async function membersOf(cluster: EtcdctlCluster): Promise<readonly EtcdctlMember[]> {
  try {
    return await cluster.members()
  } catch (error) {
    printLine('cluster may be unhealthy: failed to list members')
    throw keyCommandError(ETCDCTL_EXIT.refused, error)
  }
}

async function countHealthy(cluster: EtcdctlCluster, members: readonly EtcdctlMember[]): Promise<number> {
  let healthy = 0
  for (const { id, clientURLs } of members) {
    if (clientURLs.length === 0) {
      printLine(`member ${id} is unreachable: no available published client urls`)
      continue
    }
    const found = await checkFirstReachableUrl(cluster, id, clientURLs)
    if (found === undefined) {
      printLine(`member ${id} is unreachable: [${clientURLs.join(' ')}] are all unreachable`)
      printHint(
        'a member may run, and only be unreachable from here: muster status also asks the other members about it',
      )
    } else if (found.isHealthy) printLine(`member ${id} is healthy: got healthy result from ${found.url}`)
    else printLine(`member ${id} is unhealthy: got unhealthy result from ${found.url}`)
    if (found?.isHealthy === true) healthy += 1
  }
  return healthy
}

async function checkFirstReachableUrl(
  cluster: EtcdctlCluster,
  id: string,
  urls: readonly string[],
): Promise<{ readonly url: string; readonly isHealthy: boolean } | undefined> {
  for (const url of urls) {
    if (!cluster.allowsUrl(url)) continue
    const result = await cluster.health(url)
    if (result.failure === undefined) return { url, isHealthy: result.isHealthy }
    printLine(`failed to check the health of member ${id} on ${url}: ${result.failure}`)
  }
  return undefined
}
