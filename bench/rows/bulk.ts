/**
 * Benchmarks with many keys: their memory use, the duration of a recursive list, and how long a killed member takes to serve again. All
 * three share one fresh cluster, which is filled once.
 */
import { once } from 'node:events'
import { connect } from 'node:net'
import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import type { BenchCluster, BenchMember } from '../cluster.ts'
import { cpuMicros, residentBytes } from '../cpu.ts'
import { runLoad } from '../load.ts'
import type { LoadSpec } from '../load-spec.ts'
import { getSize, getText } from '../requests.ts'
import type { BenchMetric, BenchRow, BenchSample, Job, JobContext } from '../row.ts'
import { median } from '../statistics.ts'

const VALUE_BYTES = 100
const CONNECTIONS = 64
/** Writes before the first memory reading, so that the code and buffers that every member needs are not attributed to the keys. */
const WARM_UP_WRITES = 5000
/** Time for garbage collection and compaction before each memory reading. */
const IDLE_MS = 3000
const LIST_REPETITIONS = 7
const RESTART_MS_MAX = 60_000
const RESTART_POLL_MS = 20
const MEBIBYTE = 1024 * 1024

function rowOf(name: string, title: string, metric: Omit<BenchMetric, 'digits'>, ...more: BenchMetric[]): BenchRow {
  return { name, title, metrics: [{ ...metric, digits: 0 }, ...more] }
}

const ROWS = {
  memory: rowOf('memory', '100,000 keys of 100 bytes', { id: 'growthMebibytes', label: 'growth of a member, MiB' }),
  list: rowOf('list', 'recursive list of them', { id: 'listMs', label: 'ms' }),
  restart: rowOf(
    'restart',
    'a follower with them, after kill -9',
    { id: 'restartMs', label: 'ms until it serves' },
    { id: 'restartCpuMs', label: 'CPU ms until then', digits: 0 },
    { id: 'relistedMs', label: 'ms until it has listed them all', digits: 0 },
  ),
} as const

export const bulkJob: Job = { rows: Object.values(ROWS), needsOwnCluster: true, run }

async function run({ cluster, workspace, workload, selectedRows }: JobContext): Promise<readonly BenchSample[]> {
  const samples: BenchSample[] = []
  const leader = await cluster.leader()
  const { bulkKeys } = workload
  const fill: LoadSpec = {
    url: leader.clientUrl,
    method: 'PUT',
    connections: CONNECTIONS,
    seconds: 0,
    keys: bulkKeys,
    layout: 'nested',
    valueBytes: VALUE_BYTES,
    query: '',
    operationsMax: bulkKeys,
  }
  await runLoad(workspace, { ...fill, operationsMax: Math.min(WARM_UP_WRITES, bulkKeys) })
  await sleep(IDLE_MS)
  const before = meanResidentBytes(cluster)
  const filled = await runLoad(workspace, fill)
  await sleep(IDLE_MS)
  const growth = (meanResidentBytes(cluster) - before) / MEBIBYTE
  const errors = filled.errors > 0 ? [`${filled.errors} of ${bulkKeys} writes failed`] : []
  if (selectedRows.has('memory')) samples.push({ row: 'memory', values: { growthMebibytes: growth }, errors })
  if (selectedRows.has('list')) samples.push(await measureList(leader, bulkKeys))
  if (selectedRows.has('restart')) samples.push(await measureRestart(cluster, bulkKeys))
  return samples
}

async function measureList(leader: BenchMember, keys: number): Promise<BenchSample> {
  const errors: string[] = []
  const times: number[] = []
  for (let round = 0; round < LIST_REPETITIONS; round++) {
    const begin = performance.now()
    errors.push(...(await listOnce(leader, keys)))
    times.push(performance.now() - begin)
  }
  return { row: 'list', values: { listMs: median(times) }, errors }
}

/** @returns Error messages if the response is incorrect. */
async function listOnce(member: BenchMember, keys: number): Promise<readonly string[]> {
  const { status, bytes } = await getSize(`${member.clientUrl}/v2/keys/bulk?recursive=true`)
  return status === 200 && bytes >= keys * VALUE_BYTES ? [] : [`a list answered ${status} with ${bytes} bytes`]
}

async function measureRestart(cluster: BenchCluster, keys: number): Promise<BenchSample> {
  const [follower] = await cluster.followers()
  if (follower === undefined) throw new Error('the cluster has no follower')
  await cluster.terminate(follower, 'SIGKILL')
  const begin = performance.now()
  cluster.restart(follower)
  const errors = (await waitUntilReadable(`${follower.clientUrl}/v2/keys/bulk/0/0`))
    ? []
    : ['the member did not come back']
  const restartMs = performance.now() - begin
  const restartCpuMs = cpuMicros([follower.pid]) / 1000
  // A full list exposes any work that the member deferred until after it started serving.
  errors.push(...(await listOnce(follower, keys)))
  return { row: 'restart', values: { restartMs, restartCpuMs, relistedMs: performance.now() - begin }, errors }
}

async function waitUntilReadable(url: string): Promise<boolean> {
  const deadline = performance.now() + RESTART_MS_MAX
  while (performance.now() < deadline) {
    const response = (await acceptsConnections(new URL(url))) ? await getText(url).catch(() => undefined) : undefined
    if (response?.status === 200) return true
    await sleep(RESTART_POLL_MS)
  }
  return false
}

/** Probes the port with a TCP connection. Rapidly retried HTTP requests would take a fifth of a core from the starting member. */
function acceptsConnections({ hostname, port }: URL): Promise<boolean> {
  const socket = connect(Number(port), hostname)
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy())
}

function meanResidentBytes({ pids }: BenchCluster): number {
  return pids.reduce((sum, pid) => sum + residentBytes(pid), 0) / pids.length
}
