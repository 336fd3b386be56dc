/** What transactions save: the members' CPU, as a share of that for plain PUTs to a second cluster. */
import { MusterClient } from '../../src/entry/client.ts'
import { Cluster } from '../cluster.ts'
import type { Contender } from '../contenders.ts'
import { cpuMicros } from '../cpu.ts'
import { runLoad } from '../load.ts'
import type { LoadSpec } from '../load-spec.ts'
import { fillerOf } from '../requests.ts'
import type { Effort, Job, Measure } from '../row.ts'
import type { Workspace } from '../workspace.ts'

const SETS = 100
/** Of the transactions, and of the PUTs that they replace. */
const CONNECTIONS = 8
/** As in `put64`. Some twenty PUTs then share a sync, which makes each much cheaper. */
export const BUSY_CONNECTIONS = 64
export const PUTS = {
  method: 'PUT',
  keys: 1000,
  layout: 'flat',
  valueBytes: 256,
  query: '',
} as const satisfies Partial<LoadSpec>

export const NONE = Number.NaN
export const CPU: Measure = { id: 'cpuMicros', label: 'CPU us/operation', digits: 1 }

export interface Side {
  readonly cluster: Cluster
  /** Works for so many seconds. @returns how many operations that were. */
  work(seconds: number): Promise<number>
}

export const transactionJob: Job = {
  rows: [
    {
      name: 'txn100',
      title: 'a transaction of 100 sets',
      measures: [CPU, shareOf('cpuShare', '100 PUTs', 0.2), shareOf('busyShare', '100 PUTs of put64', 0.2)],
    },
  ],
  ownCluster: true,
  isOursOnly: true,
  run: ({ cluster, workspace, effort }) =>
    withCluster(cluster.contender, workspace, async (other) => {
      await using client = new MusterClient({ endpoints: [(await cluster.leader()).clientUrl] })
      const transactions: Side = { cluster, work: (seconds) => transact(client, seconds) }
      const puts = [CONNECTIONS, BUSY_CONNECTIONS].map((connections) => putsTo(other, workspace, connections))
      const [own = NONE, put = NONE, busyPut = NONE] = await cpuOfEach([transactions, ...puts], effort)
      const values = { cpuMicros: own, cpuShare: own / (SETS * put), busyShare: own / (SETS * busyPut) }
      return [{ row: 'txn100', values, errors: [] }]
    }),
}

export function shareOf(id: string, other: string, limit: number): Measure {
  return { id, label: `CPU, as a share of ${other}`, digits: 2, goal: { of: 'value', bound: 'max', limit } }
}

async function withCluster<T>(who: Contender, workspace: Workspace, use: (cluster: Cluster) => Promise<T>): Promise<T> {
  const cluster = await Cluster.start(who, workspace)
  try {
    return await use(cluster)
  } finally {
    await cluster.stop()
  }
}

/** Microseconds for an operation. The sides take turns of a second, forth and back, since the machine's speed drifts by more than 5 %. */
export async function cpuOfEach(sides: readonly Side[], effort: Effort): Promise<readonly number[]> {
  for (const side of sides) await side.work(effort.settleSeconds)
  const totals = sides.map((side) => ({ side, cpu: 0, operations: 0 }))
  for (let turn = 0; turn < effort.seconds; turn += 1) {
    for (const total of [...totals, ...totals.toReversed()]) {
      const before = cpuMicros(total.side.cluster.pids)
      total.operations += await total.side.work(1)
      total.cpu += cpuMicros(total.side.cluster.pids) - before
    }
  }
  return totals.map(({ cpu, operations }) => cpu / operations)
}

export function putsTo(
  cluster: Cluster,
  workspace: Workspace,
  connections: number,
  more: Partial<LoadSpec> = {},
): Side {
  const work: Side['work'] = async (seconds) => {
    const url = (await cluster.leader()).clientUrl
    const { operations, errors } = await runLoad(workspace, { ...PUTS, url, connections, seconds, ...more })
    if (errors > 0) throw new Error(`${errors} of ${operations} requests failed`)
    return operations
  }
  return { cluster, work }
}

async function transact(client: MusterClient, seconds: number): Promise<number> {
  const untilMs = performance.now() + seconds * 1000
  let count = 0
  const loop = async (): Promise<void> => {
    while (performance.now() < untilMs) {
      const first = (count++ * SETS) % PUTS.keys
      const keys = Array.from({ length: SETS }, (_, at) => `/bench/${first + at}`)
      await client.txn({ changes: keys.map((key) => ({ action: 'set', key, value: fillerOf(PUTS.valueBytes) })) })
    }
  }
  await Promise.all(Array.from({ length: CONNECTIONS }, loop))
  return count
}
