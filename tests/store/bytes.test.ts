/** The writer of byte strings: what its pieces keep alive. */
import { expect, test } from 'vitest'
import { ByteWriter } from '../../src/store/bytes.ts'

const MIB = 1024 * 1024

test('the block of a long piece goes with that piece', () => {
  const writer = new ByteWriter()
  writer.text('x'.repeat(10 * MIB))
  const long = writer.finish()
  writer.text('short')
  const short = writer.finish()
  expect(short.buffer.byteLength).toBeLessThan(MIB)
  expect(short.toString()).toBe('short')
  expect(long.equals(Buffer.alloc(10 * MIB, 'x'))).toBe(true)
})
