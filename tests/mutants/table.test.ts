/** Tests the README table that the mutation runner writes. */
import { expect, test } from 'vitest'
import type { Bug } from './bug.ts'
import { readTable, type Sight, writeTable } from './table.ts'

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
