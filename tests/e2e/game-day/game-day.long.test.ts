/** Injects the game-day faults in random order and in pairs. `GAME_DAY_PAIRS` sets the number of pairs. */

import process from 'node:process'
import * as fc from 'fast-check'
import { test } from 'vitest'
import { SEED } from '../../support/search.ts'
import { BY_HAND, BY_INIT, CONDITIONS, EVENTS, play } from './faults.ts'
import { InitSite } from './init-site.ts'
import { OldSite, UPGRADES } from './old-site.ts'
import { Site } from './site.ts'

const PAIRS = Number(process.env['GAME_DAY_PAIRS'] ?? 12)
const DISK_FAULTS = ['the disk of a follower hangs', 'syncs take 1.2 s']
/** A member does not start on a disk that hangs, and a disk has one speed. */
const NOT_BESIDE_A_HUNG_DISK = [
  ...DISK_FAULTS,
  'the first name server is down',
  'every certificate is renewed',
  ...Object.keys(EVENTS),
]

const shuffled = async (items) =>
  (await fc.sample(fc.shuffledSubarray(items, { minLength: items.length }), { seed: SEED, numRuns: 1 }))[0]

test.for([
  ['from muster init', InitSite, BY_INIT],
  ['set up by hand', Site, BY_HAND],
])(
  `a cluster %s keeps serving through faults in random order and in pairs (TEST_SEED=${SEED})`,
  { timeout: 7_200_000 },
  async ([, Kind, own]) => {
    const lasting = Object.keys({ ...own, ...CONDITIONS })
    const names = [...lasting, ...Object.keys(EVENTS)]
    const pairs = lasting
      .flatMap((first) => names.filter((second) => second !== first).map((second) => [first, second]))
      .filter(([first, second]) => first !== DISK_FAULTS[0] || !NOT_BESIDE_A_HUNG_DISK.includes(second))
    const somePairs = (await shuffled(pairs)).slice(0, PAIRS)
    return play(new Kind(), await shuffled([...names.map((name) => [name]), ...somePairs]))
  },
)

test.for(['members', 'agents'])(
  'services keep working during an upgrade from 1.3.0 in which the %s are upgraded first',
  { timeout: 900_000 },
  (first) => {
    const [members, agents] = Object.keys(UPGRADES).map((name) => [name])
    return play(new OldSite(), first === 'members' ? [members, agents] : [agents, members])
  },
)
