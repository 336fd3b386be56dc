/** A hunt from end to end, on a copy of the tree of which nothing is left. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Bug } from './bug.ts'
import { Copy, groupsOf, ROOT } from './copy.ts'
import { type Found, huntTogether } from './hunt.ts'

const FILE = 'src/raft/membership.ts'
const GROSS: Bug = {
  name: 'one is a majority',
  file: FILE,
  find: 'return Math.floor(voters / 2) + 1',
  put: 'return Math.min(voters, 1)',
  risks: 'data',
}
const NONE: Bug = {
  name: 'a message reads otherwise',
  file: FILE,
  find: "'a member is listed once'",
  put: "'nobody is listed twice'",
  risks: 'neither',
}

test('of two bugs that are planted together the one that shows is named, and the tree stays as it is', {
  timeout: 300_000,
}, async () => {
  const before = readFileSync(join(ROOT, FILE), 'utf8')
  const copy = new Copy()
  const found: Found[] = []
  await huntTogether(copy, [NONE, GROSS], 1, 3, (one) => found.push(one))
  expect(found).toMatchObject([
    { bug: GROSS, by: expect.any(String), seeds: expect.any(Number) },
    { bug: NONE, by: undefined, seeds: 3 },
  ])
  copy.heal()
  expect(readFileSync(join(copy.folder, FILE), 'utf8')).toBe(before)
  copy.remove()
  expect(existsSync(copy.folder)).toBe(false)
  expect(readFileSync(join(ROOT, FILE), 'utf8')).toBe(before)
})

test('bugs that change the same piece are not planted together', () => {
  const other = { ...GROSS, name: 'nobody is a majority', put: 'return 0' }
  expect(groupsOf([GROSS, NONE, other])).toEqual([[GROSS, NONE], [other]])
})
