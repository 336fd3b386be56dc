/** A short, seeded version of the fuzzing in `parsers.long.test.ts`. */
import * as fc from 'fast-check'
import { describe, test } from 'vitest'
import { cases } from '../support/search.ts'
import { properties as env } from './env.ts'
import { properties as fastPath } from './fast-path.ts'
import { properties as filter } from './filter.ts'
import { properties } from './properties.ts'
import { PUMPED } from './target.ts'

describe.for(Object.entries({ env, properties, filter, fastPath }))('the %s parser', ([, all]) => {
  test.for(Object.entries(all))('satisfies this property on random input: %s', async ([name, property]) => {
    await fc.assert(property, { numRuns: cases(name.endsWith(PUMPED) ? 100 : 5000) })
  })
})
