/** What a copy makes of its program's failures. */
import { expect, onTestFinished, test } from 'vitest'
import { SILENT } from '../../../src/agents/log.ts'
import { GoodFiles } from '../../../src/agents/render/good-files.ts'
import { Trials } from '../../../src/agents/rollout/trials.ts'
import { NEVER_MS } from '../../support/eventually.ts'

test('a copy refuses nothing more once the unconfirmed version that it went back to fails too', async () => {
  let check = 'passing'
  const program = {
    async use() {},
    trust() {},
    problem() {},
    isUnchecked: () => false,
    judge: async () => (check === 'passing' ? undefined : 'no answer'),
    vitals: () => ({ upMs: 1, check, output: 'no answer' }),
  }
  const over = new AbortController()
  onTestFinished(() => over.abort())
  const trials = new Trials({ name: 'a', program, settleMs: 0, log: { ...SILENT, error() {} } }, over.signal, () => {})
  const take = async (id, round) => {
    const state = { round, good: { id: 'one' }, target: { id } }
    trials.observe(state)
    trials.takeTurn(state, { id })
    await expect.poll(() => trials.report.trying).toBeUndefined()
  }
  trials.start({ good: { id: 'one' } })
  await take('two', 2)
  check = 'failing'
  await take('three', 3)
  await take('four', 4)
  expect(trials.report).toMatchObject({ runs: 'two', unhealthy: expect.any(String), abstains: 'four' })
  trials.tend()
  await expect.poll(() => trials.report).toMatchObject({ runs: 'one', trying: undefined })
  expect(trials.report.refused).toBeUndefined()
})

test('a copy that began with a trial has files to go back to as soon as it runs a good version', async () => {
  const files = new GoodFiles({ async start() {} }, NEVER_MS, async () => {})
  const run = async (text, start, isGood) => {
    await files.placing(new Map([['app.conf', text]]), start)
    files.trust(isGood)
    return files.good.get('app.conf')
  }
  files.trust(false)
  expect(await run('on trial', () => files.start(), false)).toBeUndefined()
  expect(await run('good', () => files.restart(), true)).toBe('good')
  expect(await run('typo', () => files.restart(), true)).toBe('good')
})
