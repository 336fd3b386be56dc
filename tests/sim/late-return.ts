/**
 * The final phase of some runs: a member falls far behind, and then rejoins an idle cluster.
 *
 * Contains two such scenarios and their time limits. In a busy cluster, the next fault or write would wake a member that was overlooked. In
 * these scenarios none follows.
 */
import { addedMemberId } from '../../src/replica/start/bootstrap.ts'
import { ChangesChecker } from './checkers/changes.ts'
import { SimFailure } from './failure.ts'
import type { SimMember } from './member.ts'
import { fill, roles, SOON_MS } from './scenario.ts'
import { ELECTION_MS } from './settings.ts'
import type { World } from './world.ts'

/** More than the shortest logs keep, so that the member needs a snapshot there. */
const MISSED_WRITES = 50

/** Does nothing unless the others are a majority without that member. */
export async function returnLate(world: World): Promise<void> {
  if (world.members.length < 3 || !world.members.every(({ isUp }) => isUp)) return
  const { leader, followers } = roles(world)
  await world.random.pick([diesAsHeir, missesItsAnswer])(world, leader, world.random.pick(followers))
}

/** It dies while the leader hands over, perhaps to it. When it is back it is asked for a read at once. */
async function diesAsHeir(world: World, leader: SimMember, late: SimMember): Promise<void> {
  leader.replica?.transferLeadership()
  world.crash(late)
  await goOnWithout(world, leader, late)
  const committed = leader.replica?.commitIndex ?? 0
  world.restart(late)
  await world.mustReach(`${late.name} does not start`, () => late.isUp, ELECTION_MS)
  let isAnswered = false
  world.readQuorum(late, '/fill/0', () => {
    isAnswered = true
  })
  const hasCaughtUp = (): boolean => (late.replica?.store.appliedIndex ?? 0) >= committed
  await world.mustReach(`${late.name} does not catch up`, hasCaughtUp, 3 * SOON_MS)
  await world.mustReach(`${late.name} has caught up and does not answer a read`, () => isAnswered, ELECTION_MS)
}

/** It asks for a change of the members, and hears nothing until a snapshot holds that change. */
async function missesItsAnswer(world: World, leader: SimMember, late: SimMember): Promise<void> {
  const checker = new ChangesChecker()
  const peerUrls = ['http://never-started']
  const asked = checker.asked({ kind: 'add', id: addedMemberId(peerUrls, 0), peerUrls })
  world.network.cut(leader.id, late.id)
  late.when((replica) => {
    replica.changeMembers(asked.request, (answer) => checker.answered(asked, answer, replica.store.members))
  })
  await goOnWithout(world, leader, late)
  world.network.mendAll()
  await world.mustReach(`${late.name} does not answer a change`, () => asked.answer !== undefined, SOON_MS)
}

async function goOnWithout(world: World, through: SimMember, late: SimMember): Promise<void> {
  await world.run(3 * ELECTION_MS)
  if ((await fill(world, through, MISSED_WRITES)) < MISSED_WRITES) {
    throw new SimFailure('no progress', `a majority refuses writes while ${late.name} is away`)
  }
}
