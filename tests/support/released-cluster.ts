/** A running cluster created by `muster init` of the last release, with TLS and tokens. Each member can be switched to another release. */
import { onTestFailed } from 'vitest'
import { eventually } from './eventually.ts'
import { initCluster, released, stop } from './init-cluster.ts'

/** The commands of this checkout. */
export const NEW = { muster: 'muster', musterd: 'musterd' }

/** @param prepare Runs for each member when the folders are written, before any starts. */
export async function startReleasedCluster(names = ['a', 'b', 'c'], prepare = undefined, commit = undefined) {
  const old = { muster: await released('muster', commit), musterd: await released('musterd', commit) }
  const site = await initCluster(names, old.muster)
  const members = new Map()
  const start = (line) => {
    const child = site.start(`exec ${line}`)
    onTestFailed(() => console.error(`--- ${line}\n${(child.stdout + child.stderr).slice(-3000)}`))
    return child
  }
  const restart = async (name, { musterd }) => {
    if (members.has(name)) await stop(members.get(name))
    members.set(name, start(`${musterd} --config-file muster-cluster/${name}`))
    await members.get(name).untilOutput(/^musterd is ready/m)
  }
  const admin = site.connect()
  /** Restarted in this order, the leader stays until it is the last of its release. */
  const leaderLast = async () => {
    const leader = await eventually('the leader', () => admin.members.leader())
    return [...names.filter((name) => name !== leader.name), leader.name]
  }
  const urlOf = (name) => site.seats.find((seat) => seat.name === name).url
  await Promise.all(names.map((name) => prepare?.({ old, start }, name)))
  await Promise.all(names.map((name) => restart(name, old)))
  return { ...site, old, members, admin, start, restart, leaderLast, urlOf }
}
