/** Tests that the checksum of a checkpoint row detects any flipped bit in its key or value. */
import { expect, test } from 'vitest'
import { appendChecksum, verifyRow, verifyShortRows } from '../../../src/disk/checkpoint/row-checksum.ts'
import { ByteWriter } from '../../../src/store/bytes.ts'
import { RowBlock } from '../../../src/store/saving/row-block.ts'

const KEY = Buffer.from('n/key')
const LONG = Buffer.alloc(1000, '{"host":"10.0.0.1","port":80}')

function sealed(value: Buffer): Buffer {
  const writer = new ByteWriter()
  writer.bytes(value)
  return appendChecksum(KEY, writer)
}

test.each([0, 512, 513, 1000])(
  'a row of %i bytes passes its checksum only with its own key and unchanged bytes',
  (length) => {
    const value = LONG.subarray(0, length)
    const stored = sealed(value)
    expect(verifyRow(KEY, stored)).toEqual(value)
    expect(verifyRow(Buffer.from('n/other'), stored)).toBeUndefined()
    for (let at = 0; at < stored.length; at++) {
      const damaged = Buffer.from(stored)
      damaged.writeUInt8(stored.readUInt8(at) ^ (1 << (at & 7)), at)
      expect(verifyRow(KEY, damaged), `byte ${at}`).toBeUndefined()
    }
  },
)

test.each([0, 1, 7, 8, 9, 100])('verifies a row of %i bytes in place, and detects any flipped bit', (length) => {
  const value = LONG.subarray(0, length)
  const block = Buffer.concat([KEY, sealed(value), Buffer.from('the next row')])
  const end = KEY.length + length + 4
  const read = (bytes: Buffer): Buffer | undefined => {
    const rows = Object.assign(new RowBlock(), { keys: bytes, values: bytes })
    rows.add(0, KEY.length, KEY.length, end)
    return verifyShortRows(rows, 0, 1) === 1 ? rows.span(0).value() : undefined
  }
  expect(read(block)).toEqual(value)
  for (let bit = 0; bit < end * 8; bit++) {
    const damaged = Buffer.from(block)
    damaged.writeUInt8(block.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3)
    expect(read(damaged), `bit ${bit}`).toBeUndefined()
  }
})
