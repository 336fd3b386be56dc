/**
 * Curves of read and write performance at the leader by value size, connections, stored keys and cluster size.
 */
import { BenchCluster } from '../cluster.ts'
import { cpuMicros, residentBytes } from '../cpu.ts'
import { runLoad } from '../load.ts'
import type { LoadRunResult, LoadSpec } from '../load-spec.ts'
import type { Curve, Panel, Point, PointContext } from './curve.ts'

const KEYS = 1000
const CONNECTIONS = 64
const VALUE_BYTES = 256
const STORED_VALUE_BYTES = 100
const WARM_UP_SECONDS = 1
const MEBIBYTE = 1024 * 1024

const RATES_PANEL: Panel = {
  title: 'requests a second',
  series: [
    { id: 'getRate', label: 'GET' },
    { id: 'putRate', label: 'PUT' },
  ],
}
const TAIL_LATENCY_PANEL: Panel = { title: 'slowest hundredth of PUTs, ms', series: [{ id: 'putP99Ms', label: '' }] }

export const REQUEST_CURVES: readonly Curve[] = [
  {
    name: 'value-size',
    title: `Size of values, ${CONNECTIONS} connections`,
    xAxisLabel: 'bytes of a value',
    xValues: [16, 256, 1024, 4096, 16_384, 65_536],
    quickXValues: [16, 1024],
    panels: [RATES_PANEL, TAIL_LATENCY_PANEL],
    measure: (context, xValues) => measureOnOneCluster(context, xValues, (valueBytes) => ({ valueBytes })),
  },
  {
    name: 'connections',
    title: `Connections, values of ${VALUE_BYTES} bytes`,
    xAxisLabel: 'connections',
    xValues: [1, 4, 16, 64, 256, 1024],
    quickXValues: [1, 16],
    panels: [RATES_PANEL, TAIL_LATENCY_PANEL],
    measure: (context, xValues) => measureOnOneCluster(context, xValues, (connections) => ({ connections })),
  },
  {
    name: 'keys',
    title: `Stored keys of ${STORED_VALUE_BYTES} bytes`,
    xAxisLabel: 'keys in the store',
    xValues: [1000, 10_000, 100_000, 1_000_000],
    quickXValues: [1000, 2000],
    panels: [RATES_PANEL, { title: 'memory of a member, MiB', series: [{ id: 'residentMebibytes', label: '' }] }],
    measure: measureByStoredKeys,
  },
  {
    name: 'members',
    title: `Members on one machine, ${CONNECTIONS} connections`,
    xAxisLabel: 'members',
    xValues: [1, 3, 5],
    quickXValues: [1, 3],
    panels: [RATES_PANEL, { title: 'CPU of all members for a PUT, µs', series: [{ id: 'putCpuMicros', label: '' }] }],
    measure: measureByMembers,
  },
]

async function* measureOnOneCluster(
  context: PointContext,
  xValues: readonly number[],
  specAt: (x: number) => Partial<LoadSpec>,
): AsyncIterable<Point> {
  const cluster = await BenchCluster.start(context.contender, context.workspace)
  try {
    for (const x of xValues) yield await measureReadsAndWrites(context, cluster, specAt(x))
  } finally {
    await cluster.stop()
  }
}

/** Adds more keys for each point. The measured requests use a separate set of 1,000 keys. */
async function* measureByStoredKeys(context: PointContext, xValues: readonly number[]): AsyncIterable<Point> {
  const cluster = await BenchCluster.start(context.contender, context.workspace)
  try {
    for (const keys of xValues) {
      const { clientUrl } = await cluster.leader()
      const fill = { ...specFor(clientUrl, 'PUT', 0), keys, layout: 'nested', valueBytes: STORED_VALUE_BYTES } as const
      expectNoErrors(await runLoad(context.workspace, { ...fill, operationsMax: keys }))
      yield await measureReadsAndWrites(context, cluster)
    }
  } finally {
    await cluster.stop()
  }
}

async function* measureByMembers(context: PointContext, xValues: readonly number[]): AsyncIterable<Point> {
  for (const members of xValues) {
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
export function expectNoErrors(result: LoadRunResult): LoadRunResult {
  if (result.errors > 0) throw new Error(`${result.errors} of ${result.operations} requests failed`)
  return result
}
