/** Tests that a rollout keeps enough participants serving traffic. */
import { expect, test } from 'vitest'
import { coordinatorStep } from '../../src/rollout/decide.ts'
import { statusOf } from '../../src/rollout/status.ts'

/** A letter for each copy: `n` runs the new version, `o` the old one, and a capital serves. `E` is an old copy of `muster env`. */
function laneOf(copies, minHealthy) {
  const reports = [...copies].map((letter, at) => {
    const traffic = letter === 'E' ? undefined : { isServing: /[NO]/.test(letter), minHealthy, restarts: true }
    return [`${at}`, { name: `${at}`, runs: /n/i.test(letter) ? 'new' : 'old', traffic }]
  })
  const state = { round: 1, good: { id: 'old' }, target: { id: 'new' } }
  return { directory: '/_rollouts/web/1', state, stateIndex: 1, reports: new Map(reports), slots: new Map() }
}

test.each([
  ['O', 0.5, '0', /gap/],
  ['O', 2, '0', /gap/],
  ['OOO', 0.5, '0', /^$/],
  ['OOo', 0.5, '2', /^$/],
  ['nO', 0.1, '', /1 serving, and --min-healthy keeps 1/],
  ['nO', 0, '1', /^$/],
  ['nOO', 2, '', /2 serving, and --min-healthy keeps 2/],
  ['NOOOOO', 0.5, '123', /^$/],
  ['NoOOOO', 0.5, '123', /^$/],
  ['nEE', 0.5, '1', /^$/],
  ['E', 0.5, '0', /^$/],
])(
  'participants %s (n new, o old, capital serving), --min-healthy %d, --share 100%%: "%s" are updated',
  (copies, minHealthy, turns, warning) => {
    const lane = laneOf(copies, minHealthy)
    const offers = coordinatorStep(lane, 1)?.changes.slice(1) ?? []
    expect(offers.map(({ key }) => key.at(-1)).join('')).toBe(turns)
    expect(statusOf(lane).warning ?? '').toMatch(warning)
  },
)
