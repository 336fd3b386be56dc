/** The seeds that guard against bugs which the simulator once found. `npm run mutants` checks that each still fails with its bug. */
import { expect, test } from 'vitest'
import { BUGS } from '../mutants/bugs.ts'
import { runLifecycle } from './lifecycle/run.ts'
import { runSeed } from './soak.ts'

const REGRESSIONS = BUGS.flatMap(({ name, regression }) => (regression ? [[name, regression] as const] : []))

test.for(REGRESSIONS)(
  'the regression seed passes for the past bug: %s',
  { timeout: 120_000 },
  async ([, { seed, kind }]) => {
    const { acknowledged } = await (kind === 'lifecycle' ? runLifecycle(seed) : runSeed(seed, kind))
    expect(acknowledged).toBeGreaterThan(0)
  },
)
