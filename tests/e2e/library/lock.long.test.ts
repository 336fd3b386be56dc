/**
 * Tests the fencing token over many rounds. LOCK_ROUNDS sets the number of rounds (2,000 by default), and TEST_SEED reproduces the same
 * faults.
 */
import { expect, test } from 'vitest'
import { runLockRounds } from '../../support/lock-rounds.ts'

const ROUNDS = Number(process.env['LOCK_ROUNDS'] ?? 2_000)

test(`the fencing token strictly increases across holders in ${ROUNDS} contended rounds with faults`, async () => {
  const { ledger } = await runLockRounds(ROUNDS, 800_000)
  expect(ledger.wrongs).toEqual([])
  expect(ledger.rounds).toBeGreaterThanOrEqual(ROUNDS)
  for (const fences of ledger.fences.values()) expect(fences).toEqual([...new Set(fences)].sort((a, b) => a - b))
})
