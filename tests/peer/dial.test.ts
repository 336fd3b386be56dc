/** Tests how connection failures are classified. */
import { expect, test } from 'vitest'
import { connectError } from '../../src/peer/dial.ts'

function failure(code: string): Error {
  return Object.assign(new Error(code), { code })
}

test.each([
  ['the only address refused', failure('ECONNREFUSED'), 'MUSTER_PEER_REFUSED'],
  [
    'all addresses refused',
    new AggregateError([failure('ECONNREFUSED'), failure('ECONNREFUSED')]),
    'MUSTER_PEER_REFUSED',
  ],
  [
    'one of two addresses refused',
    new AggregateError([failure('ECONNREFUSED'), failure('EHOSTUNREACH')]),
    'MUSTER_PEER_UNREACHABLE',
  ],
  ['a connection reset', failure('ECONNRESET'), 'MUSTER_PEER_UNREACHABLE'],
  ['an unknown host name', failure('ENOTFOUND'), 'MUSTER_PEER_UNREACHABLE'],
])('maps a connection failure to the right peer error code: %s', (_what, error, code) => {
  expect(connectError('http://x:1', error, undefined)).toMatchObject({ code, cause: error })
})
