/** What LevelDB is told when rows are written: to sync each batch, one after the other. */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { Level } from 'level'
import { afterEach, expect, test, vi } from 'vitest'
import { Database } from '../../src/disk/database.ts'
import { RING_BATCH_BYTES_MAX } from '../../src/disk/ring/ring-file.ts'
import type { Row } from '../../src/store/rows.ts'
import { aroundLevelWrites } from '../support/level-writes.ts'
import { scratchDir } from '../support/scratch.ts'

afterEach(() => vi.restoreAllMocks())

/** Sees every batch that any database writes from now on. */
function watchBatches(): { readonly synced: unknown[]; most: number } {
  const seen = { synced: [] as unknown[], most: 0 }
  let underWay = 0
  aroundLevelWrites(async (write, sync) => {
    seen.synced.push(sync)
    seen.most = Math.max(seen.most, ++underWay)
    await write()
    underWay--
  })
  return seen
}

test('each batch is synced before the next begins, since LevelDB writes on several threads', async () => {
  const folder = await scratchDir()
  const disk = await Database.open(join(folder, 'data'))
  const seen = watchBatches()
  const row: Row = { type: 'put', key: Buffer.from('ra'), value: Buffer.from('x') }
  // Too large for the ring.
  const large: Row = { ...row, value: randomBytes(RING_BATCH_BYTES_MAX) }
  await Promise.all([disk.write([row], true), disk.write([large], true), disk.write([row], true)])
  await disk.close()
  expect(seen).toEqual({ synced: [true, true, true], most: 1 })
})

test('a range is cleared by such batches too, so that a power cut does not bring old rows back behind later writes', async () => {
  const folder = await scratchDir()
  const disk = await Database.open(join(folder, 'data'))
  const rows = Array.from(
    { length: 2500 },
    (_, at): Row => ({ type: 'put', key: Buffer.from(`xa${at}`), value: Buffer.from('1') }),
  )
  const seen = watchBatches()
  await disk.write(rows, true)
  const clear = vi.spyOn(Level.prototype, 'clear')
  await disk.clearRange(Buffer.from('xa'), Buffer.from('xb'))
  await disk.write([{ type: 'put', key: Buffer.from('xc'), value: Buffer.from('1') }], true)
  expect(clear).not.toHaveBeenCalled()
  expect(await disk.get(rows[2400]?.key as Buffer)).toBeUndefined()
  expect(seen).toEqual({ synced: [true, true], most: 1 })
  await disk.close()
})

test('a write after the close is refused', async () => {
  const disk = await Database.open(join(await scratchDir(), 'data'))
  await disk.close()
  const row: Row = { type: 'put', key: Buffer.from('ra'), value: Buffer.from('x') }
  await expect(disk.write([row], true)).rejects.toMatchObject({ code: 'MUSTER_DISK_FAILED' })
})
