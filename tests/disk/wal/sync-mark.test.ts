/** Tests when the sync mark (the count of synced writes) is written to its file. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { readSyncMark, SYNC_MARK_FILE, SyncMark } from '../../../src/disk/wal/sync-mark.ts'
import { scratchDir } from '../../support/scratch.ts'

const [QUICK_MS, SLOW_MS] = [0.2, 20]

test('after a fast sync, writes the mark synchronously, alternating between two slots', async () => {
  const folder = await scratchDir()
  const mark = await SyncMark.open(folder)
  for (const count of [1, 2, 3]) {
    mark.record(count, QUICK_MS)
    const place = readFileSync(join(folder, SYNC_MARK_FILE)).subarray((count % 2) * 512)
    expect([place.readDoubleBE(0), place.readUInt32BE(8)]).toEqual([count, crc32(place.subarray(0, 8))])
  }
  await mark.close()
})

test.each([QUICK_MS, SLOW_MS])(
  'keeps counts that arrive while a background write is in progress (sync time %d ms)',
  async (ms) => {
    const folder = await scratchDir()
    const mark = await SyncMark.open(folder)
    mark.record(1, SLOW_MS)
    mark.record(2, ms)
    mark.record(3, ms)
    await mark.close()
    expect(await readSyncMark(folder)).toEqual({ count: 3, slot: 0 })
  },
)

test('falls back to the other slot if one is corrupted, and returns undefined if both are', async () => {
  const folder = await scratchDir()
  const mark = await SyncMark.open(folder)
  for (const count of [1, 2]) mark.record(count, QUICK_MS)
  mark.sync()
  await mark.close()
  const path = join(folder, SYNC_MARK_FILE)
  writeFileSync(path, readFileSync(path).fill(0xff, 3, 4))
  expect(await readSyncMark(folder)).toEqual({ count: 1, slot: 1 })
  writeFileSync(path, readFileSync(path).fill(0xff, 515, 516))
  expect(await readSyncMark(folder)).toBeUndefined()
})
