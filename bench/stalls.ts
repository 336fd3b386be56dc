/**
 * `node bench/stalls.ts`: for how long the leader's loop is away at a time, and what clients notice of it.
 *
 * 64 connections write small values: to an empty store, to one with a million keys, beside somebody who lists everything, and while a
 * follower that was away gets a snapshot. One more phase is the benchmark's row of watchers. The loop is looked at every millisecond from
 * within. A stall is measured by the clock, and by the CPU time of its thread, which leaves out the time in which other processes had
 * the cores.
 */
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Cluster } from './cluster.ts'
import { contender } from './contenders.ts'
import { INSPECTED, Inspector } from './inspector.ts'
import { runLoad } from './load.ts'
import type { LoadSpec } from './load-spec.ts'
import { FULL_EFFORT } from './options.ts'
import { getSize, getText } from './requests.ts'
import { watchJob } from './rows/watch.ts'
import { Workspace } from './workspace.ts'

const SNAPSHOT_PHASES_MAX = 6
/** Watchers connect before the loop is looked at, and leave after. */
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
const cluster = await Cluster.start(contender(values.subject), workspace, INSPECTED)
const leader = await cluster.leader()
const [away] = await cluster.followers()
if (away === undefined) throw new Error('the cluster has no follower')
const writes: LoadSpec = {
  ...{ url: leader.clientUrl, method: 'PUT', connections: 64, seconds, keys: 1000, layout: 'flat', valueBytes: 256 },
  query: '',
}
const inspector = await Inspector.of(leader)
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

await runLoad(workspace, writes)
await phase('writes, with a thousand keys', () => sleep(50))
await watchPhase()
const keys = Number(values.keys)
await runLoad(workspace, { ...writes, connections: 256, keys, layout: 'nested', valueBytes: 100, operationsMax: keys })
await phase('writes', () => sleep(50))
await phase('writes, and a list of everything', async () => {
  await getSize(`${leader.clientUrl}/v2/keys/bulk?recursive=true`)
})
await cluster.end(away, 'SIGKILL')
// More than the log keeps for those who are away.
await runLoad(workspace, { ...writes, operationsMax: 150_000 })
cluster.startAgain(away)
let isBack = false
const awayUrl = `${away.clientUrl}/v2/keys/bulk/0/0`
for (let tries = 0; !isBack && tries < SNAPSHOT_PHASES_MAX; tries++) {
  await phase('writes, and a snapshot for a follower', () => sleep(50))
  isBack = (await getText(awayUrl).catch(() => undefined))?.status === 200
}
process.stdout.write(`the follower ${isBack ? 'serves' : 'is not back yet'}\n`)
inspector.close()
await cluster.stop()
process.exit(0)

/** Load, and `beside` again and again until it is over. */
async function phase(name: string, beside: () => Promise<unknown>): Promise<void> {
  await evaluate('benchBegin()')
  let isOver = false
  const load = runLoad(workspace, writes).finally(() => {
    isOver = true
  })
  while (!isOver) await Promise.race([load, beside().then(() => sleep(1))])
  const { operations, p50Ms, p99Ms, p999Ms } = await load
  const times = [p50Ms, p99Ms, p999Ms].map((ms) => ms.toFixed(1)).join(', ')
  await report(name, `${(operations / seconds).toFixed(0)} writes/s, ms at 50, 99 and 99.9 %: ${times}`)
}

async function watchPhase(): Promise<void> {
  const effort = { ...FULL_EFFORT, warmUpSeconds: 0, seconds: seconds + WATCH_MARGIN_SECONDS * 2 }
  const job = watchJob.run({ cluster, workspace, effort, wanted: new Set(['watch']) })
  await sleep(WATCH_MARGIN_SECONDS * 1000)
  await evaluate('benchBegin()')
  await sleep(seconds * 1000)
  await report(`${effort.watchers} watchers`, 'one writer')
  await job
}

/** Stops looking, and prints what was seen. */
async function report(name: string, load: string): Promise<void> {
  const stalls = (await evaluate('clearInterval(benchTimer), benchStalls')) as readonly (readonly number[])[]
  const [byClock, byWork] = [0, 1].map((column) => {
    const sorted = stalls.map((stall) => stall[column] ?? 0).sort((a, b) => a - b)
    return `${sorted.at(-1)?.toFixed(1)} ms (99 % under ${sorted[Math.floor(sorted.length * 0.99)]?.toFixed(1)})`
  })
  process.stdout.write(`${name}: longest stall ${byClock}, of CPU time ${byWork}; ${load}\n`)
}

async function evaluate(expression: string): Promise<unknown> {
  const answer = await inspector.call('Runtime.evaluate', { expression, returnByValue: true })
  return (answer as { result: { value?: unknown } }).result.value
}
