/**
 * Seeds: whole runs drawn from a number each.
 *
 * `SIM_SEED=n` replays one, with SIM_MEMBERS as a failure says; `SIM_SEEDS=n` says how many to run, from `TEST_SEED` on.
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
  test(`seed ${ONE} breaks nothing`, async () => {
    expect(await runSeed(Number(ONE), MEMBERS)).toMatchObject({ simulatedMs: expect.any(Number) })
  })
} else {
  test(`${COUNT} seeds from ${SEED} on break nothing, and a healed majority makes progress`, async () => {
    const total = await runSeeds(COUNT, 'changing')
    // Runs that do nothing would pass every check.
    expect(total.acknowledged).toBeGreaterThan(COUNT * 30 * SHARE)
    expect(total.delivered).toBeGreaterThan(COUNT * 5 * SHARE)
    expect(total.expired).toBeGreaterThan(COUNT * SHARE)
    if (COUNT >= 100) expect(total.snapshots).toBeGreaterThan(0)
    if (COUNT >= 100) expect(total.changes).toBeGreaterThan(COUNT / 10)
  })

  const smallCount = Math.ceil(COUNT * SMALL_SHARE)
  test(`${smallCount} seeds from ${SEED} on break nothing where one to three members come and go`, async () => {
    const total = await runSeeds(smallCount, 'small')
    expect(total.acknowledged).toBeGreaterThan(smallCount * 30 * SHARE)
    if (COUNT >= 100) expect(total.changes).toBeGreaterThan(smallCount)
  })

  const revokingCount = Math.ceil(COUNT * REVOKING_SHARE)
  test(`${revokingCount} seeds from ${SEED} on break nothing while logins are revoked`, async () => {
    const total = await runSeeds(revokingCount, 'revoking')
    if (COUNT >= 100) expect(total.revokedRequests).toBeGreaterThan(revokingCount)
  })

  test('a seed gives the same run every time', async () => {
    expect(await runSeed(7, 'small')).toEqual(await runSeed(7, 'small'))
  })
}
