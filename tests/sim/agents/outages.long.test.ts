/** Searches many simulated days of outages for rule violations. */
import { test } from 'vitest'
import { SEARCHED, searchDays } from './launch.ts'

test(`service listings satisfy their two invariants during outages on ${SEARCHED}`, { timeout: 0 }, () =>
  searchDays('--outages'),
)
