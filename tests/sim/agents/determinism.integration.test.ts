/** Tests that a seed gives the same simulated day, whichever days ran before it. */
import { expect, test } from 'vitest'
import { SEED } from '../../support/search.ts'
import { searchCleanly } from './launch.ts'

test(`the rollout simulation is deterministic and violates no rule (from seed ${SEED})`, async () => {
  const [afterOthers, alone] = await Promise.all([searchCleanly(SEED, 4), searchCleanly(SEED + 3, 1)])
  expect(alone.lastDayHash).toBe(afterOthers.lastDayHash)
})

test(`the outage simulation is deterministic and violates no rule (from seed ${SEED})`, async () => {
  const [afterOthers, alone] = await Promise.all([
    searchCleanly(SEED, 10, '--outages'),
    searchCleanly(SEED + 9, 1, '--outages'),
  ])
  expect(afterOthers.judged).not.toContain(0)
  expect(alone.lastDayHash).toBe(afterOthers.lastDayHash)
})
