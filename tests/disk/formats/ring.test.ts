/** Tests reading the RING file of format 2. Exactly the batches that were written are returned. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { readSectors } from '../../../src/disk/formats/ring.ts'
import type { Row } from '../../../src/store/saving/rows.ts'
import { BLOCK_BYTES, SECTOR_BYTES, writeBatch as write } from './old-writer.ts'

const FILE_BYTES = 16 * BLOCK_BYTES

function put(value: Buffer): Row {
  return { type: 'put', key: Buffer.from('x'), value }
}

const someBytes = fc.tuple(fc.nat(1100), fc.nat(255)).map(([length, step]) => {
  return Buffer.from(Array.from({ length }, (_, at) => at * step))
})
const someRow: fc.Arbitrary<Row> = fc.oneof(
  fc.tuple(someBytes, someBytes).map(([key, value]): Row => ({ type: 'put', key, value })),
  someBytes.map((key): Row => ({ type: 'del', key })),
)

test('reads batches back as written, ordered by sequence number', async () => {
  const someRows = fc.array(someRow, { minLength: 1, maxLength: 8 })
  await fc.assert(
    fc.property(someRows, someRows, (later, earlier) => {
      const file = Buffer.alloc(FILE_BYTES)
      const bytes = write(file, later, 8, 0)
      write(file, earlier, 7, bytes)
      const batches = [
        { sequence: 7, rows: earlier },
        { sequence: 8, rows: later },
      ]
      expect(readSectors(file, 0)).toEqual({ batches, sequenceMax: 8, damagedAt: [] })
      expect(readSectors(file, 7).batches).toEqual(batches.slice(1))
    }),
    { numRuns: 30 },
  )
})

test('a batch may end at any byte of a sector', () => {
  for (let length = 0; length <= 2 * SECTOR_BYTES; length += 1) {
    const file = Buffer.alloc(BLOCK_BYTES)
    const rows = [put(Buffer.alloc(length, 'abc'))]
    write(file, rows, 1, 0)
    expect(readSectors(file, 0).batches).toEqual([{ sequence: 1, rows }])
  }
})

test('reports any changed byte as damage, even in an empty sector', () => {
  const file = Buffer.alloc(BLOCK_BYTES)
  write(file, [put(Buffer.alloc(600, 'v'))], 1, 0)
  for (let at = 0; at < file.length; at += 1) {
    const changed = Buffer.from(file)
    changed[at] = (changed[at] as number) ^ (1 << (at % 8))
    expect(readSectors(changed, 0).damagedAt).toEqual([at - (at % SECTOR_BYTES)])
  }
})

test('reports a valid sector at the wrong position as damage', () => {
  const file = Buffer.alloc(BLOCK_BYTES)
  write(file, [put(Buffer.alloc(600, 'v'))], 1, 0)
  file.copy(file, SECTOR_BYTES, 0, SECTOR_BYTES)
  expect(readSectors(file, 0)).toMatchObject({ batches: [], damagedAt: [SECTOR_BYTES] })
})

test('skips a batch that only partly overwrote an older one, without reporting damage', () => {
  const [older, newer] = [Buffer.alloc(BLOCK_BYTES), Buffer.alloc(BLOCK_BYTES)]
  write(older, [put(Buffer.alloc(1200, 'o'))], 1, 0)
  write(newer, [put(Buffer.alloc(1200, 'n'))], 2, 0)
  older.copy(newer, SECTOR_BYTES, SECTOR_BYTES, 2 * SECTOR_BYTES)
  expect(readSectors(newer, 0)).toEqual({ batches: [], sequenceMax: 2, damagedAt: [] })
})
