import timers from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { CheckpointPacer, SLEEP_MS, SLEEPS_MAX } from '../../../src/disk/checkpoint/pacer.ts'
import { Database } from '../../../src/disk/database.ts'
import { replaceBuiltin } from '../../support/builtins.ts'
import { scratchDir } from '../../support/scratch.ts'
import { command } from '../../support/store-rig.ts'
import { DiskRig } from '../disk-rig.ts'

const waitsMs = []
replaceBuiltin(timers, (real) => ({
  setTimeout(ms, ...rest) {
    waitsMs.push(ms)
    return real.setTimeout(ms, ...rest)
  },
}))

/** How often it rests in a checkpoint that follows `beforeBytes` of log, if each slice meets the bytes in `met`. */
async function restsOf(beforeBytes, met) {
  let rests = 0
  const spread = new CheckpointPacer(async () => void rests++)
  spread.recordLogWrite(beforeBytes)
  await spread.run(async () => {
    for (const bytes of met) {
      spread.recordLogWrite(bytes)
      await spread.pause()
    }
  })
  // As a snapshot that is staged afterwards does.
  spread.recordLogWrite(1)
  await spread.pause()
  return rests
}

test('a checkpoint pauses only after slices during which a write arrived', async () => {
  expect(await restsOf(1000, [1, 0, 0, 1, 1])).toBe(3)
  expect(await restsOf(1000, [0, 0, 0])).toBe(0)
})

test('a checkpoint stops pausing once the log has grown halfway to the next checkpoint', async () => {
  expect(await restsOf(1000, Array(20).fill(100))).toBe(4)
})

test('a long checkpoint pauses a limited number of times', async () => {
  expect(await restsOf(1e9, Array(SLEEPS_MAX + 50).fill(1))).toBe(SLEEPS_MAX)
})

test.for([0, 1])(
  'a checkpoint of a real data directory pauses once for each of %i concurrent writes',
  async (writes) => {
    const rig = await DiskRig.on(await Database.open(await scratchDir()))
    onTestFinished(() => rig.disk.close())
    await rig.do(...Array.from({ length: 2000 }, (_, at) => command.set(`/${at}`, 'x'.repeat(256))))
    waitsMs.length = 0
    await Promise.all([rig.save(), writes > 0 && rig.do(command.set('/meanwhile', 'v'))])
    expect(waitsMs.filter((ms) => ms === SLEEP_MS)).toHaveLength(writes)
  },
)
