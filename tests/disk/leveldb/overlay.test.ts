/** Tests that overlaying newer rows on a table scan gives the same result as writing them. */

import { ClassicLevel } from 'classic-level'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { scanTables } from '../../../src/disk/leveldb/scan.ts'
import type { TableFile } from '../../../src/disk/leveldb/sorted-run.ts'
import { namesIn, readCurrent, readManifestFile, runsOf } from '../../../src/disk/leveldb/verify.ts'
import type { RowsVisitor } from '../../../src/store/saving/row-block.ts'
import type { Row } from '../../../src/store/saving/rows.ts'
import { scratchDir } from '../../support/scratch.ts'
import { cases } from '../../support/search.ts'

/** Few, and often the beginning of one another. */
const KEY = fc.string({ unit: fc.constantFrom('a', 'b', 'é'), minLength: 1, maxLength: 3 })

function bytes(text: string): Buffer {
  return Buffer.from(text, 'latin1')
}

function wantedOf(rows: ReadonlyMap<string, string>): (readonly [string, string])[] {
  return [...rows].sort(([a], [b]) => (a < b ? -1 : 1))
}

/** Tables that hold `keys`, each written twice, in two lives of a database. */
async function tablesOf(keys: readonly string[]): Promise<readonly (readonly TableFile[])[]> {
  const directory = await scratchDir()
  // Each start writes a table of what the life before has left.
  for (const values of [['older'], ['old', 'stored'], []]) {
    const db = new ClassicLevel<Buffer, string>(directory, { keyEncoding: 'buffer' })
    await db.open()
    await db.batch(values.flatMap((value) => keys.map((key) => ({ type: 'put' as const, key: bytes(key), value }))))
    await db.close()
  }
  const place = { directory, folder: '' }
  const names = await namesIn(place)
  const { manifest } = await readManifestFile(place, (await readCurrent(place, names)) ?? '')
  return runsOf(place, manifest, names)
}

test('newer rows override stored rows, deletes hide them, and keys stay sorted', async () => {
  const storedKeys = ['a', 'aa', 'ab', 'abé', 'aéb', 'b', 'bb', 'bba', 'bé', 'é', 'éa']
  const runs = await tablesOf(storedKeys)
  await fc.assert(
    fc.property(fc.array(fc.tuple(KEY, fc.boolean())), async (writes) => {
      const model = new Map(storedKeys.map((key) => [key, 'stored']))
      const newer = writes.map(([key, isPut], at): Row => {
        if (isPut) model.set(key, String(at))
        else model.delete(key)
        return isPut ? { type: 'put', key: bytes(key), value: bytes(String(at)) } : { type: 'del', key: bytes(key) }
      })
      const seen: (readonly [string, string])[] = []
      const take: RowsVisitor = (rows, from, to) => {
        for (let at = from; at < to; at += 1) {
          const row = rows.span(at)
          seen.push([row.key().toString('latin1'), String(row.value())])
        }
      }
      await scanTables(runs, take, { newer })
      expect(seen).toEqual(wantedOf(model))
    }),
    { numRuns: cases(300) },
  )
})
