/**
 * Measures recovery after a fleet of real agents is partitioned from the cluster for longer than its TTL. Each member is limited to twice
 * the CPU that it needed for the fleet before.
 *
 * In `recovery` all instances expire. In `recoveryHeld` the members run with `--hold-mass-expiry`, which `muster init` sets. They then keep
 * the instances listed as unconfirmed when a whole service stops renewing.
 */
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { resolveRegistrationOptions } from '../../src/catalog/settings.ts'
import type { MusterClient } from '../../src/client/client.ts'
import { cpuMicros } from '../cpu.ts'
import { limitCpu } from '../fleet/cpu-quota.ts'
import { startSecureCluster } from '../fleet/secure-cluster.ts'
import { type AgentTraffic, callWorker, INSTANCES_PER_AGENT, INSTANCES_PER_SERVICE } from '../fleet/spec.ts'
import type { BenchMetric, BenchSample, Job, JobContext } from '../row.ts'
import { createToken, enableAuth, inBatches } from './tokens.ts'

const INSTANCES = 2_000
const { ttl, refreshMs } = resolveRegistrationOptions({})
const PARTITION_MS = ttl * 1000 + refreshMs
const RECOVERY_MS_MAX = 120_000
const POLL_INTERVAL_MS = 1_000

const METRICS: readonly BenchMetric[] = [
  { id: 'cores', label: 'cores that all members may use', digits: 2 },
  { id: 'backSeconds', label: 'seconds until all are back', digits: 0 },
  { id: 'connections', label: 'new connections of an agent', digits: 1 },
  { id: 'requests', label: 'requests of an agent', digits: 1 },
  { id: 'lost', label: 'instances that were unlisted for a time', digits: 0 },
]

export const recoveryJobs: readonly Job[] = [
  jobOf('recovery', 'a fleet that has expired comes back', false),
  jobOf('recoveryHeld', 'a fleet that was held comes back', true),
]

function jobOf(name: string, title: string, holdsMassExpiry: boolean): Job {
  const run = async (context: JobContext): Promise<BenchSample[]> => [
    { row: name, ...(await measure(context, holdsMassExpiry)) },
  ]
  return { rows: [{ name, title, metrics: METRICS }], needsOwnCluster: true, isThisCheckoutOnly: true, run }
}

async function measure(
  { cluster: unusedCluster, workspace }: JobContext,
  holdsMassExpiry: boolean,
): Promise<Omit<BenchSample, 'row'>> {
  await unusedCluster.stop()
  await using stack = new AsyncDisposableStack()
  // Advertise only the plain URL. Agents that learned a member's https URL would bypass the relays and the partition.
  const flags = (url: string): string[] => [`--hold-mass-expiry=${holdsMassExpiry}`, `--advertise-client-urls=${url}`]
  const { cluster, endpoints, ca } = await startSecureCluster(unusedCluster.contender, workspace, flags)
  stack.defer(() => cluster.stop())
  const users = Array.from({ length: INSTANCES / INSTANCES_PER_AGENT }, (_, at) => `team-${at}`)
  const root = stack.use(await enableAuth(cluster, users, '/services/*'))
  const tokens = await inBatches(users, (user) => createToken(root, user))
  const file = join(import.meta.dirname, '../fleet/real-worker.ts')
  const worker = workspace.spawn(process.execPath, [file], { output: 'drop', hasIpc: true })
  stack.defer(() => void worker.kill('SIGKILL'))
  await callWorker(worker, { endpoints, ca, instances: INSTANCES, first: 0, tokens })
  await sleep(refreshMs)

  const before = cluster.pids.map((pid) => cpuMicros([pid]))
  await sleep(refreshMs)
  // All members get the same limit, since any of them may become the leader.
  const cores =
    (2 * Math.max(...cluster.pids.map((pid, at) => cpuMicros([pid]) - (before[at] ?? 0)))) / 1000 / refreshMs
  const { index: partitionIndex } = await root.get('/', { quorum: true })
  for (const pid of cluster.pids) stack.use(limitCpu(pid, cores))
  await callWorker(worker, 'cut')
  await sleep(PARTITION_MS)
  const errors = (await listRenewed(root, 0)).length > 0 ? ['instances were still confirmed at the end of the cut'] : []
  await callWorker(worker, 'mend')

  const healedMs = performance.now()
  const createdIndexes = await waitForRecovery(root, healedMs + RECOVERY_MS_MAX)
  const backSeconds = (performance.now() - healedMs) / 1000
  if (createdIndexes.length < INSTANCES) errors.push(`only ${createdIndexes.length} instances came back`)
  const { connections, requests } = await callWorker<AgentTraffic>(worker, 'report')
  const values = {
    backSeconds,
    cores: cores * cluster.pids.length,
    connections: connections / users.length,
    requests: requests / users.length,
    lost: INSTANCES - createdIndexes.filter((index) => index <= partitionIndex).length,
  }
  return { values, errors }
}

/** Polls one service at a time, because listings also use the members' limited CPU. */
async function waitForRecovery(root: MusterClient, deadlineMs: number): Promise<number[]> {
  const all: number[] = []
  for (let service = 0; service < INSTANCES / INSTANCES_PER_SERVICE;) {
    const renewed = await listRenewed(root, service).catch(() => [])
    if (renewed.length < INSTANCES_PER_SERVICE && performance.now() < deadlineMs) await sleep(POLL_INTERVAL_MS)
    else {
      all.push(...renewed)
      service += 1
    }
  }
  return all
}

/** @returns The `createdIndex` of each renewed address of the service. An address that `--hold-mass-expiry` keeps listed has a longer TTL. */
async function listRenewed(root: MusterClient, service: number): Promise<number[]> {
  const { nodes = [] } = (await root.get(`/services/service-${service}`)).node
  return nodes.filter((node) => (node.ttl ?? 0) <= ttl).map(({ createdIndex = 0 }) => createdIndex)
}
