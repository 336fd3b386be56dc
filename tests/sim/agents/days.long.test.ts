/** The search in days of rollouts. */
import { test } from 'vitest'
import { SEARCHED, searchDays } from './launch.ts'

test(`rollouts keep their six rules on ${SEARCHED}`, { timeout: 0 }, () => searchDays())
