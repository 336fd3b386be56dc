/**
 * Tests that 300 instances with heartbeats stay registered while the leader is killed and a member is partitioned. The TTL and heartbeat
 * interval are about a third of the defaults; `registered-crowd.long.test.ts` uses the defaults.
 */
import { expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { startCrowd } from '../../support/registered-crowd.ts'

const COUNT = 300
const TTL_S = 9

test('no instance expires while the leader is killed and a member is partitioned, and SIGTERM deregisters all', async () => {
  const crowd = await startCrowd(COUNT, TTL_S)
  await crowd.sufferFaults()
  expect(crowd.removals).toEqual([])
  expect(await crowd.count()).toBe(COUNT)
  crowd.agent.kill('SIGTERM')
  await eventually('the last address is gone', () => crowd.removals.length === COUNT)
  expect(crowd.removals.filter((removal) => removal.startsWith('expire'))).toEqual([])
  expect((await crowd.agent.exited).code).toBe(0)
  expect(await crowd.count()).toBe(0)
})
