/** The faults in random order, and in pairs. `GAME_DAY_PAIRS` says how many pairs. */
import process from 'node:process'
import fc from 'fast-check'
import { test } from 'vitest'
import { SEED } from '../../support/search.ts'
import { CONDITIONS, EVENTS, FAULTS, play } from './faults.ts'

const PAIRS = Number(process.env['GAME_DAY_PAIRS'] ?? 12)
const DISK_FAULTS = ['the disk of a follower hangs', 'syncs take 1.2 s']
/** A member does not start on a disk that hangs, and a disk has one speed. */
const NOT_BESIDE_A_HUNG_DISK = [...DISK_FAULTS, 'the first name server is down', ...Object.keys(EVENTS)]

const shuffled = (items) =>
  fc.sample(fc.shuffledSubarray(items, { minLength: items.length }), { seed: SEED, numRuns: 1 })[0]

test(`a game day in random order and in pairs (TEST_SEED=${SEED})`, { timeout: 7_200_000 }, () => {
  const names = Object.keys(FAULTS)
  const pairs = Object.keys(CONDITIONS)
    .flatMap((first) => names.filter((second) => second !== first).map((second) => [first, second]))
    .filter(([first, second]) => first !== DISK_FAULTS[0] || !NOT_BESIDE_A_HUNG_DISK.includes(second))
  return play(shuffled([...names.map((name) => [name]), ...shuffled(pairs).slice(0, PAIRS)]))
})
