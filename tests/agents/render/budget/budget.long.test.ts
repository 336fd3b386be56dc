/** No template exhausts a heap of 512 MiB, overflows the stack, or takes more CPU than its steps pay for. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Child, NODE } from '../../../support/child.ts'
import { SEED, sized } from '../../../support/search.ts'

test.for([
  ['worst', ''],
  ['random', String(sized(10, 600))],
])('the %s templates end within a capped heap', async (words) => {
  const args = ['--max-old-space-size=512', join(import.meta.dirname, 'capped.ts'), ...words]
  const child = new Child(NODE, args, { env: { TEST_SEED: String(SEED) } })
  expect((await child.exited).code, child.stdout + child.stderr).toBe(0)
})
