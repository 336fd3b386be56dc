/** What `muster run` costs beside its program: three copies with TLS and a service's token, after a rollout. The dearest copy counts. */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as rest } from 'node:timers/promises'
import { eventually } from '../../tests/support/eventually.ts'
import { freePort } from '../../tests/support/free-port.ts'
import { cpuMicros } from '../cpu.ts'
import { fillerOf } from '../requests.ts'
import type { Job, JobContext, Sample } from '../row.ts'
import { untilExit } from '../workspace.ts'

const COMMANDS = join(import.meta.dirname, '../../dist/bin')
const SERVER = "http.createServer((_, response) => response.end()).listen(process.env.MUSTER_SERVICE_PORT, '127.0.0.1')"
/** The first copy checks forty times as often as the others, so its heap ages by half an hour. Its CPU does not count. */
const AGING = { interval: '25ms', seconds: 45 } as const

export const supervisorJob: Job = {
  rows: [
    {
      name: 'run',
      title: 'muster run beside its program',
      measures: [
        { id: 'privateMiB', label: 'private MiB', digits: 1, goal: { of: 'value', bound: 'max', limit: 35 } },
        { id: 'connections', label: 'connections', digits: 0, goal: { of: 'value', bound: 'max', limit: 2 } },
        { id: 'cpuMs', label: 'CPU ms/s', digits: 1 },
      ],
    },
  ],
  ownCluster: false,
  isOursOnly: true,
  run,
}

async function run({ workspace, effort }: JobContext): Promise<readonly Sample[]> {
  await using stack = new AsyncDisposableStack()
  const folder = workspace.folder('run')
  const env = { MUSTER_CONNECTION: join(folder, 'admin/connection.json') }
  const muster = (line: string): string =>
    execFileSync(process.execPath, [join(COMMANDS, 'muster.js'), ...line.split(' ')], {
      cwd: folder,
      env,
      encoding: 'utf8',
      stdio: 'pipe',
    })
  const start = (command: string, ...args: string[]): number => {
    const child = workspace.spawn(process.execPath, [join(COMMANDS, command), ...args], {
      output: 'drop',
      errorFile: join(folder, 'log'),
    })
    stack.defer(() => (child.kill() ? untilExit(child) : undefined))
    return child.pid as number
  }
  const apply = (flags: string): void => {
    writeFileSync(
      join(folder, 'shop.json'),
      JSON.stringify({ flags, values: Array.from({ length: 50 }, () => fillerOf(64)) }),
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
    const line = `run shop --host 127.0.0.1 --port ${port} --check /health --check-interval ${at === 0 ? AGING.interval : '1s'} --linger 0s --settle 1s --`
    return start(
      'muster.js',
      '--connection',
      join(folder, 'login.json'),
      ...line.split(' '),
      process.execPath,
      '-e',
      SERVER,
    )
  })
  await eventually('three copies', () => muster('rollout status').includes('3 of 3'))
  apply('--yes --wait')

  const seconds = Math.max(AGING.seconds, effort.seconds)
  const before = pids.map((pid) => cpuMicros([pid]))
  const most = { privateMiB: 0, connections: 0 }
  for (let second = 0; second < seconds; second += 1) {
    await rest(1000)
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
    most.privateMiB = Math.max(most.privateMiB, ...pids.map(privateMiB))
    most.connections = Math.max(most.connections, ...pids.map((pid) => sockets.split(`pid=${pid},`).length - 1))
  }
  const cpuMs = Math.max(...pids.map((pid, at) => cpuMicros([pid]) - (before[at] ?? 0)).slice(1)) / 1000 / seconds
  return [{ row: 'run', values: { ...most, cpuMs }, errors: most.connections > 0 ? [] : ['ss shows no connection'] }]
}

/** Without the code of Node.js, which all copies of a machine share. */
function privateMiB(pid: number): number {
  return Number(/^Private_Dirty:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1]) / 1024
}
