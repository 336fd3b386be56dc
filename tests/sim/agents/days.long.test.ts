/** The search. `SIM_DAYS` says how many seeds. Without it they are always the same, and every mutant shows in them. */
import { expect, test } from 'vitest'
import { SEED } from '../../support/search.ts'
import { searchCleanly } from './launch.ts'

const DAYS = Number(process.env['SIM_DAYS'] ?? 250)
const FIRST = process.env['SIM_DAYS'] === undefined ? 1 : SEED

test(`rollouts keep their six rules on ${DAYS} days from seed ${FIRST}`, { timeout: 0 }, async () => {
  const { judged } = await searchCleanly(FIRST, DAYS)
  expect(Math.min(...judged), 'each rule has had something to judge').toBeGreaterThan(DAYS / 4)
})
