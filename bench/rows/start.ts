/** Measures how long a single member without data takes from its start to its first write. */
import { performance } from 'node:perf_hooks'
import { BenchCluster } from '../cluster.ts'
import type { BenchRow, BenchSample, Job, JobContext } from '../row.ts'
import { median } from '../statistics.ts'

/** The median of several starts is used, because etcd waits a random time before it elects itself. */
const STARTS = 3

const row: BenchRow = {
  name: 'start',
  title: 'one member without data',
  metrics: [{ id: 'startMs', label: 'ms to the first write', digits: 0 }],
}

export const startJob: Job = { rows: [row], needsOwnCluster: false, run }

async function run({ cluster: { contender }, workspace }: JobContext): Promise<readonly BenchSample[]> {
  const times: number[] = []
  for (let count = 0; count < STARTS; count++) {
    const begin = performance.now()
    const singleMember = await BenchCluster.start(contender, workspace, [], 1)
    times.push(performance.now() - begin)
    await singleMember.stop()
  }
  return [{ row: row.name, values: { startMs: median(times) }, errors: [] }]
}
