/** The search. `SIM_DAYS` says how many seeds. Without it they are always the same, and every mutant shows in them. */
import { expect, test } from 'vitest'
import { SEED } from '../../support/search.ts'
import { searchCleanly } from './launch.ts'

const DAYS = Number(process.env['SIM_DAYS'] ?? 250)
const FIRST = process.env['SIM_DAYS'] === undefined ? 1 : SEED
/** The search for mutants takes a test that is silent for long to hang. */
const BATCH = Math.ceil(DAYS / 8)

test(`rollouts keep their six rules on ${DAYS} days from seed ${FIRST}`, { timeout: 0 }, async () => {
  let judged = []
  for (let done = 0; done < DAYS; done += BATCH) {
    const batch = await searchCleanly(FIRST + done, Math.min(BATCH, DAYS - done))
    judged = batch.judged.map((count, at) => count + (judged[at] ?? 0))
    process.stdout.write(`${done + batch.count} days are clean\n`)
  }
  expect(Math.min(...judged), 'each rule has had something to judge').toBeGreaterThan(DAYS / 4)
})
