/** Tests that no template exhausts a heap of 512 MiB, overflows the stack, or uses more CPU time than its step count accounts for. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Child, NODE } from '../../../support/child.ts'
import { SEED, sized } from '../../../support/search.ts'

test.for([
  ['worst', ''],
  ['random', String(sized(10, 600))],
])('the %s templates finish within a 512 MiB heap', async (words) => {
  const args = ['--max-old-space-size=512', join(import.meta.dirname, 'capped.ts'), ...words]
  const child = new Child(NODE, args, { env: { TEST_SEED: String(SEED) } })
  expect((await child.exited).code, child.stdout + child.stderr).toBe(0)
})
