/**
 * Tests that a database whose process is killed at any moment, including while it opens, is never reported as damaged and keeps every
 * acknowledged write.
 */

import { setTimeout as wait } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { NODE } from '../../support/child.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'
import { SEED, sized } from '../../support/search.ts'

const ROUNDS = 12 * Number(process.env['E2E_ROUNDS'] ?? sized(1, 10))

test('the database reopens with every acknowledged write after repeated kill -9 at random moments', {
  timeout: 60_000 + ROUNDS * 10_000,
}, async () => {
  const directory = await scratchDir()
  let acknowledged = '0'
  for (let round = 0; round < ROUNDS; round += 1) {
    const child = startChild(NODE, ['tests/support/disk-writer.ts', directory, acknowledged])
    // Every third is killed while it opens the database, or soon after.
    if (round % 3 !== 2) await child.untilOutput(/^open$/m)
    await Promise.race([wait(((SEED + round) * 157) % 400), child.exited])
    const exit = await child.end()
    expect(exit.signal, `round ${round}: ${child.stderr}`).toBe('SIGKILL')
    const lines = child.stdout.split('\n').slice(0, -1)
    acknowledged = lines.findLast((line) => /^\d+$/.test(line)) ?? acknowledged
  }
  expect(Number(acknowledged)).toBeGreaterThan(ROUNDS)
})
