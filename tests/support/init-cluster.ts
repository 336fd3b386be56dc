/** Starts a cluster created by `muster init` on free loopback ports, with a shell in which the CLI has administrator access. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { onTestFailed, onTestFinished } from 'vitest'
import { fromConnectionFile, MusterClient } from '../../src/entry/client.ts'
import { NODE } from './child.ts'
import { quoted } from './commands.ts'
import { eventually } from './eventually.ts'
import { freePort } from './free-port.ts'
import { openShell } from './page-shell.ts'
import { releasedProgram } from './release.ts'

const DESCRIPTION = 'muster-cluster/admin/cluster.yaml'

/** A command of a release, for a shell. */
export async function released(program, commit = undefined) {
  return quoted(NODE, await releasedProgram(program, commit))
}

export async function stop(member) {
  member.kill('SIGTERM')
  await member.exited
}

export async function seatOf(name) {
  const [port, peerPort] = [await freePort(), await freePort()]
  return { name, port, peerPort, word: `${name}=127.0.0.1:${port}:${peerPort}`, url: `https://127.0.0.1:${port}` }
}

/** No member runs yet. */
export async function initCluster(names = ['a', 'b', 'c'], tool = 'muster') {
  const admin = 'muster-cluster/admin/connection.json'
  const shell = await openShell({ MUSTER_CONNECTION: admin })
  const seats = []
  for (const name of names) seats.push(await seatOf(name))
  if (names.length > 0) await shell.run(`${tool} init ${seats.map(({ word }) => word).join(' ')}`)
  const path = (...parts) => join(shell.folder, ...parts)
  const spawn = (name, flags = '') => {
    const child = shell.start(`exec musterd --config-file muster-cluster/${name} ${flags}`)
    onTestFailed(() => console.error(`--- ${name}\n${child.stderr.slice(-3000)}`))
    return child
  }
  const startMembers = (some = names, flags = '') =>
    Promise.all(
      some.map(async (name) => {
        const child = spawn(name, flags)
        await child.untilOutput(/^musterd is ready/m)
        return child
      }),
    )
  const connect = (file = admin, more = {}) => {
    const client = new MusterClient({ ...fromConnectionFile(path(file)), ...more })
    onTestFinished(() => client.close())
    return client
  }
  /** Exit status and all output of a command that may fail. */
  const attempt = async (commands) => {
    const child = shell.start(commands)
    return { code: (await child.exited).code, text: child.stdout + child.stderr }
  }
  const read = (file) => readFileSync(path(file), 'utf8')
  /** The output of a command that must fail. */
  const refusal = async (commands) => {
    const { code, text } = await attempt(commands)
    if (code === 0) throw new Error(`"${commands}" succeeded: ${text}`)
    return text.replace(/\s+/g, ' ')
  }
  const describe = (from, to) => writeFileSync(path(DESCRIPTION), read(DESCRIPTION).replace(from, to))
  const healthy = () => eventually('a healthy cluster', () => shell.run('muster status'))
  return { ...shell, refusal, describe, healthy, seats, path, read, spawn, startMembers, connect, attempt }
}
