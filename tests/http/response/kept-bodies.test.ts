/** Kept bodies stay within their bound. */
import { expect, test } from 'vitest'
import { KeptBodies } from '../../../src/http/response/kept-bodies.ts'

test('the oldest go, a new version takes the room of the old, and a large body is not kept', () => {
  const kept = new KeptBodies<string>(100_000)
  const found = (version) => [...'abcdef'].map((question) => kept.find({ question, version }) ?? '-').join('')
  for (const question of 'abcde') kept.keep({ question, version: '1' }, question, 20_000)
  expect(found('1')).toBe('-bcde-')
  kept.keep({ question: 'd', version: '2' }, 'D', 20_000)
  kept.keep({ question: 'f', version: '1' }, 'f', 30_000)
  expect([found('1'), found('2')]).toEqual(['-bc-e-', '---D--'])
})
