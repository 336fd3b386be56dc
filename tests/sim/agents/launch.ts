/** Runs `search.ts` for a test. */

import { join } from 'node:path'
import { expect } from 'vitest'
import { NODE } from '../../support/child.ts'
import { startChild } from '../../support/scratch.ts'
import { SEED } from '../../support/search.ts'

/** @returns its summary. */
export async function searchCleanly(first: number, count: number, ...flags: string[]) {
  const child = startChild(NODE, [join(import.meta.dirname, 'search.ts'), `${first}`, `${count}`, '--bail', ...flags])
  const { code } = await child.exited
  expect(code, `${child.stdout}${child.stderr}Replay a seed with: npm run seeds:agents -- SEED --story`).toBe(0)
  return JSON.parse(child.stdout)
}

/** `SIM_DAYS` says how many seeds. Without it they are always the same, and every mutant shows in them. */
const DAYS = Number(process.env['SIM_DAYS'] ?? 250)
const FIRST = process.env['SIM_DAYS'] === undefined ? 1 : SEED
/** The search for mutants takes a test that is silent for long to hang. */
const BATCH = Math.ceil(DAYS / 8)

export const SEARCHED = `${DAYS} days from seed ${FIRST}`

export async function searchDays(...flags: string[]): Promise<void> {
  let judged = []
  for (let done = 0; done < DAYS; done += BATCH) {
    const batch = await searchCleanly(FIRST + done, Math.min(BATCH, DAYS - done), ...flags)
    judged = batch.judged.map((count, at) => count + (judged[at] ?? 0))
    process.stdout.write(`${done + batch.count} days are clean\n`)
  }
  expect(Math.min(...judged), 'each rule has had something to judge').toBeGreaterThan(DAYS / 4)
}
