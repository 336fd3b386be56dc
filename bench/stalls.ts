/**
 * `node bench/stalls.ts`: measures how long the leader's event loop stalls, and the effect on client latency.
 *
 * 64 connections write small values in four phases: to an empty store, to a store with a million keys, while another client lists all keys,
 * and while a follower that was down receives a snapshot. A fifth phase runs the watch benchmark. A 1 ms timer inside the leader samples
 * the event loop. Each stall is measured in wall time and in the thread's CPU time, which excludes the time in which other processes had
 * the cores.
 */
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { BenchCluster } from './cluster.ts'
import { resolveContender } from './contenders.ts'
import { INSPECTOR_ARGS, Inspector } from './inspector.ts'
import { runLoad } from './load.ts'
import type { LoadSpec } from './load-spec.ts'
import { FULL_WORKLOAD } from './options.ts'
import { getSize, getText } from './requests.ts'
import { watchJob } from './rows/watch.ts'
import { Workspace } from './workspace.ts'

const SNAPSHOT_PHASES_MAX = 6
/** Watchers connect this long before sampling starts, and disconnect this long after it ends. */
const WATCH_MARGIN_SECONDS = 3

const { values } = parseArgs({
  options: {
    keys: { type: 'string', default: '1000000' },
    seconds: { type: 'string', default: '10' },
    subject: { type: 'string', default: 'muster' },
  },
})
const seconds = Number(values.seconds)
const workspace = new Workspace()
const cluster = await BenchCluster.start(resolveContender(values.subject), workspace, INSPECTOR_ARGS)
const leader = await cluster.leader()
const [laggingFollower] = await cluster.followers()
if (laggingFollower === undefined) throw new Error('the cluster has no follower')
const writeLoad: LoadSpec = {
  url: leader.clientUrl,
  method: 'PUT',
  connections: 64,
  seconds,
  keys: 1000,
  layout: 'flat',
  valueBytes: 256,
  query: '',
}
const inspector = await Inspector.attach(leader)
await evaluate(`
  globalThis.benchStalls = []
  const now = () => {
    const { user, system } = process.threadCpuUsage()
    return [performance.now(), (user + system) / 1000]
  }
  let last = now()
  globalThis.benchLook = () => {
    const next = now()
    benchStalls.push([next[0] - last[0], next[1] - last[1]])
    last = next
  }
  globalThis.benchBegin = () => {
    benchStalls.length = 0
    last = now()
    globalThis.benchTimer = setInterval(benchLook, 1)
  }`)

await runLoad(workspace, writeLoad)
await runPhase('writes, with a thousand keys', () => sleep(50))
await runWatchPhase()
const keys = Number(values.keys)
await runLoad(workspace, {
  ...writeLoad,
  connections: 256,
  keys,
  layout: 'nested',
  valueBytes: 100,
  operationsMax: keys,
})
await runPhase('writes', () => sleep(50))
await runPhase('writes, and a list of everything', async () => {
  await getSize(`${leader.clientUrl}/v2/keys/bulk?recursive=true`)
})
await cluster.terminate(laggingFollower, 'SIGKILL')
// Write more entries than the log retains for a lagging follower, so that it needs a snapshot.
await runLoad(workspace, { ...writeLoad, operationsMax: 150_000 })
cluster.restart(laggingFollower)
let hasCaughtUp = false
const followerUrl = `${laggingFollower.clientUrl}/v2/keys/bulk/0/0`
for (let tries = 0; !hasCaughtUp && tries < SNAPSHOT_PHASES_MAX; tries++) {
  await runPhase('writes, and a snapshot for a follower', () => sleep(50))
  hasCaughtUp = (await getText(followerUrl).catch(() => undefined))?.status === 200
}
process.stdout.write(`the follower ${hasCaughtUp ? 'serves' : 'is not back yet'}\n`)
inspector.close()
await cluster.stop()
process.exit(0)

/** Runs the write load, and calls `sideTask` repeatedly until the load finishes. */
async function runPhase(name: string, sideTask: () => Promise<unknown>): Promise<void> {
  await evaluate('benchBegin()')
  let isDone = false
  const load = runLoad(workspace, writeLoad).finally(() => {
    isDone = true
  })
  while (!isDone) await Promise.race([load, sideTask().then(() => sleep(1))])
  const { operations, p50Ms, p99Ms, p999Ms } = await load
  const times = [p50Ms, p99Ms, p999Ms].map((ms) => ms.toFixed(1)).join(', ')
  await report(name, `${(operations / seconds).toFixed(0)} writes/s, ms at 50, 99 and 99.9 %: ${times}`)
}

async function runWatchPhase(): Promise<void> {
  const workload = { ...FULL_WORKLOAD, warmUpSeconds: 0, seconds: seconds + WATCH_MARGIN_SECONDS * 2 }
  const job = watchJob.run({ cluster, workspace, workload, selectedRows: new Set(['watch']) })
  await sleep(WATCH_MARGIN_SECONDS * 1000)
  await evaluate('benchBegin()')
  await sleep(seconds * 1000)
  await report(`${workload.watchers} watchers`, 'one writer')
  await job
}

/** Stops sampling and prints the stalls. */
async function report(name: string, load: string): Promise<void> {
  const stalls = (await evaluate('clearInterval(benchTimer), benchStalls')) as readonly (readonly number[])[]
  const [wallTime, cpuTime] = [0, 1].map((column) => {
    const sorted = stalls.map((stall) => stall[column] ?? 0).sort((a, b) => a - b)
    return `${sorted.at(-1)?.toFixed(1)} ms (99 % under ${sorted[Math.floor(sorted.length * 0.99)]?.toFixed(1)})`
  })
  process.stdout.write(`${name}: longest stall ${wallTime}, of CPU time ${cpuTime}; ${load}\n`)
}

async function evaluate(expression: string): Promise<unknown> {
  const response = await inspector.call('Runtime.evaluate', { expression, returnByValue: true })
  return (response as { result: { value?: unknown } }).result.value
}
