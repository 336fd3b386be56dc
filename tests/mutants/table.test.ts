/** Tests the README table that the mutation runner writes, and the selection of bugs for CI. */
import { expect, test } from 'vitest'
import type { Bug } from './bug.ts'
import { readTable, type Sight, writeTable } from './table.ts'
import { tenthOf } from './tenth.ts'

const PLACE = '<!-- mutants: written by `npm run mutants -- --write` -->\n<!-- /mutants -->'

function bug(name: string): Bug {
  return { name, file: 'src/api.ts', find: 'a', put: 'b', risks: 'data' }
}

test('reads back the table as written, and leaves the rest of the page unchanged', () => {
  const sights = new Map<string, Sight>([
    ['a', { by: '*keys*', seeds: 12 }],
    ['b', { by: 'assertion: $& | one', seeds: 1 }],
    ['c', { by: '`tests/x.test.ts`', seeds: undefined }],
    ['d', { by: undefined, seeds: 2000 }],
  ])
  const page = writeTable(`before\n${PLACE}\nafter\n`, [...sights.keys()].map(bug), sights)
  expect(page).toContain('| a | data | *keys* | 12 |\n')
  expect(page.startsWith('before\n') && page.endsWith('\nafter\n')).toBe(true)
  expect(readTable(page)).toEqual(sights)
  expect(writeTable(page, [...sights.keys()].map(bug), readTable(page))).toBe(page)
})

test('rejects a page without the table markers', () => {
  expect(() => readTable('nothing')).toThrow('has no place for the table')
})

test('CI selects every tenth bug, ordered by the number of seeds needed to detect it', () => {
  const bugs = Array.from({ length: 47 }, (_, i) => bug(`bug ${i}`))
  const sights = new Map<string, Sight>(bugs.map(({ name }, i) => [name, { by: '*keys*', seeds: i }]))
  expect(tenthOf(bugs, sights).map(({ name }) => name)).toEqual(['bug 37', 'bug 27', 'bug 17', 'bug 7'])
})

test('CI selects every bug that has a regression seed', () => {
  const real = { ...bug('real'), regression: { seed: 5, kind: 'small' } }
  expect(tenthOf([bug('other'), real], new Map())).toEqual([real])
})
