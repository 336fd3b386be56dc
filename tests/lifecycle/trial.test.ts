/** Tests when a version passes or fails its trial. */
import { expect, test } from 'vitest'
import { Lifecycle } from '../../src/lifecycle/lifecycle.ts'

const checked = (status, isGood) => ({
  kind: 'checked',
  id: 1,
  health: { status, isSuccess: isGood, output: 'status 503' },
})
const INPUTS = {
  good: checked('passing', true),
  blip: checked('passing', false),
  bad: checked('critical', false),
  tick: { kind: 'tick' },
  crash: { kind: 'exited', status: 3 },
  quit: { kind: 'exited', status: 0 },
}

test.each([
  ['none', 'tick@99', []],
  ['none', 'tick@100', ['passed']],
  ['none', 'crash@50', ['the program exited with status 3']],
  ['none', 'quit@50', ['end']],
  ['none', 'tick@100 crash@101', ['passed', 'end']],
  ['always', 'bad@1 good@500 good@599', []],
  ['always', 'good@1 tick@101 blip@102', []],
  ['always', 'good@1 tick@101 blip@102 good@103', ['passed']],
  ['for rollouts', 'good@1 bad@50', ['the health check failed: status 503']],
  ['for rollouts', 'bad@1 tick@3999', []],
  [
    'for rollouts',
    'bad@1 tick@4000',
    ['the health check did not pass within 4 s (if the program needs longer, raise --start-timeout): status 503'],
  ],
])(
  'with health check mode "%s" and a 100 ms settle time, the trial inputs %s produce %j',
  (check, script, expected) => {
    const life = new Lifecycle({ check, startTimeoutMs: 1000, unlistTimeoutMs: 0, lingerMs: 0 })
    life.step({ kind: 'version' }, 0)
    life.step({ kind: 'trial', settleMs: 100 }, 0)
    const outputs = [...script.matchAll(/(\w+)@(\d+)/g)].flatMap(([, name, ms]) => life.step(INPUTS[name], Number(ms)))
    expect(outputs.flatMap(({ kind, failure = 'passed' }) => ({ trialEnded: failure, end: kind })[kind] ?? [])).toEqual(
      expected,
    )
  },
)
