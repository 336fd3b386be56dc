/**
 * Injects each game-day fault once, and checks that no request fails, changes keep propagating, and the fault is reported to the operator.
 */

import process from 'node:process'
import { test } from 'vitest'
import { isInstalled } from '../../support/installed.ts'
import { BY_HAND, BY_INIT, CONDITIONS, EVENTS, play } from './faults.ts'
import { InitSite } from './init-site.ts'
import { Site } from './site.ts'

const day = test.runIf(isInstalled('traefik') && process.getuid?.() === 0)
const once = (faults) => Object.keys(faults).map((name) => [name])

day('injected faults take no healthy service offline in a cluster created by muster init', { timeout: 900_000 }, () =>
  play(new InitSite(), once({ ...BY_INIT, ...CONDITIONS, ...EVENTS })),
)

day(
  'changing the password and client certificate takes no healthy service offline in a manually configured cluster',
  { timeout: 900_000 },
  () => play(new Site(), once(BY_HAND)),
)
