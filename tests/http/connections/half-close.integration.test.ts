/**
 * Tests that a client that half-closes its connection gets its responses and then EOF, both on the fast path and through node:http. Pending
 * watches are released.
 */
import { describe, expect, test } from 'vitest'
import { type BothWays, NOT_PLAIN, startBothWays, type Transport } from '../../support/both-ways.ts'
import { eventually } from '../../support/eventually.ts'
import { requestText } from '../../support/http-member.ts'
import type { RawConnection } from '../../support/raw-http.ts'

const PUT = requestText('PUT', '/v2/keys/a', 'value=1')
const OTHER_PUT = requestText('PUT', '/v2/keys/a', 'value=1', NOT_PLAIN)
const GET = requestText('GET', '/v2/keys/a')
const WATCH = requestText('GET', '/v2/keys/w?wait=true')

/** Sends `first`, and while the member holds it, `behind` and the end. Returns when the server has read that end. */
async function halfClose(ways: BothWays, first: string, behind = ''): Promise<RawConnection> {
  ways.member.holds = true
  const connection = (await ways.connect()).send(first)
  await eventually('the request to be held', () => ways.member.held.length === 1)
  await new Promise<void>((sent) => connection.socket.end(behind, sent))
  const other = await ways.connect()
  for (let count = 0; count < 3; count++) await other.send(GET).answer()
  return connection
}

async function statusesOf(connection: RawConnection): Promise<string> {
  await eventually('the server to end the connection', () => connection.closed)
  return [...connection.text.matchAll(/HTTP\/1\.1 (\d+)/g)].map(([, status]) => status).join(' ')
}

describe.for<Transport>(['tcp', 'shared port', 'tls'])('half-closed connections over %s', (transport) => {
  test.for([
    ['a fast-path write', PUT, '', '201'],
    ['a write that bypasses the fast path', OTHER_PUT, '', '201'],
    ['a write with Connection: close', requestText('PUT', '/v2/keys/a', 'value=1', ['Connection: close']), '', '201'],
    ['a large write', requestText('PUT', '/v2/keys/a', `value=${'x'.repeat(200_000)}`), '', '201'],
    [
      'a write with a non-ASCII path, which is parsed twice',
      requestText('PUT', '/v2/keys/\xc3\xa4', 'value=1'),
      '',
      '201',
    ],
    ['a fast-path request pipelined after a write', PUT, GET, '201 200'],
    ['several requests pipelined after a write', PUT, OTHER_PUT + GET, '201 200 200'],
    ['a write followed by an incomplete request', OTHER_PUT, 'GET /v2/ke', '201'],
  ] as const)('the server responds to %s', async ([, first, behind, statuses]) => {
    const ways = await startBothWays(transport)
    const connection = await halfClose(ways, first, behind)
    ways.member.release()
    expect(await statusesOf(connection)).toBe(statuses)
  })

  test('the server responds to a quorum read that finds a directory only after the half-close', async () => {
    const ways = await startBothWays(transport)
    const connection = await halfClose(ways, requestText('GET', '/v2/keys/d?quorum=true'))
    ways.member.apply({ kind: 'set', path: '/d', value: '', dir: true, ttl: undefined, refresh: false })
    ways.member.release()
    expect(await statusesOf(connection)).toBe('200')
    expect(connection.text).toContain('"dir":true')
  })

  test('a pending watch is released', async () => {
    const { member, connect } = await startBothWays(transport)
    const connection = (await connect()).send(WATCH)
    await eventually('the watcher', () => member.store.watchers.count === 1)
    connection.socket.end()
    expect(await statusesOf(connection)).toBe('200')
    await eventually('no watcher', () => member.store.watchers.count === 0)
  })

  test('a pipelined watch that starts after the half-close is released', async () => {
    const ways = await startBothWays(transport)
    const connection = await halfClose(ways, OTHER_PUT, WATCH)
    ways.member.release()
    expect(await statusesOf(connection)).toBe('201 200')
    await eventually('no watcher', () => ways.member.store.watchers.count === 0)
  })
})
