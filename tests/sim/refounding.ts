/**
 * The final phase of some runs: all members but one are lost permanently, and the survivor continues alone (`--force-new-cluster`).
 *
 * Checks that keys that were not deleted still exist, and that the new cluster accepts writes. The survivor is the leader, because no other
 * member has newer data. `replica/start/force-new-cluster.ts` creates the cluster from its data.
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
