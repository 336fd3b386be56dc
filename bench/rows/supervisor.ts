/**
 * Measures the overhead of `muster run` on top of its child program. Three instances run with TLS and a service token, and are measured
 * after a rollout. The highest value among them is reported.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../../tests/support/eventually.ts'
import { freePort } from '../../tests/support/free-port.ts'
import { cpuMicros } from '../cpu.ts'
import { randomValue } from '../requests.ts'
import type { BenchSample, Job, JobContext } from '../row.ts'
import { waitForExit } from '../workspace.ts'

const BIN_DIR = join(import.meta.dirname, '../../dist/bin')
const SERVER_SCRIPT =
  "http.createServer((_, response) => response.end()).listen(process.env.MUSTER_SERVICE_PORT, '127.0.0.1')"
/**
 * The first instance runs its health check forty times as often as the others, which simulates half an hour of heap growth. Its CPU time is
 * not counted.
 */
const ACCELERATED_CHECK = { interval: '25ms', seconds: 45 } as const

export const supervisorJob: Job = {
  rows: [
    {
      name: 'run',
      title: 'muster run beside its program',
      metrics: [
        { id: 'privateMiB', label: 'private MiB', digits: 1 },
        { id: 'connections', label: 'connections', digits: 0 },
        { id: 'cpuMs', label: 'CPU ms/s', digits: 1 },
      ],
    },
  ],
  needsOwnCluster: false,
  isThisCheckoutOnly: true,
  run,
}

async function run({ workspace, workload }: JobContext): Promise<readonly BenchSample[]> {
  await using stack = new AsyncDisposableStack()
  const folder = workspace.createFolder('run')
  const env = { MUSTER_CONNECTION: join(folder, 'admin/connection.json') }
  const muster = (line: string): string =>
    execFileSync(process.execPath, [join(BIN_DIR, 'muster.js'), ...line.split(' ')], {
      cwd: folder,
      env,
      encoding: 'utf8',
      stdio: 'pipe',
    })
  const start = (command: string, ...args: string[]): number => {
    const child = workspace.spawn(process.execPath, [join(BIN_DIR, command), ...args], {
      output: 'drop',
      errorFile: join(folder, 'log'),
    })
    stack.defer(() => (child.kill() ? waitForExit(child) : undefined))
    return child.pid as number
  }
  const apply = (flags: string): void => {
    writeFileSync(
      join(folder, 'shop.json'),
      JSON.stringify({ flags, values: Array.from({ length: 50 }, () => randomValue(64)) }),
    )
    muster(`apply shop.json --prefix /config/shop ${flags}`)
  }
  const ports = await Promise.all(Array.from({ length: 9 }, freePort))
  const names = ['a', 'b', 'c']
  muster(`init --dir . ${names.map((name, at) => `${name}=127.0.0.1:${ports[at]}:${ports[at + 3]}`).join(' ')}`)
  for (const name of names) start('musterd.js', '--config-file', join(folder, name))
  await eventually('the cluster', () => muster('service add shop --out login.json'))
  apply('--yes')
  const pids = ports.slice(6).map((port, at) => {
    const line = `run shop --host 127.0.0.1 --port ${port} --check /health --check-interval ${at === 0 ? ACCELERATED_CHECK.interval : '1s'} --linger 0s --settle 1s --`
    return start(
      'muster.js',
      '--connection',
      join(folder, 'login.json'),
      ...line.split(' '),
      process.execPath,
      '-e',
      SERVER_SCRIPT,
    )
  })
  await eventually('three copies', () => muster('rollout status').includes('3 of 3'))
  apply('--yes --wait')

  const seconds = Math.max(ACCELERATED_CHECK.seconds, workload.seconds)
  const before = pids.map((pid) => cpuMicros([pid]))
  const peak = { privateMiB: 0, connections: 0 }
  for (let second = 0; second < seconds; second += 1) {
    await sleep(1000)
    const sockets = execFileSync(
      'ss',
      [
        '-Htnp',
        'state',
        'established',
        ports
          .slice(0, 3)
          .map((port) => `dport = :${port}`)
          .join(' or '),
      ],
      { encoding: 'utf8' },
    )
    peak.privateMiB = Math.max(peak.privateMiB, ...pids.map(privateMiB))
    peak.connections = Math.max(peak.connections, ...pids.map((pid) => sockets.split(`pid=${pid},`).length - 1))
  }
  const cpuMs = Math.max(...pids.map((pid, at) => cpuMicros([pid]) - (before[at] ?? 0)).slice(1)) / 1000 / seconds
  return [{ row: 'run', values: { ...peak, cpuMs }, errors: peak.connections > 0 ? [] : ['ss shows no connection'] }]
}

/** Private memory only. It excludes the Node.js code, which all processes on a machine share. */
function privateMiB(pid: number): number {
  return Number(/^Private_Dirty:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1]) / 1024
}
