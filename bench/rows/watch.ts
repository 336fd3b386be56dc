/**
 * Measures watch fan-out with many streaming watchers of one key at the leader, and one writer. The watchers run in a separate process
 * (watch-worker.ts).
 */
import { join } from 'node:path'
import process from 'node:process'
import { cpuMicros } from '../cpu.ts'
import type { BenchRow, BenchSample, Job, JobContext } from '../row.ts'
import type { WatchMessage, WatchSpec } from '../watch-spec.ts'

const VALUE_BYTES = 256

const row: BenchRow = {
  name: 'watch',
  title: '1,000 streaming watchers, one key',
  metrics: [
    { id: 'rate', label: 'events/s', digits: 0 },
    { id: 'cpuMicros', label: 'CPU us/event', digits: 2 },
    { id: 'clientShare', label: 'share of a core used by the watchers', digits: 2 },
  ],
}

export const watchJob: Job = { rows: [row], needsOwnCluster: false, run: async (context) => [await run(context)] }

async function run({ cluster, workspace, workload }: JobContext): Promise<BenchSample> {
  const leader = await cluster.leader()
  const spec: WatchSpec = {
    url: leader.clientUrl,
    watchers: workload.watchers,
    seconds: workload.seconds,
    warmUpSeconds: workload.warmUpSeconds,
    valueBytes: VALUE_BYTES,
  }
  const args = [join(import.meta.dirname, '..', 'watch-worker.ts'), JSON.stringify(spec)]
  const child = workspace.spawn(process.execPath, args, { output: 'drop', hasIpc: true })
  let before = 0
  return new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('exit', () => reject(new Error('the watchers ended without a result')))
    child.on('message', (message: WatchMessage) => {
      if (message.kind === 'ready') {
        before = cpuMicros(cluster.pids)
        child.send('go')
        return
      }
      const cpu = cpuMicros(cluster.pids) - before
      const { events, seconds } = message
      const values = {
        rate: events / seconds,
        cpuMicros: cpu / events,
        clientShare: message.cpuMicros / 1e6 / seconds,
      }
      resolve({ row: row.name, values, errors: message.errors.slice(0, 3) })
    })
  })
}
