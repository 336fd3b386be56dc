/** Runs 3,000 seeded lives of a cluster whose two administrators slip (`life.ts`). `TEST_SEED` chooses them. */
import { expect, test } from 'vitest'
import { SEED } from '../../support/search.ts'
import { runLives } from './life.ts'

test.for(Array.from({ length: 30 }, (_, at) => SEED * 10_000 + at * 100))(
  'no slip empties the cluster or undoes a revocation, in 100 lives from seed %i',
  async (firstSeed) => expect(await runLives(firstSeed)).toEqual([]),
)
