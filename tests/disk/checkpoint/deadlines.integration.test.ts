/** Tests how a checkpoint stores renewed TTL deadlines. They are restored exactly, are cheap to write, and use bounded space. */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Database } from '../../../src/disk/database.ts'
import { mergeSalvageableData } from '../../../src/disk/salvage/merge.ts'
import { readSalvageableData } from '../../../src/disk/salvage/salvageable-data.ts'
import { MemoryFiles } from '../../support/memory-files.ts'
import { scratchDir } from '../../support/scratch.ts'
import { cases, SEED } from '../../support/search.ts'
import { command, ttl } from '../../support/store-rig.ts'
import { DiskRig } from '../disk-rig.ts'

const NO_PACE = async () => {}
const deadlineRows = (files) =>
  [...files.tables.values()].flatMap((rows) => [...rows]).filter(([key]) => /^(d|64)/.test(key))

async function withKeys(disk, count, value = 'v') {
  const rig = await DiskRig.on(disk)
  const paths = Array.from({ length: count }, (_, at) => `/services/web/${at}`)
  await rig.do(...paths.map((path) => command.set(path, value, { ttl: ttl(1000) })))
  await rig.trim()
  return { rig, paths }
}

test(`the state survives a restart after random writes, renewals and checkpoints (TEST_SEED=${SEED})`, async () => {
  const path = fc.constantFrom('/a', '/b', '/d', '/d/x', '/d/y', '/d/s/z')
  const someTtl = fc.option(fc.integer({ min: 1, max: 9999 }).map(ttl), { nil: undefined })
  const step = fc.oneof(
    { weight: 3, arbitrary: fc.tuple(path, someTtl).map(([key, ttl]) => command.set(key, 'v', { ttl })) },
    fc.tuple(path, someTtl).map(([key, ttl]) => command.update(key, '', { ttl })),
    {
      weight: 4,
      arbitrary: fc
        .tuple(fc.array(path), fc.integer({ min: 1, max: 9999 }))
        .map(([keys, ms]) => command.renew(keys, ms)),
    },
    path.map((key) => command.remove(key, { recursive: true })),
    { weight: 3, arbitrary: fc.constantFrom('trim', 'trim', 'restart', 'whole') },
  )
  const property = fc.property(fc.array(step, { minLength: 20, maxLength: 60 }), async (steps) => {
    let files = new MemoryFiles()
    let rig = await DiskRig.on(await files.open())
    await rig.do({ kind: 'raiseLevel', to: 3 })
    for (const one of [...steps, 'trim', 'restart']) {
      if (one === 'trim') await rig.trim()
      else if (one === 'whole') await rig.save(true)
      else if (one !== 'restart') await rig.do(one)
      else {
        const { store, disk } = rig
        expect((await disk.verify(NO_PACE)).damage).toBeUndefined()
        files = new MemoryFiles().copyFrom(files)
        rig = await DiskRig.on(await files.open())
        expect([rig.store.digest(), rig.store.nextDeadlineMs()]).toEqual([store.digest(), store.nextDeadlineMs()])
      }
    }
  })
  await fc.assert(property, { seed: SEED, numRuns: cases(1000) })
})

test('a key that was written, renewed and removed with its directory leaves no row', async () => {
  const files = new MemoryFiles()
  const rig = await DiskRig.on(await files.open())
  await rig.do(
    command.set('/d/x', 'v', { ttl: ttl(1) }),
    command.renew(['/d/x'], 2),
    command.remove('/d', { recursive: true }),
  )
  await rig.trim()
  expect((await DiskRig.on(await files.open())).store.digest()).toBe(rig.store.digest())
})

test('checkpointing a renewal does not rewrite the value, and removes old deadline rows', async () => {
  const files = new MemoryFiles()
  const { rig, paths } = await withKeys(await files.open(), 3000, 'x'.repeat(1000))
  const before = rig.disk.writtenBytes
  for (let round = 1; round <= 7; round++) {
    await rig.do(command.renew(paths, 1000 + round))
    await rig.trim()
  }
  expect((rig.disk.writtenBytes - before) / 7 / paths.length).toBeLessThan(80)
  const bytes = deadlineRows(files).reduce((sum, [, value]) => sum + value.length, 0)
  expect(bytes / paths.length).toBeGreaterThan(40)
  expect(bytes / paths.length).toBeLessThan(100)
})

test('reports a lost deadline row as damage instead of expiring keys early', async () => {
  const files = new MemoryFiles()
  const { rig, paths } = await withKeys(await files.open(), 10)
  await rig.do(command.renew(paths, 5000))
  await rig.trim()
  for (const rows of files.tables.values()) rows.delete(deadlineRows(files)[0][0])
  expect((await rig.disk.verify(NO_PACE)).damage?.what).toMatch(/do not add up/)
  await expect(files.open().then(DiskRig.on)).rejects.toMatchObject({ code: 'MUSTER_DATA_DAMAGED' })
})

test('renewed deadlines survive reopening or salvaging a real data directory', async () => {
  const directory = await scratchDir()
  const { rig, paths } = await withKeys(await Database.open(directory), 10)
  await rig.do(command.renew(paths, 5000))
  await rig.trim()
  await rig.disk.close()
  const remains = await readSalvageableData(directory)
  expect([remains.hasAllNodes, mergeSalvageableData(remains, 0).store.nextDeadlineMs()]).toEqual([true, 5000])
  const again = await DiskRig.on(await Database.open(directory))
  await again.disk.close()
  expect(again.store.digest()).toBe(rig.store.digest())
})

test('a directory with deadline rows keeps format 4 after the database that stores the format is lost', async () => {
  const directory = await scratchDir()
  const { rig, paths } = await withKeys(await Database.open(directory), 10)
  await rig.do(command.renew(paths, 5000))
  await rig.trim()
  await rig.disk.close()
  await rm(join(directory, 'db/CURRENT'))
  await (await DiskRig.on(await Database.open(directory))).disk.close()
  await using db = new ClassicLevel(join(directory, 'db'), { valueEncoding: 'hex' })
  expect(await db.get('f')).toBe('00000004')
})
