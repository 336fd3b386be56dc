/** Checks that the list of injected bugs matches the current code, and that the table in the simulator's README matches the list. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { plant } from './bug.ts'
import { BUGS } from './bugs.ts'
import { ROOT } from './copy.ts'
import { PAGE, readTable } from './table.ts'

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')

test('each bug can be injected: its source snippet occurs exactly once', () => {
  const unfit = BUGS.flatMap((bug) => {
    try {
      return plant(bug, read(bug.file)) === read(bug.file) ? [`${bug.name}: changes nothing`] : []
    } catch (error) {
      return [String(error)]
    }
  })
  expect(unfit, 'the code has changed: say in the row how the same mistake looks now').toEqual([])
})

test('each bug has a unique name, and the test files that should detect it exist', () => {
  expect(new Set(BUGS.map(({ name }) => name)).size).toBe(BUGS.length)
  const tests = BUGS.flatMap((bug) => [bug.test ?? [], bug.seenToo ?? []].flat())
  expect(tests.filter((path) => !existsSync(join(ROOT, path)))).toEqual([])
})

test('there are at least 45 bugs, and at least 35 are for the simulator to detect', () => {
  expect(BUGS.length).toBeGreaterThanOrEqual(45)
  expect(BUGS.filter(({ test: file }) => file === undefined).length).toBeGreaterThanOrEqual(35)
})

test('the README table names the checker or test that detects each bug', () => {
  const sights = readTable(read(PAGE))
  const missing = BUGS.filter(({ name }) => sights.get(name)?.by === undefined).map(({ name }) => name)
  expect(missing, 'run `npm run mutants -- --write --only "its name"`').toEqual([])
  expect(sights.size, 'rows of bugs that are gone go with the next `npm run mutants -- --write`').toBe(BUGS.length)
})
