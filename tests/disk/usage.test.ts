/** Tests disk usage measurement. The size of a directory is returned without blocking, and is undefined while it is unknown. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { DiskUsage, toDiskSpace } from '../../src/disk/usage.ts'
import { eventually } from '../support/eventually.ts'
import { scratchDir } from '../support/scratch.ts'

test('sums the sizes of all files, including those in subdirectories', async () => {
  const folder = await scratchDir()
  await mkdir(join(folder, 'a'))
  await writeFile(join(folder, 'a', 'one'), 'x'.repeat(1000))
  await writeFile(join(folder, 'two'), 'x'.repeat(24))
  const size = new DiskUsage(folder)
  expect(await eventually('a size', () => size.bytes)).toBe(1024)
})

test('returns undefined without an error for a missing directory', async () => {
  const size = new DiskUsage(join(await scratchDir(), 'none'))
  expect(size.bytes).toBeUndefined()
  await new Promise((done) => setImmediate(done))
  expect(size.bytes).toBeUndefined()
})

test('uses frsize as the block size, and falls back to bsize if frsize is missing or 0', () => {
  const counts = { bavail: 10, blocks: 100, bsize: 1024 * 1024 }
  expect(toDiskSpace({ ...counts, frsize: 4096 })).toEqual({ freeBytes: 40_960, totalBytes: 409_600 })
  for (const told of [counts, { ...counts, frsize: 0 }]) expect(toDiskSpace(told).freeBytes).toBe(10 * 1024 * 1024)
})
