/** Runs one simulated day of each kind, so that `npm test` detects a broken simulation. */
import { expect, test } from 'vitest'
import { SEED } from '../../support/search.ts'
import { searchCleanly } from './launch.ts'

test.for([
  ['rollouts', []],
  ['outages', ['--outages']],
])(`a day of %s violates no rule (seed ${SEED})`, async ([, flags]) => {
  expect(await searchCleanly(SEED, 1, ...flags)).toMatchObject({ count: 1, failed: 0 })
})
