/**
 * A fleet of real agents is cut off for longer than its TTL. Each member has only twice the CPU that it needed for the fleet before.
 *
 * In `recovery` all instances expire. In `recoveryHeld` the members hold them, as those of `muster init` do.
 */
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as rest } from 'node:timers/promises'
import { resolveAnnounceOptions } from '../../src/catalog/settings.ts'
import type { MusterClient } from '../../src/client/client.ts'
import { cpuMicros } from '../cpu.ts'
import { limitCpu } from '../fleet/cpu-quota.ts'
import { startSecure } from '../fleet/secure-cluster.ts'
import { ask, PER_AGENT, PER_SERVICE, type Traffic } from '../fleet/spec.ts'
import type { Job, JobContext, Measure, Sample } from '../row.ts'
import { enable, inBatches, tokenOf } from './tokens.ts'

const INSTANCES = 2_000
const { ttl, refreshMs } = resolveAnnounceOptions({})
const CUT_MS = ttl * 1000 + refreshMs
const BACK_MS_MAX = 120_000
const LOOK_MS = 1_000

const MEASURES: readonly Measure[] = [
  { id: 'cores', label: 'cores that all members may use', digits: 2 },
  { id: 'backSeconds', label: 'seconds until all are back', digits: 0, goal: { of: 'value', bound: 'max', limit: 30 } },
  { id: 'connections', label: 'new connections of an agent', digits: 1 },
  { id: 'requests', label: 'requests of an agent', digits: 1 },
  { id: 'lost', label: 'instances that were unlisted for a time', digits: 0 },
]

export const recoveryJobs: readonly Job[] = [
  jobOf('recovery', 'a fleet that has expired comes back', false),
  jobOf('recoveryHeld', 'a fleet that was held comes back', true),
]

function jobOf(name: string, title: string, holds: boolean): Job {
  const run = async (context: JobContext): Promise<Sample[]> => [{ row: name, ...(await measure(context, holds)) }]
  return { rows: [{ name, title, measures: MEASURES }], ownCluster: true, isOursOnly: true, run }
}

async function measure({ cluster: plain, workspace }: JobContext, holds: boolean): Promise<Omit<Sample, 'row'>> {
  await plain.stop()
  await using stack = new AsyncDisposableStack()
  // Agents would go around the cut, if they learned of a member's own https URL.
  const flags = (url: string): string[] => [`--hold-mass-expiry=${holds}`, `--advertise-client-urls=${url}`]
  const { cluster, endpoints, ca } = await startSecure(plain.contender, workspace, flags)
  stack.defer(() => cluster.stop())
  const users = Array.from({ length: INSTANCES / PER_AGENT }, (_, at) => `team-${at}`)
  const root = stack.use(await enable(cluster, users, '/services/*'))
  const tokens = await inBatches(users, (user) => tokenOf(root, user))
  const file = join(import.meta.dirname, '../fleet/real-worker.ts')
  const worker = workspace.spawn(process.execPath, [file], { output: 'drop', channel: true })
  stack.defer(() => void worker.kill('SIGKILL'))
  await ask(worker, { endpoints, ca, instances: INSTANCES, first: 0, tokens })
  await rest(refreshMs)

  const before = cluster.pids.map((pid) => cpuMicros([pid]))
  await rest(refreshMs)
  // The same for all, since any of them may come to lead.
  const cores =
    (2 * Math.max(...cluster.pids.map((pid, at) => cpuMicros([pid]) - (before[at] ?? 0)))) / 1000 / refreshMs
  const { index: cutIndex } = await root.get('/', { quorum: true })
  for (const pid of cluster.pids) stack.use(limitCpu(pid, cores))
  await ask(worker, 'cut')
  await rest(CUT_MS)
  const errors = (await confirmedOf(root, 0)).length > 0 ? ['instances were still confirmed at the end of the cut'] : []
  await ask(worker, 'mend')

  const mendedMs = performance.now()
  const createdIndexes = await untilBack(root, mendedMs + BACK_MS_MAX)
  const backSeconds = (performance.now() - mendedMs) / 1000
  if (createdIndexes.length < INSTANCES) errors.push(`only ${createdIndexes.length} instances came back`)
  const { connections, requests } = await ask<Traffic>(worker, 'report')
  const values = {
    backSeconds,
    cores: cores * cluster.pids.length,
    connections: connections / users.length,
    requests: requests / users.length,
    lost: INSTANCES - createdIndexes.filter((index) => index <= cutIndex).length,
  }
  return { values, errors }
}

/** One service at a time, since listings take the members' CPU too. */
async function untilBack(root: MusterClient, deadlineMs: number): Promise<number[]> {
  const all: number[] = []
  for (let service = 0; service < INSTANCES / PER_SERVICE; ) {
    const confirmed = await confirmedOf(root, service).catch(() => [])
    if (confirmed.length < PER_SERVICE && performance.now() < deadlineMs) await rest(LOOK_MS)
    else {
      all.push(...confirmed)
      service += 1
    }
  }
  return all
}

/** @returns the index at which each address was created. One that is held has a longer TTL. */
async function confirmedOf(root: MusterClient, service: number): Promise<number[]> {
  const { nodes = [] } = (await root.get(`/services/service-${service}`)).node
  return nodes.filter((node) => (node.ttl ?? 0) <= ttl).map(({ createdIndex = 0 }) => createdIndex)
}
