/** Tests which headers a proxy forwards and which it drops. */
import { expect, test } from 'vitest'
import { endToEndHeaders } from '../../../src/platform/hop-by-hop.ts'
import { requestHeaders } from '../../../src/server/proxy/headers.ts'

test('forwards request headers in their original order and case, except hop-by-hop headers', () => {
  const raw = [
    'Host',
    'a',
    'connection',
    'close, X-Hop',
    'X-Hop',
    '1',
    'AUTHORIZATION',
    'Basic x',
    'Content-Length',
    '9',
  ]
  expect(requestHeaders([...raw, 'Expect', '100-continue', 'TE', 'trailers'], '10.0.0.9', 3, 'p1')).toEqual([
    ...['Host', 'a', 'AUTHORIZATION', 'Basic x'],
    ...['X-Forwarded-For', '10.0.0.9', 'muster-proxies', 'p1', 'Content-Length', '3'],
  ])
})

test('appends the client address to X-Forwarded-For', () => {
  expect(requestHeaders(['x-forwarded-for', '1.1.1.1', 'X-Forwarded-For', '2.2.2.2'], '3.3.3.3', 0, 'p1')).toEqual([
    'X-Forwarded-For',
    '1.1.1.1, 2.2.2.2, 3.3.3.3',
    'muster-proxies',
    'p1',
  ])
  expect(requestHeaders(['x-forwarded-for', '1.1.1.1'], undefined, 0, 'p1')).toEqual([
    'X-Forwarded-For',
    '1.1.1.1',
    'muster-proxies',
    'p1',
  ])
})

test("appends the proxy's id to the muster-proxies header", () => {
  expect(requestHeaders(['Muster-Proxies', 'p1'], undefined, 0, 'p2')).toEqual(['muster-proxies', 'p1, p2'])
})

test('forwards response headers except hop-by-hop headers', () => {
  const raw = ['X-Etcd-Index', '7', 'Transfer-Encoding', 'chunked', 'Connection', 'close'].map((text) =>
    Buffer.from(text),
  )
  expect(endToEndHeaders([...raw, 'Date', 'now'])).toEqual(['X-Etcd-Index', '7', 'Date', 'now'])
})
