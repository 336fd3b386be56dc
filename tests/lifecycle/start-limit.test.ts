/** Tests how long a process may take to pass its check. */
import { expect, test } from 'vitest'
import { Lifecycle } from '../../src/lifecycle/lifecycle.ts'

/** A program with a start timeout of one second, and a clock that only `after` advances. */
function program() {
  const life = new Lifecycle({ check: 'always', startTimeoutMs: 1000, unlistTimeoutMs: 0, lingerMs: 0 })
  let nowMs = 0
  let id = 0
  const step = (input) => {
    const outputs = life.step(input, nowMs)
    id = outputs.find(({ kind }) => kind === 'start checks')?.id ?? id
    return outputs
  }
  return {
    life,
    vitals: () => life.vitals(nowMs),
    beginTrial: () => step({ kind: 'trial', settleMs: 100 }),
    start(): void {
      step({ kind: 'version' })
      if (life.phase === 'stopping') step({ kind: 'exited', status: 0 })
    },
    /** @returns the failure of a trial, if this check ends one. */
    after(ms: number, status: string): string | undefined {
      nowMs += ms
      const health = { status, isSuccess: status === 'passing', output: 'refused' }
      return step({ kind: 'checked', id, health }).find(({ kind }) => kind === 'trialEnded')?.failure
    },
  }
}

test.each([
  [[], 4000],
  [[100], 1000],
  [[1300], 2600],
  [[3000], 4000],
  [[3000, 600], 1200],
])('after successful starts of %j ms, a new process has %d ms to pass its check', (startsMs, limitMs) => {
  const { life, start, after, beginTrial, vitals } = program()
  for (const ms of startsMs) {
    start()
    after(ms, 'passing')
    after(10_000, 'passing')
  }
  start()
  beginTrial()
  expect(after(limitMs - 1, 'critical')).toBeUndefined()
  expect([vitals().check, life.isInReloadGracePeriod]).toEqual(['pending', true])
  expect(after(1, 'critical')).toContain(`within ${limitMs / 1000} s`)
  expect([vitals().check, life.isInReloadGracePeriod]).toEqual(['failing', false])
})

test.each([
  ['has started slowly', 1500, 'passing'],
  ['has missed its start limit', 5000, 'critical'],
])('the trial of a reload has the plain start timeout if the process %s', (_, ms, status) => {
  const { start, after, beginTrial } = program()
  start()
  after(ms, status)
  beginTrial()
  expect(after(999, 'critical')).toBeUndefined()
  expect(after(1, 'critical')).toContain('within 1 s')
})

test('the vitals say that the check has passed from its first success until the next start', () => {
  const { start, after, vitals } = program()
  start()
  const seen = ['critical', 'passing', 'critical'].map((status) => after(1, status) ?? vitals().hasPassed)
  start()
  expect([...seen, vitals().hasPassed]).toEqual([false, true, true, false])
})
