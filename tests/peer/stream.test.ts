/** Tests that a stream refuses writes after its socket has ended, so that the caller can safely resend those frames elsewhere. */
import { Duplex } from 'node:stream'
import { expect, test } from 'vitest'
import { PeerError } from '../../src/peer/errors.ts'
import { PEER_LIMITS } from '../../src/peer/options.ts'
import { Stream } from '../../src/peer/stream.ts'

test('write() returns true while the stream is open and false after it is closed', () => {
  const written: Buffer[] = []
  const socket = new Duplex({
    read: () => {},
    write: (chunk: Buffer, _, done) => {
      written.push(chunk)
      done()
    },
  })
  const clock = { monotonicMs: () => 0, wallMs: () => 0 }
  const stream = new Stream(socket, 'acceptor', PEER_LIMITS, clock, { onFrame: () => {}, onClosed: () => {} })
  expect(stream.write([Buffer.from('a'), Buffer.from('b')])).toBe(true)
  stream.close(new PeerError('MUSTER_PEER_CLOSED', 'over'))
  expect(stream.write([Buffer.from('c')])).toBe(false)
  expect(Buffer.concat(written).toString()).toBe('ab')
})
