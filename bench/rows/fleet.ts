/**
 * A fleet of agents, each with ten instances and a token of its own, over TLS. One instance in a hundred changes each minute,
 * while DNS and a blocking query for each service read.
 *
 * The first part of the time is the steady state, in which CPU and latency are measured. Then the leader is killed and started again, and
 * later each member restarts in turn. `fleet10k` is the steady state alone, with 10,000 instances.
 */
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as rest } from 'node:timers/promises'
import { resolveAnnounceOptions } from '../../src/catalog/settings.ts'
import type { Cluster, ClusterMember } from '../cluster.ts'
import { cpuMicros, peakResidentBytes, residentBytes } from '../cpu.ts'
import { Readers } from '../fleet/readers.ts'
import { MEMORY_BYTES, startSecure } from '../fleet/secure-cluster.ts'
import { ask, PER_AGENT, PER_SERVICE, type Report } from '../fleet/spec.ts'
import { FLEET_GOAL } from '../options.ts'
import type { Goal, Job, JobContext, Measure, Sample } from '../row.ts'
import { enable, inBatches, tokenOf } from './tokens.ts'

const WORKERS = 2
/** What `muster init` sets beside TLS. Its `--enforce-login` only keeps authentication from being disabled. */
const INIT_FLAGS = ['--require-login', '--hold-mass-expiry']
const USERS = 1000
const { refreshMs } = resolveAnnounceOptions({})
/** Shares of the whole time. After the last restart the rest of it passes, in which a lost instance would expire. */
const SHARE = { settling: 0.05, steady: 0.4, down: 0.02, between: 0.08 } as const
/** For the readers' answers to the last changes. Milliseconds. */
const ARRIVE_MS = 2_000

const atMost = (limit: number): { readonly goal: Goal } => ({ goal: { of: 'value', bound: 'max', limit } })
const SIZE: Measure = {
  id: 'instances',
  label: 'instances',
  digits: 0,
  goal: { of: 'value', bound: 'min', limit: FLEET_GOAL },
}
const STEADY: readonly Measure[] = [
  { id: 'lost', label: 'instances lost', digits: 0, ...atMost(0) },
  { id: 'cores', label: 'cores of all members', digits: 2, ...atMost(1) },
  { id: 'cpuMicros', label: 'CPU us/instance and renewal', digits: 1 },
  { id: 'p99Ms', label: 'a change reaches its reader, p99 ms', digits: 0, ...atMost(100) },
  { id: 'kbEach', label: 'kB/instance, beyond an empty member', digits: 1 },
  { id: 'peakMib', label: 'peak MiB of a member', digits: 0, ...atMost(MEMORY_BYTES / 2 ** 20) },
]
const RESTARTS: readonly Measure[] = [
  { id: 'restartsP99Ms', label: 'the same p99 during restarts', digits: 0 },
  { id: 'busiestShare', label: 'share of agents at the busiest member', digits: 2, ...atMost(0.4) },
]

export const fleetJobs: readonly Job[] = [
  jobOf('fleet', 'a fleet through restarts', Number.POSITIVE_INFINITY, [SIZE, ...STEADY, ...RESTARTS]),
  jobOf('fleet10k', '10,000 instances', 10_000, STEADY),
]

function jobOf(name: string, title: string, instancesMax: number, measures: readonly Measure[]): Job {
  const run = async (context: JobContext): Promise<readonly Sample[]> => {
    if (context.cluster.contender.label === 'etcd') return [{ row: name, values: {}, errors: [], isSkipped: true }]
    const instances = Math.min(instancesMax, context.effort.fleetInstances)
    return [{ row: name, ...(await measure(context, instances, measures !== STEADY)) }]
  }
  return { rows: [{ name, title, measures }], ownCluster: true, run }
}

async function measure(
  { cluster: plain, workspace, effort }: JobContext,
  instances: number,
  restarts: boolean,
): Promise<Omit<Sample, 'row'>> {
  await plain.stop()
  await using stack = new AsyncDisposableStack()
  const { cluster, dnsPorts, ...access } = await startSecure(plain.contender, workspace, () => INIT_FLAGS)
  stack.defer(() => cluster.stop())
  const emptyBytes = Math.min(...cluster.pids.map(residentBytes))
  const users = Array.from({ length: instances / PER_AGENT }, (_, at) => `team-${at % USERS}`)
  const root = stack.use(await enable(cluster, [...new Set(users)], '/services/*'))
  cluster.token = await tokenOf(root, 'root')
  const tokens = await inBatches(users, (user) => tokenOf(root, user))
  const workers = Array.from({ length: WORKERS }, () =>
    workspace.spawn(process.execPath, [join(import.meta.dirname, '../fleet/worker.ts')], {
      output: 'drop',
      channel: true,
    }),
  )
  stack.defer(() => workers.forEach((worker) => void worker.kill('SIGKILL')))
  const each = users.length / WORKERS
  await Promise.all(
    workers.map((worker, at) =>
      ask(worker, { ...access, instances, first: at * each, tokens: tokens.slice(at * each, (at + 1) * each) }),
    ),
  )
  const readers = stack.use(new Readers(access, tokens[0] as string, dnsPorts, instances / PER_SERVICE))
  const reports = (): Promise<readonly Report[]> => Promise.all(workers.map((worker) => ask(worker, 'report')))
  const pass = (share: number): Promise<void> => rest(share * effort.fleetSeconds * 1000)
  const p99Of = async (all: readonly Report[]): Promise<number> => {
    await rest(ARRIVE_MS)
    const delays = all.flatMap(({ changes }) => changes).map((change) => readers.delayMsOf(change))
    return delays.sort((a, b) => a - b)[Math.floor(delays.length * 0.99)] ?? Number.NaN
  }
  await reports()
  await pass(SHARE.settling)
  await reports()

  const [fromMs, cpuBefore] = [performance.now(), cpuMicros(cluster.pids)]
  await pass(SHARE.steady)
  const cores = (cpuMicros(cluster.pids) - cpuBefore) / 1000 / (performance.now() - fromMs)
  const values: Record<string, number> = {
    instances,
    cores,
    cpuMicros: (cores * refreshMs * 1000) / instances,
    kbEach: (Math.max(...cluster.pids.map(peakResidentBytes)) - emptyBytes) / 1000 / instances,
    p99Ms: await p99Of(await reports()),
  }
  const peaks = restarts ? await restartAll(cluster, pass) : []
  if (restarts) await rest(Math.max(0, fromMs + effort.fleetSeconds * 1000 - performance.now()))

  const last = await reports()
  if (restarts) Object.assign(values, { restartsP99Ms: await p99Of(last), busiestShare: busiestShareOf(last) })
  const { expireCount } = JSON.parse((await root.request('GET', '/v2/stats/store')).text)
  values['lost'] = Math.max(
    expireCount,
    last.reduce((sum, { lost }) => sum + lost, 0),
  )
  values['peakMib'] = Math.max(...peaks, ...cluster.pids.map(peakResidentBytes)) / 2 ** 20
  const { good, bad } = readers.dns
  const errors = readers.haveAllAnswers ? [] : ['a blocking query was never answered']
  if (good === 0 || bad > 0) errors.push(`${bad} of ${good + bad} DNS answers had no address`)
  return { values, errors }
}

/** @returns the most memory that each process had that was ended. */
async function restartAll(cluster: Cluster, pass: (share: number) => Promise<void>): Promise<number[]> {
  const peaks: number[] = []
  const restart = async (member: ClusterMember, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> => {
    peaks.push(peakResidentBytes(member.pid))
    await cluster.end(member, signal)
    await pass(SHARE.down)
    cluster.startAgain(member)
    await cluster.untilServing()
    await pass(SHARE.between)
  }
  await restart(await cluster.leader(), 'SIGKILL')
  for (const member of cluster.members) await restart(member, 'SIGTERM')
  return peaks
}

function busiestShareOf(reports: readonly Report[]): number {
  const all = reports.flatMap(({ endpoints }) => endpoints)
  return (
    Math.max(
      ...Map.groupBy(all, String)
        .values()
        .map(({ length }) => length),
    ) / all.length
  )
}
