/** Tests when a refused version is retried. */
import { expect, test } from 'vitest'
import { coordinatorStep } from '../../src/rollout/decide.ts'

const CONDITIONS = {
  H: {},
  s: { isStarting: true },
  a: { isStarting: true, abstains: 'new' },
  x: { unhealthy: 'it exited' },
}
const FAILURE = { copy: '0', reason: 'it exited' }

function stepOf(copies, more) {
  const reports = new Map([...copies].map((one, at) => [`${at}`, { name: `${at}`, runs: 'old', ...CONDITIONS[one] }]))
  const state = { round: 1, good: { id: 'old' }, target: { id: 'new', index: 1 }, ...more }
  return coordinatorStep({ directory: '/_rollouts/web/1', state, stateIndex: 1, reports, slots: new Map() }, 1)
}

test.each([
  ['x', true],
  ['xxs', true],
  ['xs', false],
  ['sss', false],
  ['xxxH', false],
])('with participants %s (H healthy, s starting, x unhealthy), a refused version is retried: %s', (copies, isTried) => {
  const decision = stepOf(copies, { failure: FAILURE })
  expect(decision && JSON.parse(decision.changes[0].value).round).toBe(isTried ? 2 : undefined)
})

test.each([
  ['xsx', undefined, '0'],
  ['xsx', true, '1'],
  ['xax', true, '2'],
])(
  'with participants %s (x unhealthy, s starting, a abstaining) and hasMissed %s, number %s is updated next',
  (copies, hasMissed, next) => {
    expect(stepOf(copies, { earlier: FAILURE, hasMissed }).changes[1].key.at(-1)).toBe(next)
  },
)
