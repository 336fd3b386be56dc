/** Measures the members' CPU time for transactions, relative to that for the same writes as plain PUTs to a second cluster. */
import { MusterClient } from '../../src/entry/client.ts'
import { BenchCluster } from '../cluster.ts'
import type { Contender } from '../contenders.ts'
import { cpuMicros } from '../cpu.ts'
import { runLoad } from '../load.ts'
import type { LoadSpec } from '../load-spec.ts'
import { randomValue } from '../requests.ts'
import type { BenchMetric, Job, Workload } from '../row.ts'
import type { Workspace } from '../workspace.ts'

const SETS_PER_TRANSACTION = 100
/** The number of connections for the transactions and for the PUTs that they are compared with. */
const CONNECTIONS = 8
/** The same as in `put64`. About twenty PUTs then share one disk sync, which makes each much cheaper. */
export const BUSY_CONNECTIONS = 64
export const PUT_SPEC = {
  method: 'PUT',
  keys: 1000,
  layout: 'flat',
  valueBytes: 256,
  query: '',
} as const satisfies Partial<LoadSpec>

export const NO_VALUE = Number.NaN
export const CPU_METRIC: BenchMetric = { id: 'cpuMicros', label: 'CPU us/operation', digits: 1 }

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
      metrics: [CPU_METRIC, cpuRatioMetric('cpuShare', '100 PUTs'), cpuRatioMetric('busyShare', '100 PUTs of put64')],
    },
  ],
  needsOwnCluster: true,
  isThisCheckoutOnly: true,
  run: ({ cluster, workspace, workload }) =>
    withCluster(cluster.contender, workspace, async (baseline) => {
      await using client = new MusterClient({ endpoints: [(await cluster.leader()).clientUrl] })
      const transactions: MeasuredLoad = { cluster, runFor: (seconds) => transact(client, seconds) }
      const puts = [CONNECTIONS, BUSY_CONNECTIONS].map((connections) => putLoad(baseline, workspace, connections))
      const [transaction = NO_VALUE, put = NO_VALUE, busyPut = NO_VALUE] = await measureCpuPerOperation(
        [transactions, ...puts],
        workload,
      )
      const values = {
        cpuMicros: transaction,
        cpuShare: transaction / (SETS_PER_TRANSACTION * put),
        busyShare: transaction / (SETS_PER_TRANSACTION * busyPut),
      }
      return [{ row: 'txn100', values, errors: [] }]
    }),
}

export function cpuRatioMetric(id: string, baseline: string): BenchMetric {
  return { id, label: `CPU, as a share of ${baseline}`, digits: 2 }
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
  workload: Workload,
): Promise<readonly number[]> {
  for (const load of loads) await load.runFor(workload.clusterWarmUpSeconds)
  const totals = loads.map((load) => ({ load, cpu: 0, operations: 0 }))
  for (let round = 0; round < workload.seconds; round += 1) {
    for (const total of [...totals, ...totals.toReversed()]) {
      const before = cpuMicros(total.load.cluster.pids)
      total.operations += await total.load.runFor(1)
      total.cpu += cpuMicros(total.load.cluster.pids) - before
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
    const { operations, errors } = await runLoad(workspace, { ...PUT_SPEC, url, connections, seconds, ...overrides })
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
      const first = (count++ * SETS_PER_TRANSACTION) % PUT_SPEC.keys
      const keys = Array.from({ length: SETS_PER_TRANSACTION }, (_, at) => `/bench/${first + at}`)
      await client.txn({
        changes: keys.map((key) => ({ action: 'set', key, value: randomValue(PUT_SPEC.valueBytes) })),
      })
    }
  }
  await Promise.all(Array.from({ length: CONNECTIONS }, loop))
  return count
}
