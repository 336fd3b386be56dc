/**
 * The end of some runs: all but one member are lost for good, and that one goes on alone (`--force-new-cluster`).
 *
 * Owns: losing them, and what must hold then: keys that nobody deleted are there, and the new cluster takes writes. The leader goes on,
 * since nobody knows more than it does. Leaves to `replica/start/force-new-cluster.ts` how a cluster is made of one member's data.
 */
import { LASTING_KEYS } from './clients.ts'
import { wrong } from './failure.ts'
import { ELECTION_MS } from './settings.ts'
import type { World } from './world.ts'

const SERVE_MS_MAX = 10 * ELECTION_MS

export async function refoundLeader(world: World): Promise<void> {
  const member = world.leader()
  if (member?.replica === undefined) throw new TypeError('a cluster that has settled has a leader')
  const valuesNow = () => LASTING_KEYS.map((path) => member.replica?.store.tree.find(path)?.value)
  const before = valuesNow()
  world.note(`all but ${member.name} are lost for good`)
  for (const other of world.others(member)) world.retire(other)
  world.crash(member)
  world.plan(() => member.refound([`http://${member.name}-alone`]))
  world.restart(member)
  await world.mustReach('the new cluster has no leader', () => world.leader() === member, SERVE_MS_MAX)
  const after = valuesNow()
  if (after.join() !== before.join()) throw wrong(`${LASTING_KEYS} had ${before}, and have ${after} in the new cluster`)
  const command = { kind: 'set', path: '/end', value: 'alone', dir: false, ttl: undefined, refresh: false } as const
  const write = world.ask(member, command)
  await world.mustReach('the new cluster takes no writes', () => typeof write.answer === 'object', SERVE_MS_MAX)
}
