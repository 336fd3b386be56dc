/** Tests that checkpoints wait for a compaction when disk space is low, because each checkpoint uses space that the compaction needs. */
import { setImmediate as nextPass } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { SpareSpace } from '../../src/disk/spare-space.ts'
import { MemoryFiles } from '../support/memory-files.ts'
import { command } from '../support/store-rig.ts'
import { DiskRig } from './disk-rig.ts'

const MIB = 1024 ** 2
const SHORT = { freeBytes: 20 * MIB, totalBytes: 64 * MIB }

test('runs a compaction before queued checkpoints when disk space is low', async () => {
  const files = new MemoryFiles()
  const order: string[] = []
  const compact = async () => {
    await nextPass()
    order.push('compaction')
  }
  const sync = async (land: () => void, path: string) => {
    land()
    if (path.startsWith('keys')) order.push('checkpoint')
  }
  const rig = await DiskRig.on(await files.open({ compact, sync }))
  await rig.do(command.set('/a'))
  files.room = SHORT
  order.length = 0
  await Promise.all([rig.save(), rig.save(), rig.save(), rig.disk.compact()])
  // The first one had begun already.
  expect(order).toEqual(['checkpoint', 'compaction', 'checkpoint', 'checkpoint'])
})

test.for([
  [SHORT, ['scrub', 'compaction', 'checkpoint']],
  [{ ...SHORT, freeBytes: 40 * MIB }, ['checkpoint', 'scrub', 'compaction']],
] as const)(
  'a checkpoint waits for a compaction that is queued later only if disk space is low (case %#)',
  async ([room, expected]) => {
    const spare = new SpareSpace(async () => room)
    const order: string[] = []
    const scrubEnd = Promise.withResolvers<void>()
    const scrub = spare.runExclusive(() => scrubEnd.promise.then(() => order.push('scrub')))
    const checkpoint = spare.waitIfLowOnSpace().then(() => order.push('checkpoint'))
    await nextPass()
    const compaction = spare.runExclusive(() => nextPass().then(() => order.push('compaction')))
    scrubEnd.resolve()
    await Promise.all([scrub, checkpoint, compaction])
    expect(order).toEqual(expected)
  },
)
