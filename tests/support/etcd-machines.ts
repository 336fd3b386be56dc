/**
 * Fake machines with etcd installed as a Debian service. Each has its own `/etc` and `/var/lib/etcd`, and a `systemctl`.
 *
 * A directory represents each machine. The fake `systemctl` runs the services `etcd` and `musterd` from their unit files and drop-ins.
 * Contains no assertions.
 */

import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { onTestFailed, onTestFinished } from 'vitest'
import { type Child, ROOT } from './child.ts'
import { installCommands } from './commands.ts'
import { Places } from './page-blocks.ts'
import { scratchDir, startChild } from './scratch.ts'

/** The service as Debian's package has it. */
export const ETCD_UNIT = '/lib/systemd/system/etcd.service'

const UNITS = { etcd: ETCD_UNIT, musterd: join(ROOT, 'examples/systemd/musterd.service') }

/** Of systemd: `stop`, `start` and `restart` of a service, whose settings are read at each start. Knows what the two units use. */
const SYSTEMCTL = `#!/bin/bash
cd "$(dirname "$0")/.." || exit 1
service=\${*: -1}
stop() {
  [ -e $service.pid ] || return 0
  kill "$(cat $service.pid)" && timeout 30 tail --pid="$(cat $service.pid)" -f /dev/null && rm $service.pid
}
start() {
  settings=$(cat $service.service etc/systemd/system/$service.service.d/*.conf 2>/dev/null)
  while read -r line; do export "$line"; done < <(sed -n 's/^Environment=//p' <<<"$settings")
  set -a && . etc/default/$service && set +a
  eval "exec $(sed -n 's/^ExecStart=//p' <<<"$settings" | tail -1)" >>log 2>&1 </dev/null &
  echo $! >$service.pid
}
[ "$1" = daemon-reload ] && exit
[ -e $service.service ] || { echo "no service $service" >&2; exit 1; }
case $1 in
  stop | disable) stop ;;
  start) start ;;
  restart) stop && start ;;
  *) exit 1 ;;
esac
`

export interface Machine {
  readonly name: string
  /** Its root. */
  readonly folder: string
  /** Of its client port. */
  readonly url: string
  /** Runs commands of a page as root of this machine would. Throws when they fail. */
  run(commands: string): Promise<string>
  /** What its service has said since the beginning. */
  log(): Promise<string>
}

/** Three machines at 10.0.0.1 to 10.0.0.3 of a page, on which etcd runs with the API 2. */
export function startEtcdMachines(): Promise<readonly Machine[]> {
  const all = [1, 2, 3].map((at) => `infra${at}=http://10.0.0.${at}:2380`).join()
  return startMachines([1, 2, 3].map((at) => `ETCD_NAME=infra${at}\nETCD_INITIAL_CLUSTER=${all}`))
}

/** One machine at 10.0.0.1, whose etcd has the name that the unit gives it. */
export async function startEtcdMachine(): Promise<Machine> {
  return (await startMachines(['']))[0] as Machine
}

/** @param ownSettings Of each machine. The data directory is left to the unit. */
async function startMachines(ownSettings: readonly string[]): Promise<readonly Machine[]> {
  const folder = await scratchDir()
  const places = new Places()
  const machines: Machine[] = []
  for (const own of ownSettings) {
    const at = machines.length + 1
    const settings = `${own}
ETCD_ENABLE_V2=true
ETCD_LISTEN_CLIENT_URLS=http://10.0.0.${at}:2379
ETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.${at}:2379
ETCD_LISTEN_PEER_URLS=http://10.0.0.${at}:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.${at}:2380
`
    machines.push(
      await makeMachine(join(folder, `infra${at}`), `infra${at}`, settings, places, `http://10.0.0.${at}:2379`),
    )
  }
  onTestFinished(async () => {
    await Promise.all(machines.map((machine) => machine.run('systemctl stop etcd; systemctl stop musterd')))
  })
  onTestFailed(async () => {
    for (const machine of machines) console.error(`--- ${machine.name}:\n${(await machine.log()).slice(-3000)}`)
  })
  await Promise.all(machines.map((machine) => machine.run('systemctl start etcd')))
  return machines
}

async function makeMachine(
  folder: string,
  name: string,
  settings: string,
  places: Places,
  address: string,
): Promise<Machine> {
  const programs = join(folder, 'bin')
  for (const each of ['bin', 'etc/default', 'etc/systemd/system', 'var/lib/etcd']) {
    await mkdir(join(folder, each), { recursive: true })
  }
  const map = async (text: string): Promise<string> => {
    return (await places.map(text)).replace(
      /(?<![\w.])\/(etc\/systemd|etc\/default|var\/lib|var\/cache)\//g,
      `${folder}/$1/`,
    )
  }
  await writeFile(join(folder, 'etc/default/etcd'), await map(settings))
  await writeFile(join(folder, 'etc/default/musterd'), await readFile(join(ROOT, 'examples/systemd/musterd.env')))
  for (const [service, file] of Object.entries(UNITS)) {
    const unit = (await readFile(file, 'utf8')).replaceAll('%H', hostname()).replaceAll('/usr/bin/musterd', 'musterd')
    await writeFile(join(folder, `${service}.service`), await map(unit))
  }
  await installCommands(programs)
  await writeFile(join(programs, 'systemctl'), SYSTEMCTL)
  await chmod(join(programs, 'systemctl'), 0o755)
  const env = { PATH: `${programs}:${process.env['PATH']}` }
  const start = (commands: string): Child => {
    return startChild('bash', ['-e', '-o', 'pipefail', '-c', commands], { cwd: folder, env, group: true })
  }
  const run = async (commands: string): Promise<string> => {
    const child = start(await map(commands))
    const { code } = await child.exited
    if (code !== 0) throw new Error(`on ${name} "${commands}" ended with ${code}: ${child.stdout}${child.stderr}`)
    return child.stdout
  }
  return { name, folder, url: await places.map(address), run, log: () => run('cat log') }
}
