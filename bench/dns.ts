/**
 * `node bench/dns.ts [seconds]`: how many questions `muster dns` answers, and what one costs. The bound: 50 us of CPU time, which is 20,000 a
 * second on one core.
 *
 * Prints for each kind of question answers a second, and CPU time of the server for each, all threads; and the same for a program that
 * sends every packet back as it came, which is what Node.js and the kernel take of it. The questions come from this process, over loopback, 100
 * under way at a time.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import process from 'node:process'
import type { RecordType } from 'dns-packet'
import { startServer } from '../src/entry/server.ts'
import { cpuMicros } from './cpu.ts'
import { answered } from './dns-load.ts'

const SERVICES = 200
const INSTANCES = 10
const WINDOW = 100
const WARM_MS = 2_000
const seconds = Number(process.argv[2] ?? 5)

interface Row {
  readonly title: string
  readonly type: RecordType
  readonly name: (at: number) => string
}

const ROWS: readonly Row[] = [
  { title: `A, ${INSTANCES} addresses`, type: 'A', name: (at) => `s${at}.service.muster` },
  { title: `SRV, ${INSTANCES} instances with addresses`, type: 'SRV', name: (at) => `s${at}.service.muster` },
  { title: 'A, one instance by its tag', type: 'A', name: (at) => `i3.s${at}.service.muster` },
  { title: 'A, no such name', type: 'A', name: (at) => `no${at}.service.muster` },
]

await using server = await startServer()
await using client = server.client()
for (let at = 0; at < SERVICES; at += 1) {
  for (let one = 0; one < INSTANCES; one += 1) {
    const record = { host: `10.0.${at}.${one}`, port: 80, tags: [`i${one}`] }
    await client.set(`/services/s${at}/${one}`, JSON.stringify(record))
  }
}
const MUSTER = join(import.meta.dirname, '../bin/muster.ts')
const ECHO = `
const socket = require('node:dgram').createSocket('udp4')
socket.on('message', (packet, { port, address }) => socket.send(packet, port, address, () => {}))
socket.bind(0, '127.0.0.1', () => console.error('127.0.0.1:' + socket.address().port))`
const [first] = ROWS
await measure([MUSTER, '--endpoints', server.url, 'dns', '--listen', '127.0.0.1:0'], ROWS)
if (first !== undefined) await measure(['-e', ECHO], [{ ...first, title: 'the same packets, sent back' }])

/** Starts a server that says its address, and asks it. */
async function measure(words: readonly string[], rows: readonly Row[]): Promise<void> {
  const child = spawn(process.execPath, words, { stdio: ['ignore', 'ignore', 'pipe'] })
  try {
    let said = ''
    const address = /127\.0\.0\.1:(\d+)/
    while (!address.test(said)) said += (await once(child.stderr, 'data'))[0]
    const port = Number(address.exec(said)?.[1])
    for (const row of rows) {
      const questions = Array.from({ length: SERVICES }, (_, at) => ({ type: row.type, name: row.name(at) }))
      const load = { port, questions, window: WINDOW }
      await answered(load, WARM_MS)
      const pids = [child.pid as number]
      const [beganMs, before] = [performance.now(), cpuMicros(pids)]
      const answers = await answered(load, seconds * 1000)
      const rate = Math.round((answers * 1000) / (performance.now() - beganMs))
      const cost = (cpuMicros(pids) - before) / answers
      process.stdout.write(`${row.title}: ${rate.toLocaleString('en')} answers/s, ${cost.toFixed(1)} us of CPU each\n`)
    }
  } finally {
    child.kill()
  }
}
