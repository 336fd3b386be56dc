/** The search in days of outages. */
import { test } from 'vitest'
import { SEARCHED, searchDays } from './launch.ts'

test(`listings keep their two rules on ${SEARCHED}`, { timeout: 0 }, () => searchDays('--outages'))
