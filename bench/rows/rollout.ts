/**
 * Measures the cost of one configuration rollout per participant (a "copy" in the output), with a small group and with one four times as
 * large. The participants run the real rollout code in one process, without child programs.
 */

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Socket } from 'node:net'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { DocumentSource } from '../../src/agents/feeds/document-source.ts'
import { PathWatcher } from '../../src/agents/feeds/follower.ts'
import { RolloutGroup } from '../../src/agents/rollout/group.ts'
import { awaitOutcome } from '../../src/agents/rollout/progress.ts'
import { Supervisor } from '../../src/agents/supervisor/supervisor.ts'
import { MusterClient } from '../../src/client/client.ts'
import type { BenchCluster } from '../cluster.ts'
import { cpuMicros } from '../cpu.ts'
import { randomValue } from '../requests.ts'
import type { BenchMetric, Job } from '../row.ts'

const PARTICIPANTS_MAX = 1000
const ROLLOUTS = 3
const WAIT_MS_MAX = 120_000
const noop = (): void => {}
const SILENT_LOG = { debug: noop, info: noop, warn: noop, error: noop }

/** The value is 1 if the total cost is linear in the number of participants, and 4 if it is quadratic. */
const growthMetric = (id: string, what: string): BenchMetric => ({
  id,
  label: `${what} per copy, against a quarter of the copies`,
  digits: 2,
})

export const rolloutJob: Job = {
  rows: [
    {
      name: 'rollout',
      title: 'one change to 1,000 copies',
      metrics: [
        { id: 'cpuMicros', label: "members' CPU us/copy", digits: 0 },
        { id: 'bytes', label: 'bytes/copy', digits: 0 },
        growthMetric('cpuGrowth', "members' CPU"),
        growthMetric('ownGrowth', "copies' CPU"),
        growthMetric('bytesGrowth', 'bytes'),
      ],
    },
  ],
  needsOwnCluster: true,
  isThisCheckoutOnly: true,
  async run({ cluster, workload }) {
    const count = Math.min(PARTICIPANTS_MAX, workload.watchers)
    // Measure the large group first, so that the warm-up cost does not fall on the small one.
    const largeGroup = await measureCost(cluster, count)
    const smallGroup = await measureCost(cluster, Math.ceil(count / 4))
    const growth = {
      cpuGrowth: largeGroup.cpu / smallGroup.cpu,
      ownGrowth: largeGroup.own / smallGroup.own,
      bytesGrowth: largeGroup.bytes / smallGroup.bytes,
    }
    return [{ row: 'rollout', values: { cpuMicros: largeGroup.cpu, bytes: largeGroup.bytes, ...growth }, errors: [] }]
  },
}

async function measureCost(cluster: BenchCluster, count: number): Promise<{ cpu: number; own: number; bytes: number }> {
  await using stack = new AsyncDisposableStack()
  const sockets: Socket[] = []
  const onSocket = (message: unknown): void => void sockets.push((message as { socket: Socket }).socket)
  subscribe('net.client.socket', onSocket)
  stack.defer(() => void unsubscribe('net.client.socket', onSocket))
  const endpoints = [(await cluster.leader()).clientUrl]
  const client = stack.use(new MusterClient({ endpoints }))
  const group = `copies${count}`
  const prefix = `/${group}`
  let refreshes = 0
  const consumer = { problem: undefined, fallback: { setTrusted: noop }, refresh: async () => void refreshes++ }
  const signal = AbortSignal.timeout(WAIT_MS_MAX)
  for (let at = 0; at < count; at += 1) {
    const own = stack.use(new MusterClient({ endpoints, syncMs: 0 }))
    const follower = stack.adopt(new PathWatcher(new DocumentSource(own, SILENT_LOG), SILENT_LOG), (one) => one.close())
    const times = { settleMs: 0, ttlSeconds: 15, wait: { minMs: 20, maxMs: 1000 } }
    const options = { ...times, client: own, group, name: `copy${at}`, batchFraction: 0.25, live: [], log: SILENT_LOG }
    await follower.follow(new Set([prefix]))
    stack
      .adopt(new RolloutGroup({ ...options, supervisor: new Supervisor() }), (one) => one.close())
      .attach(follower, [prefix], consumer)
    while (refreshes < at - 50) await sleep(10, undefined, { signal })
  }
  while (refreshes < count) await sleep(10, undefined, { signal })
  const rollOut = async (version: number): Promise<void> => {
    const { index } = await client.set(`${prefix}/value`, `${version} ${randomValue(256)}`)
    const { kind } = await awaitOutcome(
      client,
      { prefix, keys: [`${prefix}/value`], indexRange: { first: index, last: index } },
      { group, signal, onStatus: noop },
    )
    if (kind !== 'done' || refreshes !== (version + 1) * count)
      throw new Error(`rollout ${version} is ${kind} after ${refreshes} changes of ${count} copies`)
  }
  const totals = (): number[] => {
    const { user: own, system } = process.cpuUsage()
    return [
      cpuMicros(cluster.pids),
      own + system,
      sockets.reduce((sum, one) => sum + one.bytesRead + one.bytesWritten, 0),
    ]
  }
  await rollOut(1)
  const before = totals()
  for (let at = 0; at < ROLLOUTS; at += 1) await rollOut(2 + at)
  const [cpu = 0, own = 0, bytes = 0] = totals().map((total, at) => (total - (before[at] ?? 0)) / count / ROLLOUTS)
  return { cpu, own, bytes }
}
