/**
 * Fake machines with musterd installed as a service, as the Debian package sets it up. Each has its own `/etc/default/musterd` and
 * `/var/lib/musterd`, the commands of this repository, and a `systemctl` that supports one service.
 *
 * Creates and cleans up the directories that represent the machines. Contains no assertions.
 */

import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { onTestFailed, onTestFinished } from 'vitest'
import type { Child } from './child.ts'
import { installCommands } from './commands.ts'
import { Places } from './page-blocks.ts'
import { scratchDir, startChild } from './scratch.ts'

/** Of systemd, for a unit of the type `notify`: `start` and `restart` return when the member serves. */
const SYSTEMCTL = `#!/bin/bash
cd "$(dirname "$0")/.." || exit 1
stop() {
  [ -e pid ] || return 0
  kill "$(cat pid)" 2>/dev/null && timeout 30 tail --pid="$(cat pid)" -f /dev/null
  rm pid
}
start() {
  set -a && . etc/default/musterd && set +a
  : >log
  musterd >>log 2>&1 </dev/null &
  echo $! >pid
  timeout 60 grep -q '^musterd is ready: ' <(tail --pid=$! -n +1 -f log)
}
[ "\${*: -1}" = musterd ] || { echo "no service \${*: -1}" >&2; exit 1; }
case $1 in
  stop) stop ;;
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
  /** Runs commands of a page as root of this machine would, in one shell. Throws when they fail. */
  run(commands: string): Promise<string>
  /** The same for what stays, or may fail. */
  start(commands: string): Promise<Child>
  /** What its service has said since its last start. */
  log(): Promise<string>
}

/** Machines at 10.0.0.1, 10.0.0.2 and so on of a page; those named in `serving` run one cluster. */
export async function startMachines(
  names: readonly string[],
  serving: readonly string[] = names,
): Promise<readonly Machine[]> {
  const folder = await scratchDir()
  const places = new Places()
  const all = serving.map((name) => `${name}=http://10.0.0.${names.indexOf(name) + 1}:2380`).join()
  const machines: Machine[] = []
  for (const [at, name] of names.entries()) {
    const host = `http://10.0.0.${at + 1}`
    const settings = `MUSTER_NAME=${name}
MUSTER_LISTEN_CLIENT_URLS=${host}:2379
MUSTER_ADVERTISE_CLIENT_URLS=${host}:2379
MUSTER_LISTEN_PEER_URLS=${host}:2380
MUSTER_INITIAL_ADVERTISE_PEER_URLS=${host}:2380
MUSTER_INITIAL_CLUSTER=${all}
`
    machines.push(await makeMachine(join(folder, name), name, settings, places, `${host}:2379`))
  }
  const members = machines.filter(({ name }) => serving.includes(name))
  const logs: string[] = []
  onTestFinished(async () => {
    await Promise.all(machines.map((machine) => machine.run('systemctl stop musterd')))
    for (const machine of machines) logs.push(`--- ${machine.name}:\n${(await machine.log()).slice(-3000)}`)
  })
  // By then the folders are gone.
  onTestFailed(() => console.error(logs.join('\n')))
  await Promise.all(members.map((machine) => machine.run('systemctl start musterd')))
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
  for (const each of ['bin', 'etc/default', 'var/lib/musterd']) await mkdir(join(folder, each), { recursive: true })
  const map = async (text: string): Promise<string> =>
    (await places.map(text)).replaceAll(/(?<![\w.])\/(etc\/default|var\/lib)\/musterd\b/g, `${folder}/$1/musterd`)
  await writeFile(join(folder, 'etc/default/musterd'), await map(settings))
  await installCommands(programs)
  await writeFile(join(programs, 'systemctl'), SYSTEMCTL, { mode: 0o755 })
  const url = await places.map(address)
  const env = {
    PATH: `${programs}:${process.env['PATH']}`,
    // As the unit has it, and as a shell of somebody who works with this cluster.
    ETCD_DATA_DIR: join(folder, 'var/lib/musterd'),
    MUSTER_ENDPOINTS: url,
  }
  const start = async (text: string): Promise<Child> =>
    startChild('bash', ['-e', '-o', 'pipefail', '-c', await map(text)], { cwd: folder, env, group: true })
  const run = async (text: string): Promise<string> => {
    const child = await start(text)
    const { code } = await child.exited
    if (code !== 0) throw new Error(`on ${name} "${text}" ended with ${code}: ${child.stdout}${child.stderr}`)
    return child.stdout
  }
  return { name, folder, url, run, start, log: () => readFile(join(folder, 'log'), 'utf8').catch(() => '') }
}
