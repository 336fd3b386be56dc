/** Tests protection against cross-site write requests from a browser. The tests use the headers that browsers send. */
import { afterAll, expect, onTestFinished, test } from 'vitest'
import type { CorsOption } from '../../../src/http/access/cors.ts'
import { startHttp } from '../../support/http-member.ts'
import { exchange, parseAnswer } from '../../support/raw-http.ts'

const CONSOLE = 'X-Muster-Console: 1'

const start = (cors?: CorsOption) => startHttp({ ownNames: ['db1.test'], cors })
const shared = await start()
afterAll(() => shared.close())
let keys = 0

async function statusOf(headers: readonly string[], method = 'POST', cors?: CorsOption): Promise<number> {
  const http = cors === undefined ? shared : await start(cors)
  if (http !== shared) onTestFinished(() => http.close())
  const lines = [
    `${method} /v2/keys/${++keys} HTTP/1.1`,
    'Host: db1.test:2379',
    ...headers,
    'Content-Type: application/x-www-form-urlencoded',
    'Content-Length: 7',
    'Connection: close',
  ]
  return parseAnswer(await exchange(http.port, `${lines.join('\r\n')}\r\n\r\nvalue=1`)).status
}

test.each([
  ['from another site, over TLS or on localhost', ['Sec-Fetch-Site: cross-site', 'Origin: https://other.test']],
  ['from another port or subdomain', ['Sec-Fetch-Site: same-site', 'Origin: https://db1.test:8080']],
  ['from another site, over plain HTTP', ['Origin: http://other.test']],
  ['from another port, over plain HTTP', ['Origin: http://db1.test:8080']],
  ['from a page with a null origin, such as a local file', ['Origin: null']],
  [
    'from another port, behind a proxy that omits the port from X-Forwarded-Host',
    ['Origin: http://db.test:8080', 'X-Forwarded-Host: db.test'],
  ],
  ['with the console header, but Sec-Fetch-Site shows another origin', [CONSOLE, 'Sec-Fetch-Site: same-site']],
  [
    'with the console header, but X-Forwarded-Host differs from the origin',
    [CONSOLE, 'Origin: http://other.test', 'X-Forwarded-Host: db.test'],
  ],
  ['with the console header, but a null origin', [CONSOLE, 'Origin: null']],
])('rejects a cross-origin write with 403: %s', async (_, headers) => {
  expect(await statusOf(headers)).toBe(403)
  expect(await statusOf(headers, 'PUT')).toBe(403)
  expect(await statusOf(headers, 'DELETE')).toBe(403)
})

test.each([
  ['a non-browser client that sends no origin headers', []],
  ['the console', ['Sec-Fetch-Site: same-origin', 'Origin: http://db1.test:2379']],
  ['the console over plain HTTP', ['Origin: http://db1.test:2379']],
  ['the console behind a proxy that rewrites the Host header', ['Origin: http://db.test', 'X-Forwarded-Host: db.test']],
  [
    'the console behind a proxy that omits the port from X-Forwarded-Host',
    [CONSOLE, 'Origin: http://db.test:8080', 'X-Forwarded-Host: db.test'],
  ],
  ['the console behind two proxies', [CONSOLE, 'Origin: http://db.test:8080', 'X-Forwarded-Host: db.test, inner.test']],
  ['the console behind a proxy that sends no X-Forwarded-Host', [CONSOLE, 'Origin: http://db.test:8080']],
])('accepts a write from %s', async (_, headers) => {
  expect(await statusOf(headers)).toBe(201)
})

test('accepts cross-site writes only from origins in --cors, and does not block cross-site reads', async () => {
  const headers = ['Sec-Fetch-Site: cross-site', 'Origin: https://other.test']
  expect(await statusOf(headers, 'POST', ['https://other.test'])).toBe(201)
  expect(await statusOf(headers, 'POST', ['https://third.test'])).toBe(403)
  expect(await statusOf(headers, 'GET')).toBe(404)
})

test('rejects a DNS rebinding request even if it has the X-Muster-Console header', async () => {
  const http = await startHttp({})
  onTestFinished(() => http.close())
  const lines = [
    'PUT /v2/keys/a HTTP/1.1',
    'Host: other.test',
    'Origin: http://other.test',
    CONSOLE,
    'Connection: close',
  ]
  expect(parseAnswer(await exchange(http.port, `${lines.join('\r\n')}\r\n\r\n`)).status).toBe(421)
})
