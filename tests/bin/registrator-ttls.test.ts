/** Tests how TTL flags from command lines of the original registrator are adjusted to safe values. */
import { expect, test } from 'vitest'
import { safeTtls } from '../../bin/muster/services/registrator-ttls.ts'

test.each([
  [{}, { ttl: 30, ttlRefresh: 10, resync: 60 }, undefined],
  [{ ttl: 60, ttlRefresh: 20 }, { ttl: 60, ttlRefresh: 20 }, undefined],
  [{ ttl: 60, ttlRefresh: 5 }, { ttl: 60, ttlRefresh: 5 }, undefined],
  [{ ttl: 60 }, { ttl: 60, ttlRefresh: 20 }, undefined],
  [{ ttlRefresh: 60 }, { ttl: 180, ttlRefresh: 60 }, undefined],
  [{ ttl: 30, ttlRefresh: 15 }, { ttl: 30, ttlRefresh: 10 }, /renewing every 10 s/],
  [{ ttl: 11, ttlRefresh: 10 }, { ttl: 11, ttlRefresh: 11 / 3 }, /renewing every 3.7 s/],
  [{ ttl: 0 }, { ttl: 30, ttlRefresh: 10 }, /-ttl 0 would keep entries for ever/],
  [{ ttl: 0, ttlRefresh: 0, resync: 0 }, { ttl: 30, ttlRefresh: 10, resync: 0 }, /using 30 s/],
  [{ ttl: 604_800, ttlRefresh: 60 }, { ttl: 86_400, ttlRefresh: 60 }, /longer than a day/],
  [{ resync: 604_800 }, { resync: 86_400 }, undefined],
])('resolves the flags %j to a safe TTL, refresh interval and resync interval', (given, taken, note) => {
  const { warnings, ...times } = safeTtls(given, 60)
  expect(times).toMatchObject(taken)
  expect(warnings).toEqual(note === undefined ? [] : [expect.stringMatching(note)])
})
