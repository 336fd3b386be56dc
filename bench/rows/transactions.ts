/** Measures the members' CPU time for transactions, relative to that for the same writes as plain PUTs to a second cluster. */
import { MusterClient } from '../../src/entry/client.ts'
import { BenchCluster } from '../cluster.ts'
import type { Contender } from '../contenders.ts'
import { cpuMicros } from '../cpu.ts'
import { runLoad } from '../load.ts'
import type { LoadSpec } from '../load-spec.ts'
import { randomValue } from '../requests.ts'
import type { Effort, Job, Metric } from '../row.ts'
import type { Workspace } from '../workspace.ts'

const SETS = 100
/** The number of connections for the transactions and for the PUTs that they are compared with. */
const CONNECTIONS = 8
/** The same as in `put64`. About twenty PUTs then share one disk sync, which makes each much cheaper. */
export const BUSY_CONNECTIONS = 64
export const PUTS = {
  method: 'PUT',
  keys: 1000,
  layout: 'flat',
  valueBytes: 256,
  query: '',
} as const satisfies Partial<LoadSpec>

export const NO_VALUE = Number.NaN
export const CPU_METRIC: Metric = { id: 'cpuMicros', label: 'CPU us/operation', digits: 1 }

export interface MeasuredLoad {
  readonly cluster: BenchCluster
  /** Runs the load for the given time. @returns The number of operations. */
  runFor(seconds: number): Promise<number>
}

export const transactionJob: Job = {
  rows: [
    {
      name: 'txn100',
      title: 'a transaction of 100 sets',
      metrics: [
        CPU_METRIC,
        cpuRatioMetric('cpuShare', '100 PUTs', 0.2),
        cpuRatioMetric('busyShare', '100 PUTs of put64', 0.2),
      ],
    },
  ],
  needsOwnCluster: true,
  isThisCheckoutOnly: true,
  run: ({ cluster, workspace, effort }) =>
    withCluster(cluster.contender, workspace, async (other) => {
      await using client = new MusterClient({ endpoints: [(await cluster.leader()).clientUrl] })
      const transactions: MeasuredLoad = { cluster, runFor: (seconds) => transact(client, seconds) }
      const puts = [CONNECTIONS, BUSY_CONNECTIONS].map((connections) => putLoad(other, workspace, connections))
      const [transaction = NO_VALUE, put = NO_VALUE, busyPut = NO_VALUE] = await measureCpuPerOperation(
        [transactions, ...puts],
        effort,
      )
      const values = {
        cpuMicros: transaction,
        cpuShare: transaction / (SETS * put),
        busyShare: transaction / (SETS * busyPut),
      }
      return [{ row: 'txn100', values, errors: [] }]
    }),
}

export function cpuRatioMetric(id: string, other: string, limit: number): Metric {
  return { id, label: `CPU, as a share of ${other}`, digits: 2, goal: { of: 'value', bound: 'max', limit } }
}

async function withCluster<T>(
  contender: Contender,
  workspace: Workspace,
  use: (cluster: BenchCluster) => Promise<T>,
): Promise<T> {
  const cluster = await BenchCluster.start(contender, workspace)
  try {
    return await use(cluster)
  } finally {
    await cluster.stop()
  }
}

/**
 * Returns each load's CPU microseconds per operation. The loads alternate every second, in forward and then reverse order, because the
 * machine's speed drifts by more than 5 %.
 */
export async function measureCpuPerOperation(
  loads: readonly MeasuredLoad[],
  effort: Effort,
): Promise<readonly number[]> {
  for (const load of loads) await load.runFor(effort.settleSeconds)
  const totals = loads.map((load) => ({ side: load, cpu: 0, operations: 0 }))
  for (let round = 0; round < effort.seconds; round += 1) {
    for (const total of [...totals, ...totals.toReversed()]) {
      const before = cpuMicros(total.side.cluster.pids)
      total.operations += await total.side.runFor(1)
      total.cpu += cpuMicros(total.side.cluster.pids) - before
    }
  }
  return totals.map(({ cpu, operations }) => cpu / operations)
}

export function putLoad(
  cluster: BenchCluster,
  workspace: Workspace,
  connections: number,
  overrides: Partial<LoadSpec> = {},
): MeasuredLoad {
  const runFor: MeasuredLoad['runFor'] = async (seconds) => {
    const url = (await cluster.leader()).clientUrl
    const { operations, errors } = await runLoad(workspace, { ...PUTS, url, connections, seconds, ...overrides })
    if (errors > 0) throw new Error(`${errors} of ${operations} requests failed`)
    return operations
  }
  return { cluster, runFor }
}

async function transact(client: MusterClient, seconds: number): Promise<number> {
  const untilMs = performance.now() + seconds * 1000
  let count = 0
  const loop = async (): Promise<void> => {
    while (performance.now() < untilMs) {
      const first = (count++ * SETS) % PUTS.keys
      const keys = Array.from({ length: SETS }, (_, at) => `/bench/${first + at}`)
      await client.txn({ changes: keys.map((key) => ({ action: 'set', key, value: randomValue(PUTS.valueBytes) })) })
    }
  }
  await Promise.all(Array.from({ length: CONNECTIONS }, loop))
  return count
}
