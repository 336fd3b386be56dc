/**
 * Measures the outage when the leader is stopped under load, by kill -9 and by SIGTERM. An open-loop writer (open-loop-writer.ts) starts a
 * write every few milliseconds, so that the measured outage does not depend on which requests were blocked.
 */
import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import type { BenchCluster } from '../cluster.ts'
import { OpenLoopWriter, type TimedWrite } from '../open-loop-writer.ts'
import type { BenchRow, BenchSample, DeploymentJob, Job, JobContext } from '../row.ts'
import { median } from '../statistics.ts'

const KILL_WRITE_INTERVAL_MS = 5
const SIGTERM_WRITE_INTERVAL_MS = 2
/** How long the writer runs before the leader is stopped, to open connections and warm up the code. */
const WARM_UP_MS = 1000
/** How long the writer continues after writes succeed again, so that a second outage would be detected. */
const AFTER_RECOVERY_MS = 1000
const OUTAGE_MS_MAX = 20_000

const killRow: BenchRow = {
  name: 'kill9',
  title: 'kill -9 of the leader, writes through the others',
  metrics: [
    { id: 'nextWriteMs', label: 'ms to the next write', digits: 0 },
    {
      id: 'failingMs',
      label: 'ms in which writes began that failed',
      digits: 0,
    },
    { id: 'failed', label: 'failed writes of 200/s', digits: 0 },
    { id: 'longestMs', label: 'longest wait ms', digits: 0 },
  ],
}

const sigtermRow: BenchRow = {
  name: 'sigterm',
  title: 'SIGTERM of the leader, 500 writes/s through all',
  metrics: [
    { id: 'failed', label: 'failed writes', digits: 0 },
    { id: 'longestMs', label: 'longest wait ms', digits: 0 },
    { id: 'lost', label: 'writes to the leaving member, no answer', digits: 0 },
  ],
}

/** Each of the two jobs stops the leader of a fresh cluster several times. */
export const failoverJobs: readonly Job[] = [
  { rows: [killRow], needsOwnCluster: true, run: async (context) => [await repeat(killRow, context, killOnce)] },
  {
    rows: [sigtermRow],
    needsOwnCluster: true,
    run: async (context) => [await repeat(sigtermRow, context, sigtermOnce)],
  },
]

/** The row `kill9` against today's etcd, with TLS between the members. */
export const v3KillJob: DeploymentJob = {
  rows: [{ ...killRow, name: 'v3kill9' }],
  deploymentKind: { api: 'v3', hasTls: true },
  stopsLeader: true,
  async measure({ deployment, workload }) {
    const { values, errors } = await repeat(
      killRow,
      { cluster: deployment.cluster as BenchCluster, workload },
      killOnce,
    )
    if (errors.length > 0) throw new Error(errors.join('; '))
    return values
  },
}

async function repeat(
  row: BenchRow,
  { cluster, workload }: Pick<JobContext, 'cluster' | 'workload'>,
  failOverOnce: (cluster: BenchCluster) => Promise<BenchSample>,
): Promise<BenchSample> {
  const samples: BenchSample[] = []
  for (let round = 0; round < workload.failovers; round++) samples.push(await failOverOnce(cluster))
  const ids = row.metrics.map((metric) => metric.id)
  const values = ids.map((id) => [id, median(samples.map((sample) => sample.values[id] ?? Number.NaN))] as const)
  return { row: row.name, values: Object.fromEntries(values), errors: samples.flatMap((sample) => sample.errors) }
}

async function killOnce(cluster: BenchCluster): Promise<BenchSample> {
  const leader = await cluster.leader()
  const writer = new OpenLoopWriter(cluster.probes, await cluster.followers(), KILL_WRITE_INTERVAL_MS)
  await sleep(WARM_UP_MS)
  const killedMs = performance.now()
  await cluster.terminate(leader, 'SIGKILL')
  const next = await writer.waitForWrite(killedMs, OUTAGE_MS_MAX)
  await sleep(AFTER_RECOVERY_MS)
  await writer.stop()
  cluster.restart(leader)
  await cluster.waitUntilServing()
  const failed = writer.writes.filter((write) => write.outcome !== 'written')
  const errors = next === undefined ? [`no write within ${OUTAGE_MS_MAX} ms`] : []
  if (writer.skipped > 0) errors.push(`${writer.skipped} writes were left out`)
  return {
    row: killRow.name,
    values: {
      nextWriteMs: (next?.endedMs ?? Number.NaN) - killedMs,
      failingMs: failed.reduce((last, write) => Math.max(last, write.beganMs - killedMs), 0),
      failed: failed.length,
      longestMs: longestWriteMs(writer.writes, killedMs),
    },
    errors,
  }
}

async function sigtermOnce(cluster: BenchCluster): Promise<BenchSample> {
  const leader = await cluster.leader()
  const writer = new OpenLoopWriter(cluster.probes, cluster.members, SIGTERM_WRITE_INTERVAL_MS)
  await sleep(WARM_UP_MS)
  const sigtermMs = performance.now()
  await cluster.terminate(leader, 'SIGTERM')
  const next = await writer.waitForWrite(performance.now(), OUTAGE_MS_MAX)
  await sleep(AFTER_RECOVERY_MS)
  await writer.stop()
  cluster.restart(leader)
  await cluster.waitUntilServing()
  const { writes } = writer
  const lostWithTheLeader = writes.filter((write) => write.outcome === 'lost' && write.member === leader)
  const failed = writes.filter((write) => write.outcome !== 'written').length - lostWithTheLeader.length
  const errors = next === undefined ? [`no write within ${OUTAGE_MS_MAX} ms`] : []
  return {
    row: sigtermRow.name,
    values: {
      failed,
      longestMs: longestWriteMs(
        writes.filter((write) => write.outcome !== 'lost'),
        sigtermMs,
      ),
      lost: lostWithTheLeader.length,
    },
    errors,
  }
}

/** The longest duration of a write that was in flight at `sinceMs` or began after it. */
function longestWriteMs(writes: readonly TimedWrite[], sinceMs: number): number {
  return writes.reduce(
    (most, write) => (write.endedMs < sinceMs ? most : Math.max(most, write.endedMs - write.beganMs)),
    0,
  )
}
