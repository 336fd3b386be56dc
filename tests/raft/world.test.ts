/**
 * Tests that no fault schedule violates the safety properties in figure 3 of the Raft paper, and that the cluster makes progress once the
 * faults stop.
 *
 * The environment variables `TEST_SEED` and `RAFT_RUNS` select different schedules. A failure prints the seed and the shortest schedule
 * that fast-check found.
 */

import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { SEED, sized } from '../support/search.ts'
import type { Act } from './world.ts'
import { World } from './world.ts'

const seed = SEED
const numRuns = Number(process.env['RAFT_RUNS'] ?? sized(30, 300))

/** How often each act comes, relative to the others. */
type Odds = Partial<Record<Act, number>>

interface Schedule {
  readonly odds: Odds
  /** `roll` picks an act by its odds. */
  readonly steps: readonly { readonly roll: number; readonly who: number; readonly how: number }[]
  readonly worldSeed: number
}

const WORK: Odds = { tick: 40, take: 60, write: 60, deliver: 120, flow: 60, propose: 60 }

/** How bad things are is drawn first, so that schedules differ in kind and not only in order. */
function schedules(services: Odds): fc.Arbitrary<Schedule> {
  const faults = fc.record({
    double: fc.constantFrom(0, 5, 40),
    drop: fc.constantFrom(0, 5, 40),
    crash: fc.constantFrom(0, 2, 10),
    gone: fc.constantFrom(0, 2, 20),
    unreachable: fc.constantFrom(0, 5),
    cut: fc.constantFrom(0, 0, 4),
  })
  const step = fc.record({ roll: fc.nat(9999), who: fc.nat(999), how: fc.nat(999) })
  return fc.record({
    odds: faults.map((drawn) => ({ ...WORK, ...services, ...drawn, restart: drawn.crash * 3, heal: drawn.cut * 3 })),
    steps: fc.array(step, { minLength: 100, maxLength: 600, size: 'max' }),
    worldSeed: fc.nat(),
  })
}

function run(voters: string, spares: string, schedule: Schedule): World {
  const world = new World(voters, spares, schedule.worldSeed)
  const table = Object.entries(schedule.odds).flatMap(([act, odds]) => new Array<Act>(odds).fill(act as Act))
  for (const { roll, who, how } of schedule.steps) {
    world.run({ act: table[roll % table.length] ?? 'flow', who, how })
  }
  return world
}

async function check(voters: string, spares: string, services: Odds): void {
  const property = fc.property(schedules(services), (schedule) => run(voters, spares, schedule).calm())
  await fc.assert(property, { seed, numRuns })
}

/** For long stretches, and for machines that do much else. */
const TIMEOUT_MS = 60_000 + numRuns * 100

describe(`Raft under random fault schedules (seed ${seed})`, () => {
  test('stays safe and recovers with three members', () => check('123', '', {}), TIMEOUT_MS)

  test(
    'stays safe and recovers with five members, reads, leadership transfers and compaction',
    () => check('12345', '', { read: 20, transfer: 4, compact: 10, clock: 20 }),
    TIMEOUT_MS,
  )

  test(
    'stays safe and recovers while members are added and removed',
    () => check('123', '456', { read: 20, transfer: 4, compact: 10, clock: 20, change: 40 }),
    TIMEOUT_MS,
  )

  test(
    'most generated schedules commit entries despite the faults',
    async () => {
      // This checks the generator, not Raft. With a fresh seed, so small a sample would sometimes fail by chance.
      const drawn = await fc.sample(schedules({}), { seed: 1, numRuns: 30 })
      const busy = drawn.filter((schedule) => run('123', '', schedule).appliedIndex >= 10)
      expect(busy.length).toBeGreaterThan(15)
    },
    TIMEOUT_MS,
  )
})
