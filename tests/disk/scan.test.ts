/** Reading all rows from the tables of a database shows what LevelDB itself would, whatever was written over, deleted and merged before. */
import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Database } from '../../src/disk/database.ts'
import { FieldError } from '../../src/disk/leveldb/fields.ts'
import { unsnap } from '../../src/disk/leveldb/snappy.ts'
import { keyAfter, type Row } from '../../src/store/rows.ts'
import { scratchDir } from '../support/scratch.ts'

type Entry = readonly [key: string, value: string]

async function scanned(disk: Database): Promise<readonly Entry[] | undefined> {
  const rows: Entry[] = []
  const isAll = await disk.scan((row) => rows.push([row.key().toString('latin1'), row.value().toString('latin1')]))
  return isAll ? rows : undefined
}

/** What a view shows of all that `scanned` sees. */
async function viewed(disk: Database): Promise<readonly Entry[]> {
  const view = disk.view()
  const rows: Entry[] = []
  for (let from: Buffer = Buffer.from('g'); ; ) {
    const entries = await view.entries(from, Buffer.from([255]), { limit: 1000 })
    const last = entries.at(-1)
    if (last === undefined) break
    for (const [key, value] of entries) rows.push([key.toString('latin1'), value.toString('latin1')])
    from = keyAfter(last[0])
  }
  await view.close()
  return rows
}

/** Few and similar keys, so that many are written again; some longer than any room; values from nothing to many blocks. */
const KEY = fc.oneof(
  { weight: 20, arbitrary: fc.integer({ min: 0, max: 300 }).map((at) => `n/services/${at % 7}/${at}`) },
  { weight: 1, arbitrary: fc.integer({ min: 1, max: 3 }).map((at) => `n${'k'.repeat(40_000 * at)}`) },
)
const VALUE = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 200 }),
  fc.integer({ min: 0, max: 300_000 }).map((length) => 'ab'.repeat(length / 2)),
)
const ROW: fc.Arbitrary<Row> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant('put' as const),
      key: KEY.map(Buffer.from),
      value: VALUE.map(Buffer.from),
    }),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('del' as const), key: KEY.map(Buffer.from) }) },
)

test('a scan shows what a view does', async () => {
  const lives = fc.array(fc.array(fc.array(ROW, { maxLength: 40 }), { maxLength: 8 }), { minLength: 1, maxLength: 6 })
  await fc.assert(
    fc.asyncProperty(lives, async (batches) => {
      const directory = await scratchDir()
      for (const life of batches) {
        const disk = await Database.open(directory)
        for (const batch of life) await disk.write(batch, true)
        await disk.close()
      }
      const disk = await Database.open(directory)
      try {
        expect(await scanned(disk)).toEqual(await viewed(disk))
      } finally {
        await disk.close()
      }
    }),
    { numRuns: 10 },
  )
})

test('tables that were merged into deeper levels are read in the order of their keys', async () => {
  const directory = await scratchDir()
  const lives = 6
  for (let life = 0; life < lives; life += 1) {
    const disk = await Database.open(directory)
    for (let batch = 0; batch < 30; batch += 1) {
      const rows = Array.from({ length: 200 }, (_, at): Row => {
        const number = (batch * 200 + at) * 7919 + life
        const key = Buffer.from(`n${number % 20_011}`)
        return number % 9 === 0 ? { type: 'del', key } : { type: 'put', key, value: Buffer.alloc(1000, `${number} `) }
      })
      await disk.write(rows, true)
    }
    await disk.close()
  }
  const disk = await Database.open(directory)
  const rows = await scanned(disk)
  expect(rows?.length).toBeGreaterThan(5_000)
  expect(rows).toEqual(await viewed(disk))
  await disk.close()
})

test('there is no scan behind a write, whose rows are in no table yet', async () => {
  const directory = await scratchDir()
  const disk = await Database.open(directory)
  // What makes a database new is a write, too.
  expect(await scanned(disk)).toBeUndefined()
  await disk.close()
  const again = await Database.open(directory)
  expect(await scanned(again)).toEqual([])
  await again.write([{ type: 'put', key: Buffer.from('na'), value: Buffer.from('1') }], false)
  expect(await scanned(again)).toBeUndefined()
  await again.close()
})

test('a table that changed or went behind the checks is no reason to leave out rows', async () => {
  const directory = await scratchDir()
  const first = await Database.open(directory)
  await first.write([{ type: 'put', key: Buffer.from('na'), value: Buffer.from('1') }], true)
  await first.close()
  const disk = await Database.open(directory)
  const folder = join(directory, 'db')
  const [table = ''] = (await readdir(folder)).filter((name) => name.endsWith('.ldb'))
  const path = join(folder, table)
  await writeFile(path, Buffer.alloc((await stat(path)).size))
  await expect(scanned(disk)).rejects.toMatchObject({ code: 'MUSTER_DATA_DAMAGED' })
  await rm(path)
  expect(await scanned(disk)).toBeUndefined()
  await mkdir(path)
  await expect(scanned(disk)).rejects.toMatchObject({ code: 'MUSTER_DATA_DAMAGED' })
  await disk.close()
})

test('what is no packed block is refused, and read no further than it goes', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      // A length that fits into memory, then anything.
      const packed = Buffer.from([20, ...bytes])
      try {
        expect(unsnap(packed)).toHaveLength(20)
      } catch (error) {
        expect(error).toBeInstanceOf(FieldError)
      }
    }),
    { numRuns: 5000 },
  )
})
