/** Runs the scenario of `registered-crowd.test.ts` with the default TTL and heartbeat interval. */
import { expect, test } from 'vitest'
import { startCrowd } from '../../support/registered-crowd.ts'

const COUNT = 300
const TTL_S = 30

test('with the default TTL, no instance expires while the leader is killed and a member is partitioned', async () => {
  const crowd = await startCrowd(COUNT, TTL_S)
  await crowd.sufferFaults()
  expect(crowd.removals).toEqual([])
  expect(await crowd.count()).toBe(COUNT)
})
