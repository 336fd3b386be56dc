/**
 * The curve of event throughput at the leader as the number of streaming watchers of one key grows.
 */
import { BenchCluster } from '../cluster.ts'
import { watchJob } from '../rows/watch.ts'
import type { Curve, Point, PointContext } from './curve.ts'

export const WATCHERS_CURVE: Curve = {
  name: 'watchers',
  title: 'Watchers of one key, values of 256 bytes',
  xAxisLabel: 'watchers',
  // The last value fits within a limit of 20,000 open files, including the descriptors that a member reserves.
  xValues: [10, 100, 1000, 10_000, 18_000],
  quickXValues: [10, 100],
  panels: [
    { title: 'events a second, over all watchers', series: [{ id: 'eventRate', label: '' }] },
    { title: 'CPU of all members for an event, µs', series: [{ id: 'eventCpuMicros', label: '' }] },
  ],
  measure: measureByWatchers,
}

async function* measureByWatchers(
  { contender, workspace, seconds }: PointContext,
  xValues: readonly number[],
): AsyncIterable<Point> {
  const cluster = await BenchCluster.start(contender, workspace)
  const workload = { seconds, warmUpSeconds: 1, watchers: 0, bulkKeys: 0, ttlKeys: 0, failovers: 0 }
  try {
    for (const watchers of xValues) {
      const [sample] = await watchJob.run({
        cluster,
        workspace,
        workload: { ...workload, watchers },
        selectedRows: new Set(['watch']),
      })
      const [error] = sample?.errors ?? ['nothing was measured']
      if (error !== undefined) throw new Error(`${watchers} watchers: ${error}`)
      yield { eventRate: sample?.values['rate'] ?? 0, eventCpuMicros: sample?.values['cpuMicros'] ?? 0 }
    }
  } finally {
    await cluster.stop()
  }
}
