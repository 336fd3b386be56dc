/**
 * `node bench/lock-waiters.ts [CHECKOUT] [COUNT…]`: measures what 250 and 1,000 waiters for one lock cost, each, while they join its queue
 * and while the lock passes through all of them. A cost that is linear in the waiters gives equal rows.
 *
 * The waiters share one client in this process, and three members serve them. Both are of this checkout, or of another built one.
 */
import { subscribe } from 'node:diagnostics_channel'
import type { Socket } from 'node:net'
import { join, resolve } from 'node:path'
import process from 'node:process'
import { BenchCluster } from './cluster.ts'
import { CHECKOUT_ROOT, resolveContender } from './contenders.ts'
import { cpuMicros, peakResidentBytes } from './cpu.ts'
import { Workspace } from './workspace.ts'

/** Longer than a run, since heartbeats would measure the time that a waiter waits. */
const TTL_S = 3600
/** Small locks have V8 compile the code, without raising the peak of memory. */
const WARM_UP = { rounds: 20, waiters: 50 }

const [checkout = CHECKOUT_ROOT, ...countArgs] = process.argv.slice(2)
// Ascending, since a peak of memory stays.
const counts = (countArgs.length > 0 ? countArgs.map(Number) : [250, 1000]).toSorted((a, b) => a - b)
if (!counts.every((count) => Number.isInteger(count) && count > 0)) throw new Error('give whole numbers of waiters')
const { MusterClient }: typeof import('../src/entry/client.ts') = await import(
  join(resolve(checkout), 'src/entry/client.ts')
)
const sockets = new Set<Socket>()
let closedBytes = 0
subscribe('net.client.socket', (message) => {
  const { socket } = message as { readonly socket: Socket }
  sockets.add(socket)
  socket.once('close', () => {
    sockets.delete(socket)
    closedBytes += bytesOf(socket)
  })
})
const cluster = await BenchCluster.start(resolveContender(checkout), new Workspace())
const client = new MusterClient({
  endpoints: [(await cluster.leader()).clientUrl],
  watchesMax: Math.max(WARM_UP.waiters, ...counts),
})

for (let round = 0; round < WARM_UP.rounds; round += 1) await (await joinQueue(WARM_UP.waiters))()
console.log(
  "| Waiters | Phase | kB each | Members' CPU each, ms | Client's CPU each, ms | Peak of the client, MiB | Of a member |",
)
console.log('|---:|---|---:|---:|---:|---:|---:|')
for (const count of counts) {
  const handOver = await measure(count, 'join', () => joinQueue(count))
  await measure(count, 'hand over', handOver)
}
await client.close()
await cluster.stop()
process.exit(0)

/** Takes the lock and queues `count` waiters behind it. @returns A function that releases it, and resolves once each has had it. */
async function joinQueue(count: number): Promise<() => Promise<void>> {
  const held = await client.lock('/bench', { ttl: TTL_S })
  const turns: Promise<void>[] = []
  const joins = Array.from({ length: count }, () => {
    const { promise, resolve: onWait, reject } = Promise.withResolvers<string>()
    turns.push(client.lock('/bench', { ttl: TTL_S, onWait }).then((lock) => lock.unlock(), reject))
    return promise
  })
  await Promise.all(joins)
  return async () => {
    await Promise.all([held.unlock(), ...turns])
  }
}

async function measure<T>(count: number, phase: string, work: () => Promise<T>): Promise<T> {
  const before = totals()
  const result = await work()
  const each = totals().map((total, at) => ((total - (before[at] ?? 0)) / count / 1000).toFixed(1))
  const peaks = [[process.pid], cluster.pids].map((pids) => Math.max(...pids.map(peakResidentBytes)) / 2 ** 20)
  console.log(`| ${[count, phase, ...each, ...peaks.map(Math.round)].join(' | ')} |`)
  return result
}

function totals(): number[] {
  const bytes = sockets.values().reduce((sum, socket) => sum + bytesOf(socket), closedBytes)
  return [bytes, cpuMicros(cluster.pids), cpuMicros([process.pid])]
}

function bytesOf(socket: Socket): number {
  return socket.bytesRead + socket.bytesWritten
}
