/**
 * Tests that slow disks make writes slow but do not prevent them. A leader whose disk is much slower than the others transfers leadership.
 */
import { describe, expect, test } from 'vitest'
import { sized } from '../support/search.ts'
import { calmWorld, end, load, readQuorum, roles, SOON_MS, setCommand, tally, write } from './scenario.ts'
import { ELECTION_MS } from './settings.ts'
import { FAST_DISK } from './world.ts'

const SEEDS = Array.from({ length: sized(1, 10) }, (_, at) => at + 1)
const slow = (factor) => ({ msMin: factor * ELECTION_MS, msMax: factor * ELECTION_MS * 1.1 })

async function writeFor(world, members, timeouts) {
  const { writes, stop } = load(world, members, ELECTION_MS / 2)
  await world.run(timeouts * ELECTION_MS)
  stop()
  await world.mustReach('writes wait', () => world.waitingCount === 0, SOON_MS)
  return writes
}

async function heal(world) {
  world.diskSpeeds.fill(FAST_DISK)
  for (const { disk } of world.members) disk.recover()
  await end(world)
}

describe.each([1.2, 2.5])('disks whose sync takes %f election timeouts', (factor) => {
  test.each([
    ['the only member', 1, false],
    ['all three members', 3, false],
    ['the followers of a fast leader', 3, true],
  ])('cause no failed write and no election (slow: %s)', async (_, size, isLeaderFast) => {
    for (const seed of SEEDS) {
      const world = await calmWorld(seed, size)
      const { leader } = roles(world)
      const { term } = leader.replica
      world.diskSpeeds.fill(slow(factor))
      if (isLeaderFast) world.diskSpeeds[world.members.indexOf(leader)] = FAST_DISK
      const writes = await writeFor(world, world.members, 20)
      expect({ seed, ...tally(writes), term: leader.replica.term }).toEqual({ seed, ok: writes.length, term })
      await heal(world)
    }
  })

  test('let members publish their client URLs without an election, as after a restore', async () => {
    for (const seed of SEEDS) {
      const world = await calmWorld(seed)
      const { leader } = roles(world)
      const { term } = leader.replica
      world.diskSpeeds.fill(slow(factor))
      for (const member of world.members) {
        const { id } = member.replica
        const clientUrls = [`http://${id}:2379`]
        world.ask(member, { kind: 'putMember', id, peerUrls: undefined, name: id, clientUrls })
        await world.run(4 * factor * ELECTION_MS)
        expect(leader.replica.store.members.get(id).clientURLs).toEqual(clientUrls)
      }
      expect({ seed, term: leader.replica.term }).toEqual({ seed, term })
      await heal(world)
    }
  })

  test.each([
    [3, 0],
    [3, 1],
    [5, 0],
    [5, 2],
  ])('let a cluster of %i members (%i with fast disks) replace a lost leader', async (size, fast) => {
    for (const seed of SEEDS) {
      const world = await calmWorld(seed, size)
      const { leader, followers } = roles(world)
      for (const member of followers.slice(fast)) world.diskSpeeds[world.members.indexOf(member)] = slow(factor)
      if (seed % 2 === 0) world.crash(leader)
      else world.isolate(leader)
      const { writes, stop } = load(world, followers, ELECTION_MS)
      await world.mustReach(`seed ${seed}: no write`, () => tally(writes).ok > 0, 30 * factor * ELECTION_MS)
      stop()
      const later = await writeFor(world, followers, 10)
      expect({ seed, ...tally(later) }).toEqual({ seed, ok: later.length })
      await heal(world)
    }
  })
})

test('a quorum read does not wait for slow disks', async () => {
  const world = await calmWorld(1)
  await write(world, world.member(0), setCommand('/a', 'x'))
  world.diskSpeeds.fill(slow(3))
  world.ask(world.member(0), setCommand('/b', 'x'))
  await world.run(ELECTION_MS / 2)
  const beganMs = world.nowMs
  for (const member of world.members) expect(await readQuorum(world, member, '/a')).toEqual({ value: 'x' })
  expect(world.nowMs - beganMs).toBeLessThan(ELECTION_MS)
  await heal(world)
})

test('a leader whose disk hangs transfers leadership, and no write through a follower fails', async () => {
  const world = await calmWorld(1)
  const { leader, followers } = roles(world)
  await world.run(ELECTION_MS)
  leader.disk.hang()
  const writes = await writeFor(world, followers, 1.4)
  expect(followers).toContain(world.leader())
  expect(tally(writes)).toEqual({ ok: writes.length })
  await heal(world)
})

test('no key expires while all disks hang and nothing can be committed', async () => {
  const world = await calmWorld(1)
  const { leader } = roles(world)
  await write(world, leader, setCommand('/a', 'x', 3 * ELECTION_MS))
  for (const { disk } of world.members) disk.hang()
  world.ask(leader, setCommand('/b', 'x'))
  await world.run(5 * ELECTION_MS)
  for (const { disk } of world.members) disk.recover()
  await world.run(ELECTION_MS / 2)
  expect(await readQuorum(world, leader, '/a')).toEqual({ value: 'x' })
  await end(world)
})
