/** A disk loses the latest rows of its member, which starts as if nothing were wrong: the others do not lose them with it. */
import { expect, test } from 'vitest'
import type { DiskEntry } from '../../src/store/ports.ts'
import type { SimMember } from './member.ts'
import { CALM_NETWORK } from './network.ts'
import { calmWorld, end, fill, mustAgree, readQuorum, roles } from './scenario.ts'

const FIRST_KEY = Buffer.alloc(0)
const LAST_KEY = Buffer.alloc(64, 0xff)

/** What is on the platter, whether or not a process runs. */
function rowsOf(member: SimMember): Promise<DiskEntry[]> {
  return member.disk
    .port({ isOver: false, run: (act) => act() })
    .view()
    .entries(FIRST_KEY, LAST_KEY, { limit: 100_000, bytesMax: Number.POSITIVE_INFINITY })
}

/** The disk goes back to what it held then. */
async function rollBack(member: SimMember, rows: readonly DiskEntry[]): Promise<void> {
  member.disk.writeNow((await rowsOf(member)).map(([key]) => ({ type: 'del', key })))
  member.disk.writeNow(rows.map(([key, value]) => ({ type: 'put', key, value })))
}

test('writes that one intact member still has survive a disk that lost them and a member that was down', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const world = await calmWorld(seed)
    const { leader, followers } = roles(world)
    const [damaged, away] = followers as [SimMember, SimMember]
    // Then the word of the intact member, which waits for no disk, comes before the vote of the one that was away.
    world.network.odds = { ...CALM_NETWORK, delayMsMin: 1, delayMsMax: 1 }
    world.crash(away)
    const before = await rowsOf(damaged)
    expect(await fill(world, leader, 20)).toBe(20)
    await world.run(50)
    world.crash(damaged)
    world.crash(leader)
    await rollBack(damaged, before)
    for (const member of world.members) world.restart(member)
    await mustAgree(world, world.members)
    expect({ seed, ...((await readQuorum(world, away, '/fill/9')) as object) }).toEqual({
      seed,
      value: `${leader.name}-19`,
    })
    expect(world.members.flatMap((member) => member.replica?.alarms.list())).toEqual([])
    await end(world)
  }
})
