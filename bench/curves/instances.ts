/**
 * Measures how many heartbeats a cluster handles as the number of registered service instances grows.
 *
 * A heartbeat is a refresh of a key with a TTL, as a script would send it. With one heartbeat every 10 s, N instances need N / 10
 * heartbeats per second.
 */
import { BenchCluster } from '../cluster.ts'
import { cpuMicros } from '../cpu.ts'
import { runLoad } from '../load.ts'
import type { Curve, Point, PointContext } from './curve.ts'
import { expectNoErrors } from './requests.ts'

const CONNECTIONS = 64
/** Longer than it takes to measure a point, so that no key expires. */
const TTL_SECONDS = 3600

export const INSTANCES_CURVE: Curve = {
  name: 'instances',
  title: `Registered instances, heartbeats over ${CONNECTIONS} connections`,
  xAxisLabel: 'instances',
  xValues: [1000, 10_000, 100_000],
  quickXValues: [1000, 2000],
  panels: [
    { title: 'heartbeats a second', series: [{ id: 'heartbeatRate', label: '' }] },
    { title: 'CPU of all members for one, µs', series: [{ id: 'heartbeatCpuMicros', label: '' }] },
  ],
  measure: measureByInstances,
}

async function* measureByInstances(context: PointContext, xValues: readonly number[]): AsyncIterable<Point> {
  const { contender, workspace, seconds } = context
  const cluster = await BenchCluster.start(contender, workspace)
  try {
    const { clientUrl } = await cluster.leader()
    for (const instances of xValues) {
      const base = { url: clientUrl, method: 'PUT', connections: CONNECTIONS, keys: instances, layout: 'flat' } as const
      const spec = { ...base, valueBytes: 0, query: '', seconds }
      const form = `value=10.0.0.1:8080&ttl=${TTL_SECONDS}`
      expectNoErrors(await runLoad(workspace, { ...spec, form, operationsMax: instances }))
      const before = cpuMicros(cluster.pids)
      const heartbeat = `ttl=${TTL_SECONDS}&refresh=true&prevExist=true`
      const heartbeats = expectNoErrors(await runLoad(workspace, { ...spec, form: heartbeat }))
      yield {
        heartbeatRate: heartbeats.operations / heartbeats.seconds,
        heartbeatP99Ms: heartbeats.p99Ms,
        heartbeatCpuMicros: (cpuMicros(cluster.pids) - before) / heartbeats.operations,
      }
    }
  } finally {
    await cluster.stop()
  }
}
