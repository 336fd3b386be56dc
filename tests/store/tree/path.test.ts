/** Tests key paths: normalization for HTTP, prefix matching by whole segments, and the rule for hidden keys. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  childPath,
  cleanPath,
  copyString,
  isBelow,
  isCanonicalPath,
  isHiddenBelow,
  parentPath,
} from '../../../src/store/tree/path.ts'

describe('cleanPath', () => {
  test.each([
    ['', '/'],
    ['/', '/'],
    ['//', '/'],
    ['/foo', '/foo'],
    ['foo', '/foo'],
    ['/foo/', '/foo'],
    ['/a//b', '/a/b'],
    ['/a/./b', '/a/b'],
    ['/a/../b', '/b'],
    ['/../../b', '/b'],
    ['/.', '/'],
    ['/..', '/'],
    ['/...', '/...'],
    ['/.hidden', '/.hidden'],
    ['/a/..b', '/a/..b'],
    ['/a/b..', '/a/b..'],
    ['0/members', '/0/members'],
  ])('normalizes %j to %j', (given, wanted) => {
    expect(cleanPath(given)).toBe(wanted)
  })

  test('is idempotent, and its result passes isClean', async () => {
    await fc.assert(
      fc.property(fc.array(fc.constantFrom('a', 'bc', '.', '..', '', '...', '_h')), (segments) => {
        const clean = cleanPath(`/${segments.join('/')}`)
        expect(cleanPath(clean)).toBe(clean)
        expect(isCanonicalPath(clean)).toBe(true)
      }),
    )
  })
})

test('the parent of a top-level key is the root, and the root is its own parent', () => {
  expect([parentPath('/a/b'), parentPath('/a'), parentPath('/'), parentPath('0/members'), parentPath('0')]).toEqual([
    '/a',
    '/',
    '/',
    '0',
    '0',
  ])
})

test('childPath does not double the slash for a child of the root', () => {
  expect([childPath('/', 'a'), childPath('/a', 'b')]).toEqual(['/a', '/a/b'])
})

test.each([
  ['/', '/a', true],
  ['/', '/', false],
  ['/a', '/a/b', true],
  ['/a', '/a', false],
  ['/a', '/ab', false],
  ['/pq', '/pqfoo', false],
  ['/', '0/members', false],
])('isBelow(%s, %s) is %s', (directory, key, below) => {
  expect(isBelow(directory, key)).toBe(below)
})

test.each([
  ['/', '/_h/a', true],
  ['/', '/h/_x/y', true],
  ['/h/_x', '/h/_x/y', false],
  ['/_h', '/_h/a', false],
  ['/_h', '/_h/_y/b', true],
  ['/', '/a_b', false],
  ['/a', '/a', false],
  ['/_a', '/_a', false],
])('for a recursive watcher on %s, the key %s is hidden: %s', (watchPath, key, hidden) => {
  expect(isHiddenBelow(watchPath, key)).toBe(hidden)
})

test('copyString returns a string equal to its input', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => {
      expect(copyString(text)).toBe(text)
    }),
  )
})
