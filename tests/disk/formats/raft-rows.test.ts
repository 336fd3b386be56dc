/** Tests reading the Raft log and its metadata from the LevelDB rows of formats 1 and 2, and rejecting invalid rows. */
import { crc32 } from 'node:zlib'
import { pack } from 'msgpackr'
import { expect, test } from 'vitest'
import { readRaftRows } from '../../../src/disk/formats/raft-rows.ts'
import { bytesOfEntries, writeEntries } from '../../../src/disk/wal/entries.ts'
import { memberId } from '../../../src/raft/types.ts'

const ID = memberId('a1')
const TERM = 3

function row(key: Buffer, body: Buffer): readonly [Buffer, Buffer] {
  const sum = Buffer.alloc(4)
  sum.writeUInt32BE(crc32(body))
  return [key, Buffer.concat([body, sum])]
}

function fact(letter: string, ...fields: unknown[]) {
  return row(Buffer.from(`r${letter}`), pack(fields))
}

function page(firstIndex: number, ...terms: number[]) {
  const blank = { kind: 0 as const, origin: ID, seq: 1, data: Buffer.alloc(0), checksum: 0, stampMs: 1 }
  const entries = terms.map((term, at) => ({ ...blank, term, index: firstIndex + at }))
  const body = Buffer.alloc(bytesOfEntries(entries))
  writeEntries(entries, body, 0)
  const key = Buffer.concat([Buffer.from('re'), Buffer.alloc(8)])
  key.writeBigUInt64BE(BigInt(firstIndex), 2)
  return row(key, body)
}

const FIRST_ROWS = [fact('h', TERM, ID, 5), fact('i', 'c1', ID), fact('m', [ID], []), fact('s', 4, 1, 1, [ID], [])]

test('a log page overrides overlapping entries of the previous page, and entries before the log start are skipped', () => {
  const { raft } = readRaftRows([page(3, 1, 1, 1, 1, 1), page(6, 2), ...FIRST_ROWS])
  expect(raft?.entries.map(({ index, term }) => `${index}:${term}`)).toEqual(['5:1', '6:2'])
  expect(raft?.hardState).toEqual({ term: TERM, vote: ID, commitIndex: 5 })
})

test('rejects the log if a row has a changed byte, or if a row other than the last page is missing', () => {
  const rows = [page(5, 1), page(6, 1), page(7, 1), ...FIRST_ROWS]
  for (const [at, [key, value]] of rows.entries()) {
    const changed = Buffer.from(value)
    changed[0] ^= 1
    expect(() => readRaftRows(rows.with(at, [key, changed]))).toThrow('is not what was written')
    // The rows cannot tell that the last page is gone.
    if (at !== 2) expect(() => readRaftRows(rows.toSpliced(at, 1)), `row ${at}`).toThrow()
  }
})

test('ignores a member binding table from another cluster, and a restore flag from another cluster or term', () => {
  const factsWith = (...rows: ReturnType<typeof fact>[]) => readRaftRows([...rows, ...FIRST_ROWS]).metadata
  expect(factsWith(fact('b', 'c1', TERM), fact('d', 'c1', '{"a":1}'))).toEqual({ isRestored: true, roster: { a: 1 } })
  expect(factsWith(fact('b', 'c2', TERM), fact('d', 'c2', '{"a":1}'))).toEqual({})
  expect(factsWith(fact('b', 'c1', TERM - 1))).toEqual({})
})
