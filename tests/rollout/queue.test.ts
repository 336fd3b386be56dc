/** When a refused version gets another chance. */
import { expect, test } from 'vitest'
import { leadStep } from '../../src/rollout/decide.ts'

const CONDITIONS = { H: {}, s: { isStarting: true }, x: { unhealthy: 'it exited' } }

test.each([
  ['x', true],
  ['xxs', true],
  ['xs', false],
  ['sss', false],
  ['xxxH', false],
])('copies %s (healthy, starting, x for sick) try it again: %s', (copies, isTried) => {
  const reports = new Map([...copies].map((one, at) => [`${at}`, { name: `${at}`, runs: 'old', ...CONDITIONS[one] }]))
  const state = { round: 1, good: { id: 'old' }, target: { id: 'new', index: 1 }, failure: { copy: '0', reason: 'no' } }
  const decision = leadStep({ directory: '/_rollouts/web/1', state, stateIndex: 1, reports, turns: new Map() }, 1)
  expect(decision && JSON.parse(decision.changes[0].value).round).toBe(isTried ? 2 : undefined)
})
