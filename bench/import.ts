/**
 * `node bench/import.ts [keys]`: measures the time, CPU and memory that `muster import --once` needs to copy and compare the keys from one
 * etcd member to one muster member.
 */
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { BenchCluster } from './cluster.ts'
import { CHECKOUT_ROOT, resolveContender } from './contenders.ts'
import { cpuMicros, peakResidentBytes } from './cpu.ts'
import { runLoad } from './load.ts'
import { Workspace } from './workspace.ts'

const VALUE_BYTES = 100
const POLL_INTERVAL_MS = 50

const keys = Number(process.argv[2] ?? 100_000)
if (!Number.isInteger(keys) || keys < 1) throw new Error(`give a number of keys, not ${process.argv[2]}`)
const workspace = new Workspace()
const [from, to] = await Promise.all([start('etcd'), start('muster')])
const { errors } = await runLoad(workspace, {
  url: from,
  method: 'PUT',
  connections: 64,
  seconds: 0,
  keys,
  layout: 'nested',
  valueBytes: VALUE_BYTES,
  query: '',
  operationsMax: keys,
})
if (errors > 0) throw new Error(`${errors} of ${keys} writes to etcd failed`)

const beganMs = performance.now()
const args = [join(CHECKOUT_ROOT, 'dist/bin/muster.js'), 'import', '--once', '--from', from, '--to', to]
const command = workspace.spawn(process.execPath, args, { output: 'drop' })
const used = { cpuSeconds: 0, peakMib: 0 }
// The kernel's counters disappear when the process exits, so the last poll is used as the final value.
while (command.pid !== undefined && command.exitCode === null && command.signalCode === null) {
  used.cpuSeconds = cpuMicros([command.pid]) / 1e6
  used.peakMib = peakResidentBytes(command.pid) / 2 ** 20 || used.peakMib
  await sleep(POLL_INTERVAL_MS)
}
if (command.exitCode !== 0) throw new Error(`muster import ended with ${command.exitCode ?? command.signalCode}`)
const seconds = (performance.now() - beganMs) / 1000
console.log(`${keys} keys of ${VALUE_BYTES} bytes in ${seconds.toFixed(0)} s`)
console.log(`the command: ${used.cpuSeconds.toFixed(0)} s of CPU, at most ${used.peakMib.toFixed(0)} MiB`)
process.exit(0)

async function start(name: string): Promise<string> {
  const cluster = await BenchCluster.start(resolveContender(name), workspace, [], 1)
  return (await cluster.leader()).clientUrl
}
