/**
 * Tests a disk that silently loses its member's latest writes. The member starts normally, and the other members must not lose those writes
 * too.
 */

import { expect, test } from 'vitest'
import { MemoryFiles } from '../support/memory-files.ts'
import { cases } from '../support/search.ts'
import type { SimMember } from './member.ts'
import { CALM_NETWORK } from './network.ts'
import { calmWorld, end, fill, mustAgree, readQuorum, roles } from './scenario.ts'

test("writes held by one intact member survive when a second member's disk lost them and the third was down", async () => {
  for (let seed = 1; seed <= cases(20); seed++) {
    const world = await calmWorld(seed)
    const { leader, followers } = roles(world)
    const [damaged, away] = followers as [SimMember, SimMember]
    // Then the word of the intact member, which waits for no disk, comes before the vote of the one that was away.
    world.network.odds = { ...CALM_NETWORK, delayMsMin: 1, delayMsMax: 1 }
    world.crash(away)
    const before = new MemoryFiles().copyFrom(damaged.disk.files)
    expect(await fill(world, leader, 20)).toBe(20)
    await world.run(50)
    world.crash(damaged)
    world.crash(leader)
    damaged.disk.files.copyFrom(before)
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
