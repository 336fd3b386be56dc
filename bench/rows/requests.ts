/**
 * Benchmarks of read and write throughput and latency: at the leader with 1, 64 and 256 connections, through a follower, with long values,
 * with TTL refreshes, and with and without quorum reads.
 */
import type { BenchCluster } from '../cluster.ts'
import { cpuMicros, writtenBytes } from '../cpu.ts'
import { runLoad } from '../load.ts'
import type { LoadSpec } from '../load-spec.ts'
import { formOf, randomValue } from '../requests.ts'
import type { BenchMetric, BenchRow, BenchSample, Job, JobContext } from '../row.ts'
import type { Workspace } from '../workspace.ts'

const VALUE_BYTES = 256
const KEYS = 10_000
/** The number of keys for long values. With `KEYS` keys they would take a third of a gigabyte. */
const LONG_VALUE_KEYS = 1000
/** Longer than any benchmark runs. */
const TTL_SECONDS = 3600

interface RequestCase {
  readonly name: string
  readonly title: string
  readonly method: LoadSpec['method']
  readonly connections: number
  readonly target: 'leader' | 'follower'
  readonly query: string
  readonly loadOverrides?: Partial<Pick<LoadSpec, 'valueBytes' | 'keys' | 'closes' | 'form'>>
}

const PUT_64: RequestCase = {
  name: 'put64',
  title: 'PUT, 64 connections',
  method: 'PUT',
  connections: 64,
  target: 'leader',
  query: '',
}
const REFRESH_64: RequestCase = {
  ...PUT_64,
  name: 'refresh64',
  title: 'TTL refresh through a follower, 64',
  target: 'follower',
  loadOverrides: { form: `ttl=${TTL_SECONDS}&refresh=true&prevExist=true` },
}
const CASES: readonly RequestCase[] = [
  PUT_64,
  {
    name: 'put256',
    title: 'PUT, 256 connections',
    method: 'PUT',
    connections: 256,
    target: 'leader',
    query: '',
  },
  {
    name: 'put1',
    title: 'PUT, 1 connection',
    method: 'PUT',
    connections: 1,
    target: 'leader',
    query: '',
  },
  {
    name: 'putfollower64',
    title: 'PUT through a follower, 64',
    method: 'PUT',
    connections: 64,
    target: 'follower',
    query: '',
  },
  REFRESH_64,
  { ...REFRESH_64, name: 'refresh1000', title: 'TTL refresh through a follower, 1,000', connections: 1000 },
  {
    name: 'get64',
    title: 'GET, 64 connections',
    method: 'GET',
    connections: 64,
    target: 'leader',
    query: '',
  },
  {
    name: 'get256',
    title: 'GET, 256 connections',
    method: 'GET',
    connections: 256,
    target: 'leader',
    query: '',
  },
  {
    name: 'getnew64',
    title: 'GET, a new connection each, 64',
    method: 'GET',
    connections: 64,
    target: 'leader',
    query: '',
    loadOverrides: { closes: true },
  },
  {
    name: 'mixed64',
    title: '9 GETs to a PUT, 64',
    method: 'mixed',
    connections: 64,
    target: 'leader',
    query: '',
  },
  {
    name: 'qget64',
    title: 'GET quorum=true, 64',
    method: 'GET',
    connections: 64,
    target: 'leader',
    query: '?quorum=true',
  },
]

const LONG_VALUE_CASES: readonly RequestCase[] = [
  {
    ...PUT_64,
    name: 'put4k',
    title: 'PUT of 4 KiB, 64',
    loadOverrides: { valueBytes: 4096, keys: LONG_VALUE_KEYS },
  },
  {
    ...PUT_64,
    name: 'put4knew',
    title: 'PUT of 4 KiB to new keys, 64',
    loadOverrides: { valueBytes: 4096, keys: 0 },
  },
  {
    ...PUT_64,
    name: 'put32k',
    title: 'PUT of 32 KiB, 16',
    connections: 16,
    loadOverrides: { valueBytes: 32_768, keys: LONG_VALUE_KEYS },
  },
]

/** Each job has its own cluster, because the large heap and data files would affect other benchmarks. */
export const longValueJobs: readonly Job[] = LONG_VALUE_CASES.map((requestCase) => ({
  ...jobOf(requestCase, true),
  async run(context) {
    await warmUpCluster(context.cluster, context.workspace, context.workload.clusterWarmUpSeconds)
    return [await run(requestCase, context)]
  },
}))

/** One job per benchmark, all on a shared cluster. */
export const requestJobs: readonly Job[] = CASES.map((requestCase) => jobOf(requestCase, false))

/** Measures the first seconds of a cluster, while V8 is still compiling and the heap is still growing. */
export const coldStartJob: Job = jobOf({ ...PUT_64, name: 'putfresh64', title: 'PUT just after the start, 64' }, true)

/** Writes to a new cluster for a while, so that benchmarks measure its steady state. */
export async function warmUpCluster(cluster: BenchCluster, workspace: Workspace, seconds: number): Promise<void> {
  await runLoad(workspace, specOf(PUT_64, (await cluster.leader()).clientUrl, seconds))
}

function jobOf(requestCase: RequestCase, needsOwnCluster: boolean): Job {
  const row: BenchRow = { name: requestCase.name, title: requestCase.title, metrics: metricsOf(requestCase) }
  return { rows: [row], needsOwnCluster, run: async (context) => [await run(requestCase, context)] }
}

function specOf({ method, connections, query, loadOverrides }: RequestCase, url: string, seconds: number): LoadSpec {
  return {
    url,
    method,
    connections,
    query,
    seconds,
    keys: KEYS,
    layout: 'flat',
    valueBytes: VALUE_BYTES,
    ...loadOverrides,
  }
}

async function run(requestCase: RequestCase, { cluster, workspace, workload }: JobContext): Promise<BenchSample> {
  const leader = await cluster.leader()
  const target = requestCase.target === 'leader' ? leader : (await cluster.followers())[0]
  if (target === undefined) throw new Error('the cluster has no follower')
  const spec = specOf(requestCase, target.clientUrl, workload.seconds)
  if (requestCase.method !== 'PUT' || spec.form !== undefined) await fillKeys(workspace, spec)
  await runLoad(workspace, { ...spec, seconds: workload.warmUpSeconds })
  const before = cpuMicros(cluster.pids)
  const leaderBefore = cpuMicros([leader.pid])
  const writtenBefore = writtenBytes(leader.pid)
  const result = await runLoad(workspace, spec)
  const cpu = cpuMicros(cluster.pids) - before
  const cpuOfLeader = cpuMicros([leader.pid]) - leaderBefore
  const written = writtenBytes(leader.pid) - writtenBefore
  const errors: string[] = []
  if (result.errors > 0) errors.push(`${result.errors} of ${result.operations} requests failed`)
  if ((await cluster.leader()) !== leader) errors.push('the leader changed under load')
  return {
    row: requestCase.name,
    values: {
      rate: result.operations / result.seconds,
      p50Ms: result.p50Ms,
      p99Ms: result.p99Ms,
      p999Ms: result.p999Ms,
      cpuMicros: cpu / result.operations,
      leaderCpuMicros: cpuOfLeader / result.operations,
      // Shown for long values only. A run of a second or two may include no checkpoint, and then this value is too low.
      writtenShare: written / (result.operations * spec.valueBytes),
    },
    errors,
  }
}

/** Writes every key that a load expects to exist. Keys that the load refreshes get a TTL. */
async function fillKeys(workspace: Workspace, { url, keys, form }: LoadSpec): Promise<void> {
  const spec = { ...specOf(PUT_64, url, 0), operationsMax: keys }
  await runLoad(workspace, form === undefined ? spec : { ...spec, form: formOf(randomValue(VALUE_BYTES), TTL_SECONDS) })
}

function metricsOf({ loadOverrides }: RequestCase): readonly BenchMetric[] {
  const written = { id: 'writtenShare', label: 'bytes written/byte', digits: 2 }
  return [
    { id: 'rate', label: 'operations/s', digits: 0 },
    { id: 'p50Ms', label: 'p50 ms', digits: 2 },
    { id: 'p99Ms', label: 'p99 ms', digits: 2 },
    { id: 'p999Ms', label: 'p99.9 ms', digits: 2 },
    { id: 'cpuMicros', label: 'CPU us/operation', digits: 1 },
    { id: 'leaderCpuMicros', label: 'of which the leader', digits: 1 },
    ...(loadOverrides?.valueBytes === undefined ? [] : [written]),
  ]
}
