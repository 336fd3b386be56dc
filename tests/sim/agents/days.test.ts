/** A few simulated days, so that `npm test` notices a broken simulation. */
import { expect, test } from 'vitest'
import { SEED } from '../../support/search.ts'
import { searchCleanly } from './launch.ts'

test(`a day depends on its seed alone, and keeps the rules (from seed ${SEED})`, async () => {
  const [afterOthers, alone] = await Promise.all([searchCleanly(SEED, 4), searchCleanly(SEED + 3, 1)])
  expect(alone.lastDayHash).toBe(afterOthers.lastDayHash)
})

test(`so do days of outages (from seed ${SEED})`, async () => {
  const [afterOthers, alone] = await Promise.all([
    searchCleanly(SEED, 10, '--outages'),
    searchCleanly(SEED + 9, 1, '--outages'),
  ])
  expect(afterOthers.judged).not.toContain(0)
  expect(alone.lastDayHash).toBe(afterOthers.lastDayHash)
})
