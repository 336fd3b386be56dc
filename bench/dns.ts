/**
 * `node bench/dns.ts [seconds]`: measures the throughput of `muster dns` and the CPU time per query. The target is at most 50 us of CPU
 * time, which is 20,000 queries per second on one core.
 *
 * For each kind of query it prints responses per second and the server's CPU time per query, over all threads. It also measures a UDP echo
 * server, which shows the overhead of Node.js and the kernel. This process sends the queries over loopback, with 100 in flight at a time.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import process from 'node:process'
import type { RecordType } from 'dns-packet'
import { startServer } from '../src/entry/server.ts'
import { cpuMicros } from './cpu.ts'
import { runDnsLoad } from './dns-load.ts'

const SERVICES = 200
const INSTANCES = 10
const IN_FLIGHT = 100
const WARM_UP_MS = 2_000
const seconds = Number(process.argv[2] ?? 5)

interface QueryCase {
  readonly title: string
  readonly type: RecordType
  readonly name: (at: number) => string
}

const CASES: readonly QueryCase[] = [
  { title: `A, ${INSTANCES} addresses`, type: 'A', name: (at) => `s${at}.service.muster` },
  { title: `SRV, ${INSTANCES} instances with addresses`, type: 'SRV', name: (at) => `s${at}.service.muster` },
  { title: 'A, one instance by its tag', type: 'A', name: (at) => `i3.s${at}.service.muster` },
  { title: 'A, no such name', type: 'A', name: (at) => `no${at}.service.muster` },
]

await using server = await startServer()
await using client = server.client()
for (let at = 0; at < SERVICES; at += 1) {
  for (let instance = 0; instance < INSTANCES; instance += 1) {
    const record = { host: `10.0.${at}.${instance}`, port: 80, tags: [`i${instance}`] }
    await client.set(`/services/s${at}/${instance}`, JSON.stringify(record))
  }
}
const MUSTER = join(import.meta.dirname, '../bin/muster.ts')
const ECHO = `
const socket = require('node:dgram').createSocket('udp4')
socket.on('message', (packet, { port, address }) => socket.send(packet, port, address, () => {}))
socket.bind(0, '127.0.0.1', () => console.error('127.0.0.1:' + socket.address().port))`
const [first] = CASES
await measure([MUSTER, '--endpoints', server.url, 'dns', '--listen', '127.0.0.1:0'], CASES)
if (first !== undefined) await measure(['-e', ECHO], [{ ...first, title: 'the same packets, sent back' }])

/** Starts a server that prints its address to stderr, and runs each case against it. */
async function measure(args: readonly string[], cases: readonly QueryCase[]): Promise<void> {
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] })
  try {
    let stderr = ''
    const address = /127\.0\.0\.1:(\d+)/
    while (!address.test(stderr)) stderr += (await once(child.stderr, 'data'))[0]
    const port = Number(address.exec(stderr)?.[1])
    for (const queryCase of cases) {
      const questions = Array.from({ length: SERVICES }, (_, at) => ({
        type: queryCase.type,
        name: queryCase.name(at),
      }))
      const load = { port, questions, window: IN_FLIGHT }
      await runDnsLoad(load, WARM_UP_MS)
      const pids = [child.pid as number]
      const beganMs = performance.now()
      const before = cpuMicros(pids)
      const responses = await runDnsLoad(load, seconds * 1000)
      const rate = Math.round((responses * 1000) / (performance.now() - beganMs))
      const cost = (cpuMicros(pids) - before) / responses
      process.stdout.write(
        `${queryCase.title}: ${rate.toLocaleString('en')} answers/s, ${cost.toFixed(1)} us of CPU each\n`,
      )
    }
  } finally {
    child.kill()
  }
}
