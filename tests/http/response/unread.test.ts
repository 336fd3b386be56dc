/** Tests that the stall timeout for a client that does not read starts only when a response fills the socket buffer. */
import { PassThrough } from 'node:stream'
import { expect, test, vi } from 'vitest'
import { closeSocketIfUnread } from '../../../src/http/response/send.ts'

test.for([
  {
    what: 'adds no listener or timer for a few pending bytes, which are normal after a TLS write',
    bytes: 10,
    isWatched: false,
  },
  { what: 'eventually closes a socket whose send buffer stays full', bytes: 1_000_000, isWatched: true },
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
