/**
 * Registered services that say every few seconds that they live: how many heartbeats a cluster takes, as instances grow.
 *
 * A heartbeat is a refresh of a key with a TTL, as scripts send it. Instances that send one every 10 s need a tenth of
 * their number a second.
 */
import { Cluster } from '../cluster.ts'
import { cpuMicros } from '../cpu.ts'
import { runLoad } from '../load.ts'
import type { Curve, Point, PointContext } from './curve.ts'
import { expectNoErrors } from './requests.ts'

const CONNECTIONS = 64
/** Longer than a point takes, so that none falls due. */
const TTL_SECONDS = 3600

export const INSTANCES_CURVE: Curve = {
  name: 'instances',
  title: `Registered instances, heartbeats over ${CONNECTIONS} connections`,
  axis: 'instances',
  at: [1000, 10_000, 100_000],
  quickAt: [1000, 2000],
  panels: [
    { title: 'heartbeats a second', series: [{ id: 'heartbeatRate', label: '' }] },
    { title: 'CPU of all members for one, µs', series: [{ id: 'heartbeatCpuMicros', label: '' }] },
  ],
  measure: withInstances,
}

async function* withInstances(context: PointContext, at: readonly number[]): AsyncIterable<Point> {
  const { contender, workspace, seconds } = context
  const cluster = await Cluster.start(contender, workspace)
  try {
    const { clientUrl } = await cluster.leader()
    for (const instances of at) {
      const base = { url: clientUrl, method: 'PUT', connections: CONNECTIONS, keys: instances, layout: 'flat' } as const
      const spec = { ...base, valueBytes: 0, query: '', seconds }
      const form = `value=10.0.0.1:8080&ttl=${TTL_SECONDS}`
      expectNoErrors(await runLoad(workspace, { ...spec, form, operationsMax: instances }))
      const before = cpuMicros(cluster.pids)
      const heartbeat = `ttl=${TTL_SECONDS}&refresh=true&prevExist=true`
      const beats = expectNoErrors(await runLoad(workspace, { ...spec, form: heartbeat }))
      yield {
        heartbeatRate: beats.operations / beats.seconds,
        heartbeatP99Ms: beats.p99Ms,
        heartbeatCpuMicros: (cpuMicros(cluster.pids) - before) / beats.operations,
      }
    }
  } finally {
    await cluster.stop()
  }
}
