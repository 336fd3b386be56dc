/** Searches many simulated days of rollouts for rule violations. */
import { test } from 'vitest'
import { SEARCHED, searchDays } from './launch.ts'

test(`rollouts satisfy the rules of docs/rollouts.md on ${SEARCHED}`, { timeout: 0 }, () => searchDays())
