/**
 * Runs whole random simulations, each generated from one seed.
 *
 * `SIM_SEED=n` replays one seed, with SIM_MEMBERS set as the failure report shows. `SIM_SEEDS=n` sets how many seeds to run, starting at
 * `TEST_SEED`.
 */

import { expect, test, vi } from 'vitest'
import { SEED } from '../support/search.ts'
import { type Membership, NOTHING, type RunCounts, runSeed } from './soak.ts'

const ONE = process.env['SIM_SEED']
const COUNT = Number(process.env['SIM_SEEDS'] ?? 5)
vi.setConfig({ testTimeout: 120_000 + COUNT * 5_000 })
/** Of the work that a seed is expected to do. The sums of a few seeds vary widely. */
const SHARE = COUNT >= 100 ? 1 : 1 / 4

const MEMBERS = (process.env['SIM_MEMBERS'] ?? 'changing') as Membership
/** Of the seeds, so many are run with a cluster of 1 to 3 members too, where one vote decides. */
const SMALL_SHARE = 0.4
/** And so many with logins that are revoked. */
const REVOKING_SHARE = 0.2

type Totals = {
  -readonly [Name in keyof RunCounts]: number
}

async function runSeeds(count: number, membership: Membership): Promise<Totals> {
  const total: Totals = { ...NOTHING }
  for (let seed = SEED; seed < SEED + count; seed++) {
    const counts = await runSeed(seed, membership)
    for (const name of Object.keys(total) as (keyof RunCounts)[]) total[name] += counts[name]
  }
  console.log(`${count} seeds from ${SEED} on, ${membership}: ${JSON.stringify(total)}`)
  return total
}

if (ONE !== undefined) {
  test(`seed ${ONE} violates no invariant`, async () => {
    expect(await runSeed(Number(ONE), MEMBERS)).toMatchObject({ simulatedMs: expect.any(Number) })
  })
} else {
  test(`${COUNT} seeds starting at ${SEED} violate no invariant, and a healed majority makes progress`, async () => {
    const total = await runSeeds(COUNT, 'changing')
    // Runs that do nothing would pass every check.
    expect(total.acknowledged).toBeGreaterThan(COUNT * 30 * SHARE)
    expect(total.delivered).toBeGreaterThan(COUNT * 5 * SHARE)
    expect(total.expired).toBeGreaterThan(COUNT * SHARE)
    if (COUNT >= 100) expect(total.snapshots).toBeGreaterThan(0)
    if (COUNT >= 100) expect(total.changes).toBeGreaterThan(COUNT / 10)
  })

  const smallCount = Math.ceil(COUNT * SMALL_SHARE)
  test(`${smallCount} seeds starting at ${SEED} violate no invariant with membership changes among 1 to 3 members`, async () => {
    const total = await runSeeds(smallCount, 'small')
    expect(total.acknowledged).toBeGreaterThan(smallCount * 30 * SHARE)
    if (COUNT >= 100) expect(total.changes).toBeGreaterThan(smallCount)
  })

  const revokingCount = Math.ceil(COUNT * REVOKING_SHARE)
  test(`${revokingCount} seeds starting at ${SEED} violate no invariant while logins are revoked`, async () => {
    const total = await runSeeds(revokingCount, 'revoking')
    if (COUNT >= 100) expect(total.revokedRequests).toBeGreaterThan(revokingCount)
  })

  test('a seed gives the same run every time', async () => {
    expect(await runSeed(7, 'small')).toEqual(await runSeed(7, 'small'))
  })
}
