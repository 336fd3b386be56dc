/** Tests detecting the end of a TLS ClientHello. */

import { PassThrough } from 'node:stream'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { isClientHelloComplete, waitForClientHello } from '../../../src/server/tls/client-hello.ts'
import { cpuMs } from '../../support/cpu-time.ts'
import { cases } from '../../support/search.ts'

/** A message of so many bytes, cut into records of at most so many. */
function records(bytes: number, piece: number): Buffer {
  const message = Buffer.alloc(4 + bytes, 7)
  message.writeUIntBE(bytes, 1, 3)
  const parts: Buffer[] = []
  for (let at = 0; at < message.length; at += piece) {
    const part = message.subarray(at, at + piece)
    parts.push(Buffer.from([22, 3, 1, part.length >> 8, part.length & 255]), part)
  }
  return Buffer.concat(parts)
}

test('a ClientHello is complete exactly at its last byte, however many records it spans', async () => {
  await fc.assert(
    fc.property(fc.nat(300), fc.integer({ min: 1, max: 400 }), (bytes, piece) => {
      const all = records(bytes, piece)
      expect(isClientHelloComplete(all)).toBe(true)
      for (let end = 0; end < all.length; end++) expect(isClientHelloComplete(all.subarray(0, end))).toBe(false)
    }),
    { numRuns: cases(100) },
  )
})

test('ignores bytes after a complete ClientHello', () => {
  expect(isClientHelloComplete(Buffer.concat([records(10, 100), Buffer.from([23, 3, 3])]))).toBe(true)
})

test('does not wait for more bytes when the input is not a valid ClientHello', () => {
  expect(isClientHelloComplete(Buffer.from('GET '))).toBe(true)
  expect(isClientHelloComplete(Buffer.from([22, 3, 1, 0, 0]))).toBe(true)
  expect(isClientHelloComplete(Buffer.concat([records(300, 100).subarray(0, 105), Buffer.from('x')]))).toBe(true)
})

test('repeatedly checking a ClientHello split into one-byte records stays cheap', () => {
  const all = records(2720, 1)
  const began = cpuMs()
  const answers = new Set()
  for (let end = 6; end < all.length; end += 6) answers.add(isClientHelloComplete(all.subarray(0, end)))
  expect(cpuMs() - began).toBeLessThan(1000)
  expect([...answers]).toEqual([false])
})

test('pushes the ClientHello back onto the socket in chunks under 1 KiB, to avoid a 16 KiB buffer', async () => {
  const [socket, hello] = [new PassThrough(), records(2500, 16_384)]
  socket.write(hello)
  const putBack = await new Promise((whole) => waitForClientHello(socket, whole))
  putBack()
  // As a TLS socket takes what was read before it.
  const pieces = []
  for (let piece = socket.read(); piece !== null; piece = socket.read()) pieces.push(piece)
  expect(Buffer.concat(pieces)).toEqual(hello)
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(1024)
})
