/** Tests that the cache of response bodies stays within its size limit. */
import { expect, test } from 'vitest'
import { BodyCache } from '../../../src/http/response/body-cache.ts'

test('evicts the oldest bodies, replaces an old version with the new one, and does not cache a large body', () => {
  const kept = new BodyCache<string>(100_000)
  const found = (version) => [...'abcdef'].map((question) => kept.find({ resource: question, version }) ?? '-').join('')
  for (const question of 'abcde') kept.store({ resource: question, version: '1' }, question, 20_000)
  expect(found('1')).toBe('-bcde-')
  kept.store({ resource: 'd', version: '2' }, 'D', 20_000)
  kept.store({ resource: 'f', version: '1' }, 'f', 30_000)
  expect([found('1'), found('2')]).toEqual(['-bc-e-', '---D--'])
})
