/** Runs seeded lives of a cluster whose two administrators slip (`life.ts`). `TEST_SEED` chooses them, and `SIM_LIVES=n` sets how many. */
import { expect, test } from 'vitest'
import { SEED } from '../../support/search.ts'
import { runLife, runLives } from './life.ts'

const LIVES = Number(process.env['SIM_LIVES'] ?? 200)

test.for(Array.from({ length: Math.ceil(LIVES / 100) }, (_, at) => SEED * 10_000 + at * 100))(
  'no slip empties the cluster or undoes a revocation, in 100 lives from seed %i',
  { timeout: 300_000 },
  async (firstSeed) => expect(await runLives(firstSeed)).toEqual([]),
)

test('messages lead to a healthy cluster when the admin folder is lost while a member has missed --replace-ca now', async () => {
  expect((await runLife(921_432)).join('\n')).toMatch(/--replace-ca now: generation.*--adopt: generation/s)
})
