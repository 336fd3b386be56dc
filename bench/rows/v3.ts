/**
 * Compares muster with today's etcd, each through its own API and with TLS. The Go program in `bench/v3/` sends the load, and says what
 * each workload does.
 */
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { cpuMicros, privateBytes, writtenBytes } from '../cpu.ts'
import type { BenchMetric, Deployment, DeploymentContext, DeploymentJob, DeploymentKind, MetricValues } from '../row.ts'
import { buildProgram } from '../v3/deployment.ts'

/** The fields of the load generator's spec that differ between rows. */
interface Load {
  readonly workload: string
  readonly clients?: number
  readonly isSpread?: boolean
  readonly keys?: number
  readonly valueBytes?: number
  readonly rate?: number
  readonly warmUpSeconds?: number
  readonly seconds?: number
}

const METRICS: readonly BenchMetric[] = [
  { id: 'cpuMicros', label: 'CPU us/op', digits: 0 },
  { id: 'rate', label: 'ops/s', digits: 0 },
  { id: 'medianMs', label: 'median ms', digits: 2 },
  { id: 'p99Ms', label: 'p99 ms', digits: 1 },
]
const DISK_METRIC: BenchMetric = { id: 'diskBytes', label: 'bytes to one disk, for each byte of a value', digits: 2 }

/** Rows with the same object share their clusters. */
const newClusters = (): DeploymentKind => ({ api: 'v3', hasTls: true })
const SHARED = newClusters()

/** With TLS and a client that needs a core, V8 takes this much longer to compile the write path. */
const TLS_WARM_UP_FACTOR = 2.5
/** The first load of a deployment has a longer warm-up. */
const warmedUp = new WeakSet<Deployment>()

export const v3Jobs: readonly DeploymentJob[] = [
  loadJob('v3put64', 'write 256 bytes, 64 clients', { workload: 'put' }),
  loadJob('v3putspread', 'the same, on all members', { workload: 'put', isSpread: true }),
  loadJob('v3put1', 'write 256 bytes, one client', { workload: 'put', clients: 1 }),
  loadJob('v3get', 'read a key', { workload: 'get' }),
  loadJob('v3list', 'list a service', { workload: 'list' }),
  loadJob('v3qlist', 'list a service, linearizable', { workload: 'linearizableList' }),
  loadJob('v3qlistspread', 'the same, on all members', { workload: 'linearizableList', isSpread: true }),
  loadJob('v3renew', 'renew ten instances, 1,000 clients once a second', {
    workload: 'renew',
    clients: 1000,
    rate: 1000,
  }),
  loadJob('v3refresh64', 'refresh one key, 64 clients', { workload: 'refresh' }),
  loadJob('v3refresh1', 'refresh one key, one client', { workload: 'refresh', clients: 1 }),
  loadJob('v3refresh800', 'refresh one key, 1,000 clients and 800 a second', {
    workload: 'refresh',
    clients: 1000,
    rate: 800,
  }),
  loadJob('v3notify', 'a change reaches a watcher on a follower', {
    workload: 'watch',
    clients: 1,
    rate: 50,
    isSpread: true,
  }),
  loadJob('v3watch', 'a change reaches 1,000 watchers', { workload: 'watch', clients: 1000 }),
  loadJob('v3register', 'register an instance', { workload: 'register' }),
  loadJob('v3put4k', 'write 4 KiB', { workload: 'put', keys: 1000, valueBytes: 4096 }),
  loadJob('v3put32k', 'write 32 KiB, 16 clients', { workload: 'put', keys: 1000, valueBytes: 32_768, clients: 16 }),
  {
    rows: [
      {
        name: 'v3idle',
        title: 'after writing 100,000 keys',
        metrics: [
          { id: 'writtenMiB', label: 'private MiB of a member', digits: 0 },
          { id: 'idleMiB', label: 'the same after an idle minute', digits: 0 },
          { id: 'cpuMs', label: 'CPU ms/s in the second half of that minute', digits: 1 },
        ],
      },
    ],
    deploymentKind: newClusters(),
    measure: measureIdling,
  },
]

async function measureIdling(context: DeploymentContext): Promise<MetricValues> {
  const { deployment, workspace, workload } = context
  const meanMiB = () => mean(deployment.pids.map(privateBytes)) / 2 ** 20
  const fill = { workload: 'fill', keys: workload.bulkKeys, warmUpSeconds: 0, seconds: 0 }
  await generateLoad({ deployment, workspace, workload }, fill)
  const writtenMiB = meanMiB()
  const halfMs = workload.idleSeconds * 500
  await sleep(halfMs)
  await context.onWarmedUp?.()
  const before = cpuMicros(deployment.pids)
  await sleep(halfMs)
  return { writtenMiB, idleMiB: meanMiB(), cpuMs: (cpuMicros(deployment.pids) - before) / halfMs }
}

function loadJob(name: string, title: string, load: Load): DeploymentJob {
  const metrics = load.valueBytes === undefined ? METRICS : [...METRICS, DISK_METRIC]
  return { rows: [{ name, title, metrics }], deploymentKind: SHARED, measure: (context) => generateLoad(context, load) }
}

async function generateLoad(context: DeploymentContext, load: Load): Promise<MetricValues> {
  const { deployment, workspace, workload } = context
  const { pids, url, tls } = deployment
  const isFirstLoad = !warmedUp.has(deployment)
  warmedUp.add(deployment)
  const spec = {
    store: deployment.label.startsWith('etcd') ? 'etcd' : 'muster',
    endpoints: [url, ...(tls?.followerUrls ?? [])],
    ca: tls?.ca,
    clients: 64,
    keys: 10_000,
    valueBytes: 256,
    warmUpSeconds: isFirstLoad ? workload.clusterWarmUpSeconds * TLS_WARM_UP_FACTOR : workload.warmUpSeconds,
    seconds: workload.seconds,
    ...load,
  }
  const { stdout } = workspace.spawn(buildProgram('load', '.'), [JSON.stringify(spec)], { output: 'capture' })
  const usage = () => ({ cpu: cpuMicros(pids), bytes: mean(pids.map(writtenBytes)) })
  let before = usage()
  for await (const line of createInterface(stdout as NodeJS.ReadableStream)) {
    if (line === 'measuring') {
      await context.onWarmedUp?.()
      before = usage()
      continue
    }
    const { cpu, bytes } = usage()
    const { operations, seconds, medianMs, p99Ms } = JSON.parse(line)
    const diskBytes = (bytes - before.bytes) / operations / spec.valueBytes
    return { cpuMicros: (cpu - before.cpu) / operations, rate: operations / seconds, medianMs, p99Ms, diskBytes }
  }
  throw new Error('the load generator ended without a result; its message is above')
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length
}
