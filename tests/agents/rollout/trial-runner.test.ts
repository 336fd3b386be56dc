/** Tests how a rollout participant handles failures of its program. */
import { expect, onTestFinished, test } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { GoodFiles } from '../../../src/agents/render/good-files.ts'
import { TrialRunner } from '../../../src/agents/rollout/trial-runner.ts'
import { NEVER_MS } from '../../support/eventually.ts'

test('a participant stops refusing versions once the unconfirmed version it fell back to also fails', async () => {
  let check = 'passing'
  const program = {
    async applySettings() {},
    setTrusted() {},
    problem() {},
    isUnchecked: () => false,
    mayBeRunning: () => false,
    runTrial: async () => (check === 'passing' ? undefined : 'no answer'),
    vitals: () => ({ uptimeMs: 1, check, output: 'no answer' }),
  }
  const over = new AbortController()
  onTestFinished(() => over.abort())
  const trials = new TrialRunner(
    { name: 'a', program, settleMs: 0, log: { ...SILENT_LOG, error() {} } },
    over.signal,
    () => {},
  )
  const take = async (id, round) => {
    const state = { round, good: { id: 'one' }, target: { id } }
    trials.updateReport(state)
    trials.startUpdate(state, { id })
    await expect.poll(() => trials.report.trying).toBeUndefined()
  }
  trials.start({ good: { id: 'one' } })
  await take('two', 2)
  check = 'failing'
  await take('three', 3)
  await take('four', 4)
  expect(trials.report).toMatchObject({ runs: 'two', unhealthy: expect.any(String), abstains: 'four' })
  trials.monitor()
  await expect.poll(() => trials.report).toMatchObject({ runs: 'one', trying: undefined })
  expect(trials.report.refused).toBeUndefined()
})

test("an unhealthy participant whose trial is accepted stays busy until the trial's restart has finished", async () => {
  const restart = Promise.withResolvers()
  const program = {
    // Only the trial finds something to change.
    applySettings: async (_settings, isOnTrial) => isOnTrial && restart.promise,
    setTrusted() {},
    problem() {},
    isUnchecked: () => false,
    mayBeRunning: () => false,
    vitals: () => ({ uptimeMs: 1, check: 'failing', output: 'no answer' }),
  }
  const over = new AbortController()
  onTestFinished(() => over.abort())
  const trials = new TrialRunner({ name: 'a', program, settleMs: 0, log: SILENT_LOG }, over.signal, () => {})
  const state = { round: 2, good: { id: 'one' }, target: { id: 'two' } }
  trials.start({ good: { id: 'one' } })
  trials.updateReport(state)
  trials.startUpdate(state, { id: 'two' })
  trials.updateReport({ ...state, round: 3, good: state.target, isAccepted: true })
  trials.abort()
  await new Promise(setImmediate)
  expect(trials.report).toMatchObject({ trying: 2, unhealthy: expect.any(String) })
  restart.resolve()
  await expect.poll(() => trials.report).toMatchObject({ runs: 'two', trying: undefined })
})

test.each([
  [{ uptimeMs: NEVER_MS, check: 'passing' }, 'on trial'],
  [{ uptimeMs: NEVER_MS, check: 'failing' }, undefined],
  [{ uptimeMs: 1, check: 'passing' }, undefined],
])(
  'when a participant that started on a trial version restarts in state %j, its fallback is: %s',
  async (vitals, good) => {
    const files = new GoodFiles({ vitals, async start() {} }, NEVER_MS, async () => {})
    files.setTrusted(false)
    await files.trackPlacement(new Map([['app.conf', 'on trial']]), () => files.start())
    await files.trackPlacement(new Map([['app.conf', 'typo']]), () => files.restart())
    expect(files.lastGoodTexts.get('app.conf')).toBe(good)
  },
)
