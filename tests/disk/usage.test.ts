/** The size of a folder is told without waiting, and what it cannot tell it leaves open. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { DiskUsage, toDiskSpace } from '../../src/disk/usage.ts'
import { eventually } from '../support/eventually.ts'
import { scratchDir } from '../support/scratch.ts'

test('all files count, also those of folders within', async () => {
  const folder = await scratchDir()
  await mkdir(join(folder, 'a'))
  await writeFile(join(folder, 'a', 'one'), 'x'.repeat(1000))
  await writeFile(join(folder, 'two'), 'x'.repeat(24))
  const size = new DiskUsage(folder)
  expect(await eventually('a size', () => size.bytes)).toBe(1024)
})

test('a folder that is not there has no size, and nobody is told of an error', async () => {
  const size = new DiskUsage(join(await scratchDir(), 'none'))
  expect(size.bytes).toBeUndefined()
  await new Promise((done) => setImmediate(done))
  expect(size.bytes).toBeUndefined()
})

test('blocks are counted in frsize, and in bsize only where the system does not tell that', () => {
  const counts = { bavail: 10, blocks: 100, bsize: 1024 * 1024 }
  expect(toDiskSpace({ ...counts, frsize: 4096 })).toEqual({ freeBytes: 40_960, allBytes: 409_600 })
  for (const told of [counts, { ...counts, frsize: 0 }]) expect(toDiskSpace(told).freeBytes).toBe(10 * 1024 * 1024)
})
