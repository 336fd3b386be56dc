/** Tests that a leader keeps working while its own disk write is pending, but acknowledges a write only once it is on a majority of disks. */
import { expect, test } from 'vitest'
import { calmWorld, end, mustAgree, readQuorum, roles, setCommand, write } from './scenario.ts'
import { ELECTION_MS } from './settings.ts'

test('writes and quorum reads do not wait for the disk of the leader, and survive its crash', async () => {
  const world = await calmWorld(1)
  const { leader, followers } = roles(world)
  await world.run(ELECTION_MS)
  const beganMs = world.nowMs
  leader.disk.hang()
  expect(await write(world, leader, setCommand('/a', 'first'))).toMatchObject({ ok: true })
  expect(await write(world, leader, setCommand('/a', 'second'))).toMatchObject({ ok: true })
  expect(await readQuorum(world, leader, '/a')).toEqual({ value: 'second' })
  expect(world.nowMs - beganMs).toBeLessThan(ELECTION_MS / 10)
  expect(leader.platter.reaches(leader.replica?.commitIndex ?? 0)).toBe(false)
  world.crash(leader)
  leader.disk.recover()
  expect(await readQuorum(world, await mustAgree(world, followers), '/a')).toEqual({ value: 'second' })
  await end(world)
})

test('with one follower down, a write waits for the disk of the leader', async () => {
  const world = await calmWorld(1)
  const { leader, followers } = roles(world)
  await world.run(ELECTION_MS)
  world.crash(followers[0] ?? leader)
  leader.disk.hang()
  const asked = world.ask(leader, setCommand('/a', 'x'))
  await world.run(ELECTION_MS / 4)
  expect(asked.answer).toBeUndefined()
  leader.disk.recover()
  await world.run(ELECTION_MS / 4)
  expect(asked.answer).toMatchObject({ ok: true })
  await end(world)
})
