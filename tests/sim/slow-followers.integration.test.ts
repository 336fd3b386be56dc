/** Tests followers that are slow or were offline while writes continue. They must catch up without slowing down the other members. */

import { describe, expect, test } from 'vitest'
import { sized } from '../support/search.ts'
import type { SimMember } from './member.ts'
import { CALM_NETWORK } from './network.ts'
import { calmWorld, end, fill, load, roles, SOON_MS, setCommand, tally } from './scenario.ts'
import { ELECTION_MS, HEARTBEAT_TICKS, TICK_MS, type WorldSettings } from './settings.ts'
import type { World } from './world.ts'

/** A history so short that a snapshot is small. */
const HISTORY = { eventsMax: 10, eventsBytesMax: 4096, memoryEventsMax: 10, memoryBytesMax: 4096 }

const stateOf = (leader: SimMember, follower: SimMember) =>
  leader.replica?.status().progress.find(({ id }) => id === follower.id)?.state

/** A follower that was away comes back, and needs a snapshot that takes four election timeouts. */
async function comeBack(seed: number, settings: Partial<WorldSettings>) {
  const world = await calmWorld(seed, 3, { checkpointEntries: 5, history: HISTORY, ...settings })
  const { leader, followers } = roles(world)
  const [behind] = followers as [SimMember]
  world.isolate(behind)
  await world.run(3 * ELECTION_MS)
  await fill(world, leader, 200)
  world.snapshots.odds = { damage: 0, cutShort: 0, pieceMsMax: 300 }
  world.network.odds = { ...CALM_NETWORK, delayMsMin: 5, delayMsMax: 10 }
  const { stop } = load(world, world.others(behind), 2)
  world.network.mendAll()
  return { world, leader, behind, stop }
}

describe('a follower that needs a snapshot during continuous writes', () => {
  test.each([
    ['entries', { logEntriesMax: 20 }],
    // What is written during the transfer is twice as much as the log keeps for nobody in particular.
    ['bytes', { logBytesMax: 16 * 1024 }],
  ])('catches up with a single snapshot when the log is limited by %s', async (_bound, settings) => {
    for (const seed of sized([1], [1, 2])) {
      const { world, leader, behind, stop } = await comeBack(seed, settings)
      const { snapshots } = world
      const follows = await world.until(
        () => snapshots.installedCount > 0 && stateOf(leader, behind) === 'replicate',
        10_000,
      )
      await world.run(5 * ELECTION_MS)
      stop()
      expect({ seed, follows, snapshots: snapshots.installedCount }).toEqual({ seed, follows: true, snapshots: 1 })
      await end(world)
    }
  })
})

test('a leader always counts healthy followers as recently active, so it can transfer leadership at any time', async () => {
  const world: World = await calmWorld(1)
  await world.run(2 * ELECTION_MS)
  const { leader } = roles(world)
  const heard: boolean[] = []
  for (let i = 0; i < 300; i++) {
    await world.run(1)
    heard.push(leader.replica?.status().progress.every((follower) => follower.recentActive) ?? false)
  }
  expect(heard).not.toContain(false)
  expect(HEARTBEAT_TICKS * TICK_MS).toBeLessThan(300)
  await end(world)
})

describe('a follower with a slow disk', () => {
  test.each([0.5, 0.9, 1.2, 2])(
    'keeps its leader and completes writes when a sync takes %f election timeouts',
    async (factor) => {
      const world = await calmWorld(1)
      const { leader, followers } = roles(world)
      const [slow] = followers as [SimMember]
      const term = leader.replica?.term
      world.diskSpeeds[world.members.indexOf(slow)] = {
        msMin: factor * ELECTION_MS,
        msMax: factor * ELECTION_MS * 1.05,
      }
      const { writes, stop } = load(world, world.others(slow), 20)
      await world.run(5 * ELECTION_MS)
      const through = []
      let known = 0
      for (let i = 0; i < 300; i++) {
        if (i % 10 === 0) through.push(world.ask(slow, setCommand('/x', `${i}`)))
        await world.run(ELECTION_MS / 10)
        if (slow.replica?.roleView.leader === leader.id) known++
      }
      stop()
      await world.mustReach('writes wait', () => world.waitingCount === 0, SOON_MS)
      expect(known).toBe(300)
      expect([world.leader() === leader, leader.replica?.term]).toEqual([true, term])
      expect(tally(through)).toEqual({ ok: 30 })
      expect(tally(writes)).toEqual({ ok: writes.length })
      await end(world)
    },
  )

  test('still detects that it has lost contact with the leader', async () => {
    const world = await calmWorld(1)
    const { leader, followers } = roles(world)
    const [slow] = followers as [SimMember]
    const writeMs = 2 * ELECTION_MS
    world.diskSpeeds[world.members.indexOf(slow)] = { msMin: writeMs, msMax: writeMs }
    const { stop } = load(world, world.others(slow), 20)
    await world.run(5 * ELECTION_MS)
    expect(slow.replica?.roleView.leader).toBe(leader.id)
    world.isolate(slow)
    // One write may be under way, and one may follow with what came meanwhile; then it waits like everybody.
    const noticed = await world.until(
      () => slow.replica?.roleView.leader === undefined,
      2 * writeMs + 2.2 * ELECTION_MS,
    )
    stop()
    expect(noticed).toBe(true)
    await end(world)
  })
})
