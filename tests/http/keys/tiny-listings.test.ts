/** Tests that a cached listing never differs from a freshly rendered one. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { jsonTime } from '../../../src/http/keys/json.ts'
import { listingText } from '../../../src/http/keys/listing.ts'
import { TinyListings } from '../../../src/http/keys/tiny-listings.ts'
import { Prng } from '../../sim/prng.ts'
import { pick } from '../../support/both-ways.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { cases, SEED } from '../../support/search.ts'

test(`a cached listing equals a fresh one after random writes, renewals and clock changes (seed ${SEED})`, () => {
  const random = new Prng(SEED)
  const member = new FakeMember()
  const listings = new TinyListings(1_000_000)
  const kinds = ['set', 'set', 'update', 'update', 'delete', 'renew']
  for (let step = 0; step < cases(3000); step++) {
    const path = pick(random, ['/a', '/d', '/d/a', '/d/b', '/d/_h', '/d/e', '/d/e/a'])
    const dir = /[de]$/.test(path)
    const ttl = { ms: 3000, expirationMs: step }
    const fields = {
      path,
      dir,
      recursive: dir,
      value: dir ? '' : `${step}`,
      refresh: false,
      renewals: [{ ttl, paths: [path] }],
    }
    if (random.below(3) === 0) member.elapsedMs += random.below(500)
    else member.apply({ ...fields, kind: pick(random, kinds), ttl: pick(random, [ttl, ttl, undefined]) })
    for (const directory of ['/', '/d'].flatMap((key) => member.store.tree.find(key) ?? [])) {
      const request = {
        directory,
        recursive: random.below(2) === 0,
        sorted: random.below(2) === 0,
        clockMs: member.clockNowMs(),
      }
      expect(listings.textOf(directory, request, request.clockMs), `step ${step}`).toBe(listingText(request))
    }
  }
})

test('jsonTime formats timestamps like Date.toISOString, without trailing zeros', async () => {
  const check = (ms) => void expect(jsonTime(ms)).toBe(new Date(ms).toISOString().replace(/\.?0+Z$/, 'Z'))
  for (let ms = -1001; ms <= 1001; ms++) check(ms)
  await fc.assert(fc.property(fc.integer({ min: -8e15, max: 8e15 }), check))
})
