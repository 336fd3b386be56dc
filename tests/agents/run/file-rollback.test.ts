/** Tests when the previous files are restored after the supervised program fails. */
import { EventEmitter } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { FileRollback } from '../../../src/agents/run/file-rollback.ts'
import { scratchDir } from '../../support/scratch.ts'

const SETTLE_MS = 60_000
const SETTLED = { uptimeMs: SETTLE_MS, check: 'passing', hasPassed: true }
const FRESH = { uptimeMs: 0, check: 'passing', hasPassed: true }

test.each([
  ['the old files were the first', {}, true],
  ['the old files have crashed too', { hasOldCrashed: true }, false],
  ['the new files have run for the settle time', { newVitals: SETTLED }, false],
  ['the program was still starting after the settle time', { newVitals: { ...SETTLED, hasPassed: false } }, true],
  ['a rollout goes back first', { isOnTrial: true }, false],
  ['the old files were on trial, and have worked', { isTrusted: false, oldVitals: SETTLED }, true],
  ['the old files were on trial, and ran only briefly', { isTrusted: false }, false],
  [
    'the old files were on trial, and failed their check',
    { isTrusted: false, oldVitals: { ...SETTLED, check: 'failing' } },
    false,
  ],
])('after a crash, if %s (%j), the old files are put back: %s', async (_, given, isRestored) => {
  const dest = join(await scratchDir(), 'app.conf')
  const supervisor = Object.assign(new EventEmitter(), { startCount: 0, vitals: FRESH, start: async () => {} })
  const restored: string[] = []
  const files = {
    jobs: [{ resource: { dest, reload: {} } }],
    restore: async ({ good }) => restored.push(good.get(dest)),
  }
  const rollback = new FileRollback(supervisor, files, SETTLE_MS, () => given.isOnTrial === true)
  const runWith = (text: string, vitals = FRESH) => {
    rollback.endRun()
    writeFileSync(dest, text)
    Object.assign(supervisor, { startCount: supervisor.startCount + 1, vitals }).emit('start')
  }
  rollback.setTrusted(given.isTrusted ?? true)
  runWith('old', given.oldVitals)
  if (given.hasOldCrashed) expect(supervisor.tryRecoverFromCrash(1)).toBe(false)
  runWith('new', given.newVitals)
  expect([supervisor.tryRecoverFromCrash(1), restored]).toEqual([isRestored, isRestored ? ['old'] : []])
})
