/** Each fault once. No request fails, changes go on arriving, and the operator is told. */
import process from 'node:process'
import { test } from 'vitest'
import { isInstalled } from '../../support/installed.ts'
import { FAULTS, play } from './faults.ts'

test.runIf(isInstalled('traefik') && process.getuid?.() === 0)(
  'a game day takes no healthy service offline',
  { timeout: 900_000 },
  () => play(Object.keys(FAULTS).map((name) => [name])),
)
