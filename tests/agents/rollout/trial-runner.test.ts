/** Tests how a rollout participant handles failures of its program. */
import { expect, onTestFinished, test } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { TrialRunner } from '../../../src/agents/rollout/trial-runner.ts'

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
