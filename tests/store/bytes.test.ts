/** Tests how much memory the buffers returned by `ByteWriter` retain. */
import { expect, test } from 'vitest'
import { ByteWriter } from '../../src/store/bytes.ts'

const MIB = 1024 * 1024

test('ByteWriter does not reuse the large buffer of a long result for the next short one', () => {
  const writer = new ByteWriter()
  writer.text('x'.repeat(10 * MIB))
  const long = writer.finish()
  writer.text('short')
  const short = writer.finish()
  expect(short.buffer.byteLength).toBeLessThan(MIB)
  expect(short.toString()).toBe('short')
  expect(long.equals(Buffer.alloc(10 * MIB, 'x'))).toBe(true)
})
