/**
 * Measures how late keys expire. Keys with a TTL are set one after another, and a streaming watcher records when each expires.
 *
 * Lateness is measured from the moment before the PUT was sent, plus the TTL. It includes the latency of the write and of the event. It is
 * negative only if a key expired early, which is an error.
 */
import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { Agent, request } from 'undici'
import { put } from '../requests.ts'
import type { BenchRow, BenchSample, Job, JobContext } from '../row.ts'
import { percentile } from '../statistics.ts'

const TTL_SECONDS = 1
const WRITE_INTERVAL_MS = 17
/** How long to wait for an expiry after the last deadline. */
const LATE_MS_MAX = 5000
/** Tolerance for early expiry, because different processes read their clocks at different moments. */
const EARLY_MS_MAX = 1

const row: BenchRow = {
  name: 'ttl',
  title: 'TTL lateness',
  metrics: [
    { id: 'p50Ms', label: 'p50 ms', digits: 0 },
    { id: 'maxMs', label: 'worst ms', digits: 0 },
  ],
}

export const ttlJob: Job = { rows: [row], needsOwnCluster: false, run: async (context) => [await run(context)] }

async function run({ cluster, workload }: JobContext): Promise<BenchSample> {
  const leader = await cluster.leader()
  const directoryUrl = `${leader.clientUrl}/v2/keys/bench-ttl`
  const expiredAtMs = new Map<string, number>()
  const agent = new Agent({ bodyTimeout: 0 })
  const watch = await request(`${directoryUrl}?wait=true&recursive=true&stream=true`, { dispatcher: agent })
  const reading = readExpiries(watch.body.setEncoding('utf8'), expiredAtMs)
  try {
    const dueAtMs = new Map<string, number>()
    for (let at = 0; at < workload.ttlKeys; at++) {
      dueAtMs.set(`/bench-ttl/${at}`, performance.now() + TTL_SECONDS * 1000)
      await put(`${directoryUrl}/${at}`, 'x', TTL_SECONDS)
      await sleep(WRITE_INTERVAL_MS)
    }
    const deadline = performance.now() + TTL_SECONDS * 1000 + LATE_MS_MAX
    while (expiredAtMs.size < dueAtMs.size && performance.now() < deadline) await sleep(10)
    return sampleOf(dueAtMs, expiredAtMs)
  } finally {
    await agent.destroy()
    await reading
  }
}

function sampleOf(dueAtMs: ReadonlyMap<string, number>, expiredAtMs: ReadonlyMap<string, number>): BenchSample {
  const latenessMs = [...expiredAtMs].map(([key, at]) => at - (dueAtMs.get(key) ?? Number.NaN)).sort((a, b) => a - b)
  const errors: string[] = []
  const earlyCount = latenessMs.filter((ms) => ms < -EARLY_MS_MAX).length
  if (earlyCount > 0) errors.push(`${earlyCount} keys expired early`)
  if (expiredAtMs.size < dueAtMs.size) errors.push(`${dueAtMs.size - expiredAtMs.size} keys did not expire`)
  return { row: row.name, values: { p50Ms: percentile(latenessMs, 50), maxMs: percentile(latenessMs, 100) }, errors }
}

/** Records when each key's expiry event arrives. The stream has one event per line. */
async function readExpiries(stream: AsyncIterable<unknown>, expiredAtMs: Map<string, number>): Promise<void> {
  let rest = ''
  try {
    for await (const chunk of stream) {
      const at = performance.now()
      const lines = (rest + String(chunk)).split('\n')
      rest = lines.pop() ?? ''
      for (const line of lines) {
        if (line === '') continue
        const event = JSON.parse(line) as { action: string; node: { key: string } }
        if (event.action === 'expire') expiredAtMs.set(event.node.key, at)
      }
    }
  } catch (error) {
    // Destroying the HTTP agent ends the stream with an error, which is expected. A parse error is a real failure.
    if (error instanceof SyntaxError) throw error
  }
}
