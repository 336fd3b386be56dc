/**
 * Fuzzes the fast-path HTTP parser against Node's parser. If the fast path accepts a request, both parsers must agree on its content and on
 * where it ends.
 */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { Duplex } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import * as fc from 'fast-check'
import { FastPathParser } from '../../src/http/fast-path/request.ts'
import { keyIn, parseTarget } from '../../src/http/request/target.ts'
import { damaged, type Properties, pumped, soup } from './target.ts'

const NEXT = 'GET /next HTTP/1.1\r\nHost: a\r\n\r\n'
/** A damaged length may ask for more. Those are left out. */
const MISSING_BYTES_MAX = 100_000

const HEADERS = [
  ...[
    'Host: b',
    'Accept: */*',
    'Authorization: Basic YTpi',
    'authorization:  a ',
    'Origin: http://b',
    '__proto__: 1',
    'X: ',
  ],
  ...['close', 'Keep-Alive', ' close ', 'close, TE', 'upgrade', ''].map((value) => `Connection: ${value}`),
  ...['0', '1', '01', '+1', '1, 1', '1 ', ''].map((value) => `Content-Length: ${value}`),
  ...['Transfer-Encoding: chunked', 'Transfer-Encoding: identity', 'Expect: 100-continue', 'Proxy-Connection: close'],
  ...['Upgrade: h2c', 'Upgrade: websocket', 'Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c', 'Content_Length: 1'],
]
const TARGET_PIECES = [
  '/a',
  '/',
  '/..',
  '/.',
  '%2F',
  '%C3%A9',
  '%zz',
  '%00',
  '?',
  '?a=b',
  '&',
  '#',
  '+',
  ';',
  '"',
  '\\',
  '{',
]
const PIECES = ['\r\n', '\r\n\r\n', NEXT, ': ', 'HTTP/1.0', '0\r\n\r\n', ...'\r\n \t:,-_/%?019aA\0\x0b\x7f\x85\xa0\xff']

const request = fc
  .record({
    method: fc.constantFrom('GET', 'PUT', 'PUT', 'POST', 'POST', 'DELETE', 'HEAD'),
    path: fc.constantFrom('/v2/keys', '/v2/keys/a', '/muster/v1/renew', '/muster/v1/events', '/'),
    rest: soup(TARGET_PIECES, 2),
    headers: fc.array(fc.constantFrom(...HEADERS), { maxLength: 2 }),
    body: fc.option(soup(['value=a', ...PIECES], 3), { freq: 2 }),
    missingBytes: fc.constantFrom(0, 0, 0, 1, 30_000),
  })
  .map(({ method, path, rest, headers, body, missingBytes }) => {
    const ofBody = ['Content-Type: application/x-www-form-urlencoded', `Content-Length: ${body?.length + missingBytes}`]
    const lines = [`${method} ${path}${rest} HTTP/1.1`, 'Host: a:1', ...headers, ...(body === null ? [] : ofBody)]
    return `${lines.join('\r\n')}\r\n\r\n${body ?? ''}`
  })

/** The requests that `node:http` finds in these packets. No port is involved. */
async function readByNode(packets: readonly string[]) {
  const found = []
  const server = createServer((message, response) => {
    const one = { message, body: '', isLast: !response.shouldKeepAlive }
    found.push(one)
    message.on('data', (chunk) => (one.body += chunk.toString('latin1')))
  })
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() })
  server.emit('connection', socket)
  for (const packet of packets) {
    socket.push(packet, 'latin1')
    await setImmediate()
  }
  socket.destroy()
  return found
}

async function agree(reader: FastPathParser, text: string): Promise<void> {
  const ours = reader.read(Buffer.from(text, 'latin1'))
  if (ours === undefined || ours.missingBytes > MISSING_BYTES_MAX) return
  const whole = text + 'x'.repeat(ours.missingBytes ?? 0)
  const [first, ...later] = await readByNode(ours.closesConnection ? [whole] : [whole, NEXT])
  // On a detour Node.js may refuse the request. It then keeps the connection.
  if (first === undefined && ours.kind === 'routed') return
  assert.ok(first?.message.complete, 'Node.js sees no whole request')
  assert.equal(first.isLast, ours.closesConnection)
  assert.deepEqual(
    later.map(({ message }) => `${message.method} ${message.url}`),
    ours.closesConnection ? [] : ['GET /next'],
  )
  if (!('body' in ours)) return
  const { method, url, headers } = first.message
  const { path, query } = parseTarget(url)
  assert.deepEqual(ours, {
    ...ours,
    method,
    query,
    path: ours.kind === 'keys' ? keyIn(path) : '',
    body: first.body,
    authorization: headers.authorization ?? '',
  })
}

export const properties: Properties = {
  'Node.js reads the same requests from one connection': fc.property(
    fc.array(fc.oneof(request, damaged(request, PIECES)), { minLength: 1, maxLength: 3 }),
    async (packets) => {
      const reader = new FastPathParser()
      for (const text of packets) await agree(reader, text)
    },
  ),
  'the longest target and header take little time': pumped([...PIECES, ...TARGET_PIECES], 16_000, (text) => {
    const heads = ['Host: a\r\nContent-Type', 'Host: a\r\nOrigin', 'Host: a\r\nUser-Agent', 'Host']
    const packets = heads.map((head) => `PUT /v2/keys/a HTTP/1.1\r\n${head}: ${text}\r\n\r\n`)
    for (const packet of [...packets, `GET /v2/keys${text} HTTP/1.1\r\nHost: a\r\n\r\n`])
      new FastPathParser().read(Buffer.from(packet, 'latin1'))
  }),
}
