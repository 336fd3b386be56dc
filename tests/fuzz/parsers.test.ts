/** A short, seeded share of what `parsers.long.test.ts` does. */
import fc from 'fast-check'
import { describe, test } from 'vitest'
import { cases } from '../support/search.ts'
import { properties as env } from './env.ts'
import { properties as fastPath } from './fast-path.ts'
import { properties as filter } from './filter.ts'
import { properties } from './properties.ts'
import { PUMPED } from './target.ts'

describe.for(Object.entries({ env, properties, filter, fastPath }))('%s', ([, all]) => {
  test.for(Object.entries(all))('%s', async ([name, property]) => {
    await fc.assert(property, { numRuns: cases(name.endsWith(PUMPED) ? 100 : 5000) })
  })
})
