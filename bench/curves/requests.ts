/**
 * Curves of read and write performance at the leader by value size, connections, stored keys and cluster size.
 */
import { BenchCluster } from '../cluster.ts'
import { cpuMicros, residentBytes } from '../cpu.ts'
import { runLoad } from '../load.ts'
import type { LoadResult, LoadSpec } from '../load-spec.ts'
import type { Curve, Panel, Point, PointContext } from './curve.ts'

const KEYS = 1000
const CONNECTIONS = 64
const VALUE_BYTES = 256
const STORED_BYTES = 100
const WARM_UP_SECONDS = 1
const MEBIBYTE = 1024 * 1024

const RATES: Panel = {
  title: 'requests a second',
  series: [
    { id: 'getRate', label: 'GET' },
    { id: 'putRate', label: 'PUT' },
  ],
}
const TAIL_LATENCY: Panel = { title: 'slowest hundredth of PUTs, ms', series: [{ id: 'putP99Ms', label: '' }] }

export const REQUEST_CURVES: readonly Curve[] = [
  {
    name: 'value-size',
    title: `Size of values, ${CONNECTIONS} connections`,
    axis: 'bytes of a value',
    at: [16, 256, 1024, 4096, 16_384, 65_536],
    quickAt: [16, 1024],
    panels: [RATES, TAIL_LATENCY],
    measure: (context, at) => measureOnOneCluster(context, at, (valueBytes) => ({ valueBytes })),
  },
  {
    name: 'connections',
    title: `Connections, values of ${VALUE_BYTES} bytes`,
    axis: 'connections',
    at: [1, 4, 16, 64, 256, 1024],
    quickAt: [1, 16],
    panels: [RATES, TAIL_LATENCY],
    measure: (context, at) => measureOnOneCluster(context, at, (connections) => ({ connections })),
  },
  {
    name: 'keys',
    title: `Stored keys of ${STORED_BYTES} bytes`,
    axis: 'keys in the store',
    at: [1000, 10_000, 100_000, 1_000_000],
    quickAt: [1000, 2000],
    panels: [RATES, { title: 'memory of a member, MiB', series: [{ id: 'residentMebibytes', label: '' }] }],
    measure: measureByStoredKeys,
  },
  {
    name: 'members',
    title: `Members on one machine, ${CONNECTIONS} connections`,
    axis: 'members',
    at: [1, 3, 5],
    quickAt: [1, 3],
    panels: [RATES, { title: 'CPU of all members for a PUT, µs', series: [{ id: 'putCpuMicros', label: '' }] }],
    measure: measureByMembers,
  },
]

async function* measureOnOneCluster(
  context: PointContext,
  at: readonly number[],
  specAt: (x: number) => Partial<LoadSpec>,
): AsyncIterable<Point> {
  const cluster = await BenchCluster.start(context.contender, context.workspace)
  try {
    for (const x of at) yield await measureReadsAndWrites(context, cluster, specAt(x))
  } finally {
    await cluster.stop()
  }
}

/** Adds more keys for each point. The measured requests use a separate set of 1,000 keys. */
async function* measureByStoredKeys(context: PointContext, at: readonly number[]): AsyncIterable<Point> {
  const cluster = await BenchCluster.start(context.contender, context.workspace)
  try {
    for (const keys of at) {
      const { clientUrl } = await cluster.leader()
      const fill = { ...specFor(clientUrl, 'PUT', 0), keys, layout: 'nested', valueBytes: STORED_BYTES } as const
      expectNoErrors(await runLoad(context.workspace, { ...fill, operationsMax: keys }))
      yield await measureReadsAndWrites(context, cluster)
    }
  } finally {
    await cluster.stop()
  }
}

async function* measureByMembers(context: PointContext, at: readonly number[]): AsyncIterable<Point> {
  for (const members of at) {
    const cluster = await BenchCluster.start(context.contender, context.workspace, [], members)
    try {
      yield await measureReadsAndWrites(context, cluster)
    } finally {
      await cluster.stop()
    }
  }
}

async function measureReadsAndWrites(
  { workspace, seconds }: PointContext,
  cluster: BenchCluster,
  overrides: Partial<LoadSpec> = {},
): Promise<Point> {
  const { clientUrl } = await cluster.leader()
  const put = { ...specFor(clientUrl, 'PUT', seconds), ...overrides }
  // Write every key before it is read.
  expectNoErrors(await runLoad(workspace, { ...put, connections: CONNECTIONS, operationsMax: KEYS }))
  await runLoad(workspace, { ...put, seconds: WARM_UP_SECONDS })
  const before = cpuMicros(cluster.pids)
  const writes = expectNoErrors(await runLoad(workspace, put))
  const putCpuMicros = (cpuMicros(cluster.pids) - before) / writes.operations
  const reads = expectNoErrors(await runLoad(workspace, { ...put, method: 'GET' }))
  return {
    putRate: writes.operations / writes.seconds,
    putP99Ms: writes.p99Ms,
    putP999Ms: writes.p999Ms,
    putCpuMicros,
    getRate: reads.operations / reads.seconds,
    getP99Ms: reads.p99Ms,
    getP999Ms: reads.p999Ms,
    residentMebibytes: Math.max(...cluster.pids.map(residentBytes)) / MEBIBYTE,
  }
}

function specFor(url: string, method: 'PUT' | 'GET', seconds: number): LoadSpec {
  return {
    url,
    method,
    seconds,
    connections: CONNECTIONS,
    keys: KEYS,
    layout: 'flat',
    valueBytes: VALUE_BYTES,
    query: '',
  }
}

/** @throws Error if any request failed, because a rate that includes failures is meaningless. */
export function expectNoErrors(result: LoadResult): LoadResult {
  if (result.errors > 0) throw new Error(`${result.errors} of ${result.operations} requests failed`)
  return result
}
