/** Tests which keys a key pattern, or a set of patterns, matches. */

import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { PatternSet } from '../../src/auth/patterns.ts'
import { cases } from '../support/search.ts'

describe('a single key pattern', () => {
  test.each([
    ['/foo', '/foo', true],
    ['/foo', '/foo/', false],
    ['/foo', '/foobar', false],
    ['/foo*', '/foo', true],
    ['/foo*', '/foobar', true],
    ['/foo*', '/foo/bar', true],
    ['/foo/*', '/foo', false],
    ['/foo/*', '/foo/', true],
    ['/*', '/', true],
    ['/*', '', false],
    ['*', '', true],
    ['*', '/any/thing', true],
    ['/a*b', '/a*b', true],
    ['/a*b', '/axb', false],
    ['/a**', '/a*x', true],
    ['/a**', '/ax', false],
    ['', '', false],
    ['', '/', false],
    ['/ä*', '/äö', true],
  ])('pattern %j matches key %j: %s', (pattern, key, expected) => {
    expect(new PatternSet([pattern]).covers(key)).toBe(expected)
  })

  test.each([
    ['/dd', '/dd', false],
    ['/dd/*', '/dd', false],
    ['/dd/*', '/dd/', true],
    ['/dd*', '/dd', true],
    ['*', '', true],
    ['', '', false],
  ])('pattern %j matches the whole subtree of %j: %s', (pattern, key, expected) => {
    expect(new PatternSet([pattern]).coversSubtree(key)).toBe(expected)
  })
})

test('a set of patterns matches a key exactly when one of its patterns does', async () => {
  const text = fc.string({ unit: fc.constantFrom('/', 'a', 'b', '*', '\u{1d400}', '\uffff'), maxLength: 5 })
  await fc.assert(
    fc.property(fc.array(text, { maxLength: 12 }), text, (patterns, key) => {
      const many = new PatternSet(patterns)
      const each = patterns.map((pattern) => new PatternSet([pattern]))
      expect(many.covers(key)).toBe(each.some((one) => one.covers(key)))
      expect(many.coversSubtree(key)).toBe(each.some((one) => one.coversSubtree(key)))
    }),
    { numRuns: cases(1000) },
  )
})

test('a null pattern list matches no key', () => {
  const none = new PatternSet(null)
  expect([none.covers('/a'), none.covers(''), none.coversSubtree('')]).toEqual([false, false, false])
})
