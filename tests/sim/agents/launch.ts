/** Runs `search.ts` for a test. */
import { join } from 'node:path'
import { expect } from 'vitest'
import { NODE } from '../../support/child.ts'
import { startChild } from '../../support/scratch.ts'

/** @returns its summary. */
export async function searchCleanly(first: number, count: number, ...flags: string[]) {
  const child = startChild(NODE, [join(import.meta.dirname, 'search.ts'), `${first}`, `${count}`, '--bail', ...flags])
  const { code } = await child.exited
  expect(code, `${child.stdout}${child.stderr}Replay a seed with: npm run seeds:agents -- SEED --story`).toBe(0)
  return JSON.parse(child.stdout)
}
