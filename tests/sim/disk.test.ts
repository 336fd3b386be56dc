/** Tests the simulated disk itself, where a fault in it would make the simulator blame the product. */
import { expect, test } from 'vitest'
import { saveState } from '../../src/replica/saving/save-state.ts'
import { makeReplica } from '../replica/builders.ts'
import { SimDisk } from './disk.ts'
import { Prng } from './prng.ts'

test('damage comes only with a sync mark that counts every record, so that it cannot look like a torn write', async () => {
  const disk = new SimDisk({ timeline: { in: () => {} }, random: new Prng(1), latencyMs: () => 0 })
  const storage = await disk.offline()
  await storage.load()
  await saveState(storage, makeReplica().fresh)
  const { mark } = disk.files
  expect(mark).toBeGreaterThan(0)
  // As after a power cut.
  disk.files.mark = 0
  disk.damage()
  disk.crash()
  expect(disk.files.mark).toBe(mark)
})
