/** Tests that the stall timeout for a client that does not read starts only when a response fills the socket buffer. */
import { PassThrough } from 'node:stream'
import { expect, test, vi } from 'vitest'
import { closeSocketIfUnread } from '../../../src/http/response/send.ts'

test.for([
  {
    what: 'a few bytes that wait, as after every write over TLS, leave no listener or timer',
    bytes: 10,
    isWatched: false,
  },
  { what: 'a full socket is closed in the end', bytes: 1_000_000, isWatched: true },
])('closeSocketIfUnread: $what', ({ bytes, isWatched }) => {
  vi.useFakeTimers()
  const socket = new PassThrough()
  socket.cork()
  socket.write(Buffer.alloc(bytes))
  closeSocketIfUnread(socket, 1000)
  expect(socket.listenerCount('drain')).toBe(Number(isWatched))
  vi.advanceTimersByTime(1000)
  expect(socket.destroyed).toBe(isWatched)
})
