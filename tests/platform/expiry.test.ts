/** The table of warnings in docs/tls.md. */
import { expect, test } from 'vitest'
import { DAY_MS, isTokenExpiring, warningFromMs } from '../../src/platform/expiry.ts'

const lifeOf = (days) => ({ fromMs: 0, toMs: days * DAY_MS })

test.each([
  [5, 1],
  [150, 30],
  [600, 30],
  [3600, 180],
])('what lasts %i days is due %i days before its end', (days, ahead) => {
  expect(warningFromMs(lifeOf(days))).toBe((days - ahead) * DAY_MS)
})

test('a token warns until it expires, and a login for a day never does', () => {
  expect([3, 4, 5].map((day) => isTokenExpiring(lifeOf(5), day * DAY_MS))).toEqual([false, true, false])
  expect(isTokenExpiring(lifeOf(1), DAY_MS - 1)).toBe(false)
})
