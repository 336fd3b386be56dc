/** Tests the table of expiry warnings in docs/tls.md. */
import { expect, test } from 'vitest'
import { DAY_MS, expiryWarningStartMs, isTokenExpiring } from '../../src/platform/expiry.ts'

const lifeOf = (days) => ({ fromMs: 0, toMs: days * DAY_MS })

test.each([
  [5, 1],
  [150, 30],
  [600, 30],
  [3600, 180],
])('for a lifetime of %i days, the warning starts %i days before expiry', (days, ahead) => {
  expect(expiryWarningStartMs(lifeOf(days))).toBe((days - ahead) * DAY_MS)
})

test("a token's warning ends when it expires, and a one-day token never causes a warning", () => {
  expect([3, 4, 5].map((day) => isTokenExpiring(lifeOf(5), day * DAY_MS))).toEqual([false, true, false])
  expect(isTokenExpiring(lifeOf(1), DAY_MS - 1)).toBe(false)
})
