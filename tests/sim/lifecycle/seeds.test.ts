/**
 * Runs random simulations with an operator who wipes disks, restores backups, and removes and moves members.
 *
 * `SIM_SEED=n` replays one seed. `SIM_LIFECYCLES=n` sets how many seeds to run, starting at `TEST_SEED`.
 */

import { expect, test, vi } from 'vitest'
import { SEED } from '../../support/search.ts'
import { runLifecycle } from './run.ts'

const ONE = process.env['SIM_SEED']
const COUNT = Number(process.env['SIM_LIFECYCLES'] ?? 8)
vi.setConfig({ testTimeout: 120_000 + COUNT * 5_000 })

if (ONE !== undefined) {
  test(`seed ${ONE} loses no data`, async () => {
    expect(await runLifecycle(Number(ONE))).toMatchObject({ acknowledged: expect.any(Number) })
  })
} else {
  test(`${COUNT} seeds starting at ${SEED} lose no data, and a cluster recovers from losing a minority of disks`, async () => {
    const total: Record<string, number> = {}
    for (let seed = SEED; seed < SEED + COUNT; seed++) {
      for (const [name, count] of Object.entries(await runLifecycle(seed))) total[name] = (total[name] ?? 0) + count
    }
    console.log(`${COUNT} seeds from ${SEED} on: ${JSON.stringify(total)}`)
    // Runs that do nothing would pass every check.
    expect(total['acknowledged']).toBeGreaterThan(COUNT * 10)
    expect(total['lose']).toBeGreaterThan(COUNT / 5)
    if (COUNT >= 1000) expect(Object.keys(total).filter((name) => total[name] === 0)).toEqual([])
  })

  test('a seed gives the same run every time', async () => {
    expect(await runLifecycle(7)).toEqual(await runLifecycle(7))
  })
}
