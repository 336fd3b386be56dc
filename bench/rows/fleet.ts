/**
 * Benchmarks a fleet of agents over TLS, each with ten instances and its own token. One instance in a hundred changes each minute, while
 * DNS queries and one blocking query per service read the catalog.
 *
 * CPU and latency are first measured in the steady state. Then the leader is killed and restarted, and later each member restarts in turn.
 * `fleet10k` measures only the steady state, with 10,000 instances.
 */
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { resolveRegistrationOptions } from '../../src/catalog/settings.ts'
import type { BenchCluster, BenchMember } from '../cluster.ts'
import { cpuMicros, peakResidentBytes, residentBytes } from '../cpu.ts'
import { FleetReaders } from '../fleet/readers.ts'
import { startSecureCluster } from '../fleet/secure-cluster.ts'
import { callWorker, INSTANCES_PER_SERVICE, type WorkerReport } from '../fleet/spec.ts'
import type { BenchMetric, BenchSample, Job, JobContext } from '../row.ts'
import { createToken, enableAuth, inBatches } from './tokens.ts'

const WORKERS = 2
/** The flags that `muster init` sets besides TLS. Its `--enforce-login` is omitted, since it only prevents disabling authentication. */
const INIT_FLAGS = ['--require-login', '--hold-mass-expiry']
const USERS = 1000
const { refreshMs } = resolveRegistrationOptions({})
/**
 * The length of each phase as a fraction of the whole run. The remainder follows the last restart, so that a lost instance has time to
 * expire.
 */
const PHASE_FRACTIONS = { warmUp: 0.05, steady: 0.4, memberDown: 0.02, betweenRestarts: 0.08 } as const
/** Time for the readers to receive the last changes. */
const DELIVERY_MS = 2_000

const SIZE_METRIC: BenchMetric = { id: 'instances', label: 'instances', digits: 0 }
const STEADY_METRICS: readonly BenchMetric[] = [
  { id: 'lost', label: 'instances lost', digits: 0 },
  { id: 'cores', label: 'cores of all members', digits: 2 },
  { id: 'agentCores', label: 'cores of the simulated agents', digits: 2 },
  { id: 'cpuMicros', label: 'CPU us/instance and renewal', digits: 1 },
  { id: 'p99Ms', label: 'a change reaches its reader, p99 ms', digits: 0 },
  { id: 'kbEach', label: 'kB/instance, beyond an empty member', digits: 1 },
  { id: 'peakMib', label: 'peak MiB of a member', digits: 0 },
]
const RESTART_METRICS: readonly BenchMetric[] = [
  { id: 'restartsCores', label: 'cores of all members during restarts', digits: 2 },
  { id: 'restartsAgentCores', label: 'cores of the simulated agents during restarts', digits: 2 },
  { id: 'restartsP99Ms', label: 'the same p99 during restarts', digits: 0 },
  { id: 'busiestShare', label: 'share of agents at the busiest member', digits: 2 },
]

export const fleetJobs: readonly Job[] = [
  jobOf('fleet', 'a fleet through restarts', Number.POSITIVE_INFINITY, [
    SIZE_METRIC,
    ...STEADY_METRICS,
    ...RESTART_METRICS,
  ]),
  jobOf('fleet10k', '10,000 instances', 10_000, STEADY_METRICS),
]

function jobOf(name: string, title: string, instancesMax: number, metrics: readonly BenchMetric[]): Job {
  const run = async (context: JobContext): Promise<readonly BenchSample[]> => {
    if (context.cluster.contender.label === 'etcd') return [{ row: name, values: {}, errors: [], isSkipped: true }]
    const instances = Math.min(instancesMax, context.workload.fleetInstances)
    return [{ row: name, ...(await measure(context, instances, metrics !== STEADY_METRICS)) }]
  }
  return { rows: [{ name, title, metrics }], needsOwnCluster: true, run }
}

async function measure(
  { cluster: unusedCluster, workspace, workload }: JobContext,
  instances: number,
  withRestarts: boolean,
): Promise<Omit<BenchSample, 'row'>> {
  await unusedCluster.stop()
  await using stack = new AsyncDisposableStack()
  const { cluster, dnsPorts, ...connection } = await startSecureCluster(
    unusedCluster.contender,
    workspace,
    () => INIT_FLAGS,
  )
  stack.defer(() => cluster.stop())
  const emptyBytes = Math.min(...cluster.pids.map(residentBytes))
  const users = Array.from({ length: instances / workload.instancesPerAgent }, (_, at) => `team-${at % USERS}`)
  const root = stack.use(await enableAuth(cluster, [...new Set(users)], '/services/*'))
  cluster.token = await createToken(root, 'root')
  const tokens = await inBatches(users, (user) => createToken(root, user))
  const workers = Array.from({ length: WORKERS }, () =>
    workspace.spawn(process.execPath, [join(import.meta.dirname, '../fleet/worker.ts')], {
      output: 'drop',
      hasIpc: true,
    }),
  )
  stack.defer(() => workers.forEach((worker) => void worker.kill('SIGKILL')))
  const agentsPerWorker = users.length / WORKERS
  await Promise.all(
    workers.map((worker, at) =>
      callWorker(worker, {
        ...connection,
        instances,
        instancesPerAgent: workload.instancesPerAgent,
        first: at * agentsPerWorker,
        tokens: tokens.slice(at * agentsPerWorker, (at + 1) * agentsPerWorker),
      }),
    ),
  )
  const readers = stack.use(
    new FleetReaders(connection, tokens[0] as string, dnsPorts, instances / INSTANCES_PER_SERVICE),
  )
  const collectReports = (): Promise<readonly WorkerReport[]> =>
    Promise.all(workers.map((worker) => callWorker(worker, 'report')))
  const waitFraction = (fraction: number): Promise<void> => sleep(fraction * workload.fleetSeconds * 1000)
  const p99Of = async (all: readonly WorkerReport[]): Promise<number> => {
    await sleep(DELIVERY_MS)
    const delays = all.flatMap(({ changes }) => changes).map((change) => readers.delayMsOf(change))
    return delays.sort((a, b) => a - b)[Math.floor(delays.length * 0.99)] ?? Number.NaN
  }
  await collectReports()
  await waitFraction(PHASE_FRACTIONS.warmUp)
  await collectReports()

  const fromMs = performance.now()
  // Members and agents share the machine, so each one's share shows which of them runs out of CPU.
  let exitedMicros = 0
  const coresDuring = async (phase: () => Promise<void>): Promise<readonly [members: number, agents: number]> => {
    const members = () => exitedMicros + cpuMicros(cluster.pids)
    const agents = () => cpuMicros(workers.map(({ pid }) => pid as number))
    const before = { ms: performance.now(), members: members(), agents: agents() }
    await phase()
    const micros = (performance.now() - before.ms) * 1000
    return [(members() - before.members) / micros, (agents() - before.agents) / micros]
  }
  const [cores, agentCores] = await coresDuring(() => waitFraction(PHASE_FRACTIONS.steady))
  const values: Record<string, number> = {
    instances,
    cores,
    agentCores,
    cpuMicros: (cores * refreshMs * 1000) / instances,
    kbEach: (Math.max(...cluster.pids.map(peakResidentBytes)) - emptyBytes) / 1000 / instances,
    p99Ms: await p99Of(await collectReports()),
  }
  const peaks: number[] = []
  if (withRestarts) {
    const beforeStop = (pid: number): void => {
      peaks.push(peakResidentBytes(pid))
      exitedMicros += cpuMicros([pid])
    }
    const [restartsCores, restartsAgentCores] = await coresDuring(() => restartAll(cluster, waitFraction, beforeStop))
    Object.assign(values, { restartsCores, restartsAgentCores })
    await sleep(Math.max(0, fromMs + workload.fleetSeconds * 1000 - performance.now()))
  }

  const last = await collectReports()
  if (withRestarts) Object.assign(values, { restartsP99Ms: await p99Of(last), busiestShare: busiestShareOf(last) })
  const { expireCount } = JSON.parse((await root.request('GET', '/v2/stats/store')).text)
  values['lost'] = Math.max(
    expireCount,
    last.reduce((sum, { lost }) => sum + lost, 0),
  )
  values['peakMib'] = Math.max(...peaks, ...cluster.pids.map(peakResidentBytes)) / 2 ** 20
  const { good, bad } = readers.dnsResponses
  const errors = readers.haveAllResponded ? [] : ['a blocking query was never answered']
  if (good === 0 || bad > 0) errors.push(`${bad} of ${good + bad} DNS answers had no address`)
  return { values, errors }
}

async function restartAll(
  cluster: BenchCluster,
  waitFraction: (fraction: number) => Promise<void>,
  beforeStop: (pid: number) => void,
): Promise<void> {
  const restart = async (member: BenchMember, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> => {
    beforeStop(member.pid)
    await cluster.terminate(member, signal)
    await waitFraction(PHASE_FRACTIONS.memberDown)
    cluster.restart(member)
    await cluster.waitUntilServing()
    await waitFraction(PHASE_FRACTIONS.betweenRestarts)
  }
  await restart(await cluster.leader(), 'SIGKILL')
  for (const member of cluster.members) await restart(member, 'SIGTERM')
}

function busiestShareOf(collectReports: readonly WorkerReport[]): number {
  const all = collectReports.flatMap(({ endpoints }) => endpoints)
  return (
    Math.max(
      ...Map.groupBy(all, String)
        .values()
        .map(({ length }) => length),
    ) / all.length
  )
}
