/** Tests that scanning the LevelDB files directly returns the same rows as LevelDB, after any overwrites, deletes and compactions. */

import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Files } from '../../src/disk/files.ts'
import { createLevelDb } from '../../src/disk/leveldb/checkpoint-db.ts'
import { FieldError } from '../../src/disk/leveldb/fields.ts'
import { snappyDecompress } from '../../src/disk/leveldb/snappy.ts'
import { systemFiles } from '../../src/disk/system-files.ts'
import type { Row } from '../../src/store/saving/rows.ts'
import { anyText } from '../support/any-text.ts'
import { scratchDir } from '../support/scratch.ts'
import { cases } from '../support/search.ts'

type Entry = readonly [key: string, value: string]

const FOLDER = 'keys-1'

async function scanned(files: Files): Promise<readonly Entry[]> {
  const found: Entry[] = []
  const flaw = await files.readDb(FOLDER, (rows, from, to) => {
    for (let at = from; at < to; at += 1) {
      const row = rows.span(at)
      found.push([row.key().toString('latin1'), row.value().toString('latin1')])
    }
  })
  expect(flaw).toBeUndefined()
  return found
}

/** What LevelDB shows. Opening it moves the journal into a table. */
async function viewed(directory: string): Promise<readonly Entry[]> {
  await using db = createLevelDb({ directory, folder: FOLDER }, { createIfMissing: false })
  return (await db.iterator().all()).map(([key, value]) => [key.toString('latin1'), value.toString('latin1')])
}

/** A table that was opened once for each life, and given its batches. Those of the last life are in the journal. */
async function written(lives: readonly (readonly (readonly Row[])[])[]): Promise<{ directory: string; files: Files }> {
  const directory = await scratchDir()
  const files = systemFiles(directory, '')
  for (const [life, batches] of lives.entries()) {
    const table = await files.openDb(
      life === lives.length - 1 ? FOLDER : `life-${life}`,
      life === 0 ? undefined : `life-${life - 1}`,
    )
    for (const batch of batches) {
      for (const row of batch) {
        if (row.type === 'put') table.put(row.key, row.value)
        else table.del(row.key)
      }
      await table.write()
    }
    await table.close()
  }
  return { directory, files }
}

/** Few and similar keys, so that many are written again; some longer than any room; values from nothing to many blocks. */
const KEY = fc.oneof(
  { weight: 20, arbitrary: fc.integer({ min: 0, max: 300 }).map((at) => `n/services/${at % 7}/${at}`) },
  { weight: 1, arbitrary: fc.integer({ min: 1, max: 3 }).map((at) => `n${'k'.repeat(40_000 * at)}`) },
)
const VALUE = fc.oneof(
  anyText(200),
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

test('a direct scan of the files returns the same rows as LevelDB', async () => {
  const lives = fc.array(fc.array(fc.array(ROW, { maxLength: 40 }), { maxLength: 8 }), { minLength: 1, maxLength: 6 })
  await fc.assert(
    fc.property(lives, async (batches) => {
      const { directory, files } = await written(batches)
      expect(await scanned(files)).toEqual(await viewed(directory))
    }),
    { numRuns: cases(10) },
  )
})

test('reads tables that were compacted into deeper levels in key order', async () => {
  const rowOf = (number: number): Row => {
    const key = Buffer.from(`n${number % 20_011}`)
    return number % 9 === 0 ? { type: 'del', key } : { type: 'put', key, value: Buffer.alloc(1000, `${number} `) }
  }
  const batchOf = (life: number): Row[] => Array.from({ length: 6000 }, (_, at) => rowOf(at * 7919 + life))
  const { directory, files } = await written(Array.from({ length: 6 }, (_, life) => [batchOf(life)]))
  const rows = await scanned(files)
  expect(rows.length).toBeGreaterThan(5_000)
  expect(rows).toEqual(await viewed(directory))
})

test('fails with MUSTER_DATA_DAMAGED instead of skipping rows when a table file is corrupted or missing', async () => {
  const { directory, files } = await written([[[{ type: 'put', key: Buffer.from('na'), value: Buffer.from('1') }]], []])
  const [table = ''] = (await readdir(join(directory, FOLDER))).filter((name) => name.endsWith('.ldb'))
  const path = join(directory, FOLDER, table)
  const refusal = { code: 'MUSTER_DATA_DAMAGED', damage: { file: join(FOLDER, table) } }
  await writeFile(path, Buffer.alloc((await stat(path)).size))
  await expect(scanned(files)).rejects.toMatchObject(refusal)
  await rm(path)
  await expect(scanned(files)).rejects.toMatchObject(refusal)
  await mkdir(path)
  await expect(scanned(files)).rejects.toMatchObject(refusal)
})

test('Snappy decompression of random bytes returns the declared length or throws a FieldError', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      // A length that fits into memory, then anything.
      const packed = Buffer.from([20, ...bytes])
      try {
        expect(snappyDecompress(packed)).toHaveLength(20)
      } catch (error) {
        expect(error).toBeInstanceOf(FieldError)
      }
    }),
    { numRuns: cases(5000) },
  )
})
