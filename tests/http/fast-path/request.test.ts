/** Tests which requests the fast path parses itself. Any unusual request goes to `node:http`. */
import { expect, test } from 'vitest'
import { FastPathParser } from '../../../src/http/fast-path/request.ts'

const HEAD = 'Host: a:1\r\nUser-Agent: curl/8\r\nAccept: */*\r\n'
const FORM = 'Content-Type: application/x-www-form-urlencoded\r\n'

function read(text: string): unknown {
  return new FastPathParser().read(Buffer.from(text, 'latin1'))
}

test.each([
  [`GET /v2/keys/a?x=1 HTTP/1.1\r\n${HEAD}\r\n`, { method: 'GET', path: '/a', query: 'x=1', body: '' }],
  [`GET /v2/keys HTTP/1.1\r\n${HEAD}\r\n`, { method: 'GET', path: '', query: '', body: '' }],
  [
    `GET /v2/keys/%61 HTTP/1.1\r\n${HEAD}Connection: Keep-Alive\r\n\r\n`,
    { method: 'GET', path: '/a', query: '', body: '' },
  ],
  [
    `PUT /v2/keys/a HTTP/1.1\r\n${HEAD}${FORM}Content-Length: 7\r\n\r\nvalue=\xe9`,
    { method: 'PUT', path: '/a', query: '', body: 'value=\xe9' },
  ],
  [`PUT /v2/keys/a?dir=true HTTP/1.1\r\n${HEAD}\r\n`, { method: 'PUT', path: '/a', query: 'dir=true', body: '' }],
  [
    `DELETE /v2/keys/a/ HTTP/1.1\r\n${HEAD}Content-Length: 0\r\n\r\n`,
    { method: 'DELETE', path: '/a/', query: '', body: '' },
  ],
])('the fast path parses %j', (text, request) => {
  expect(read(text)).toEqual({ ...request, kind: 'keys', authorization: '', closesConnection: false })
})

test('does not reuse the Authorization header of the previous request', () => {
  const reader = new FastPathParser()
  const shown = (line: string) =>
    reader.read(Buffer.from(`GET /v2/keys/a HTTP/1.1\r\n${HEAD}${line}\r\n`))?.authorization
  expect(['Authorization: a\r\n', 'authorization: b\r\n', ''].map(shown)).toEqual(['a', 'b', ''])
})

test.each([
  ['HTTP/1.0', `GET /v2/keys/a HTTP/1.0\r\n${HEAD}\r\n`],
  ['an invalid byte in the request target', `GET /v2/keys/\xe9 HTTP/1.1\r\n${HEAD}\r\n`],
  ['an absolute-form request target', `GET http://a/v2/keys/a HTTP/1.1\r\n${HEAD}\r\n`],
  ['no Host header', 'GET /v2/keys/a HTTP/1.1\r\nAccept: */*\r\n\r\n'],
  ['no headers', 'GET /v2/keys/a HTTP/1.1\r\n\r\n'],
  ['two Host headers', `GET /v2/keys/a HTTP/1.1\r\n${HEAD}Host: b\r\n\r\n`],
  ['two Authorization headers', `GET /v2/keys/a HTTP/1.1\r\n${HEAD}Authorization: a\r\nAuthorization: b\r\n\r\n`],
  ['an invalid Host header', 'GET /v2/keys/a HTTP/1.1\r\nHost: a/b\r\n\r\n'],
  ['a header folded over two lines', `GET /v2/keys/a HTTP/1.1\r\n${HEAD} more\r\n\r\n`],
  ['a header without a space after the colon', 'GET /v2/keys/a HTTP/1.1\r\nHost:a\r\n\r\n'],
  ['a header with a space before the colon', 'GET /v2/keys/a HTTP/1.1\r\nHost : a\r\n\r\n'],
  ['bare LF line endings', 'GET /v2/keys/a HTTP/1.1\nHost: a\n\n'],
  ['a Connection header with several options', `GET /v2/keys/a HTTP/1.1\r\n${HEAD}Connection: close, TE\r\n\r\n`],
  ['incomplete headers', `GET /v2/keys/a HTTP/1.1\r\n${HEAD}`],
  ['two pipelined requests', `GET /v2/keys/a HTTP/1.1\r\n${HEAD}\r\nGET /v2/keys/a HTTP/1.1\r\n${HEAD}\r\n`],
  ['a chunked body', `PUT /v2/keys/a HTTP/1.1\r\n${HEAD}${FORM}Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n`],
  [
    'two Content-Length headers',
    `PUT /v2/keys/a HTTP/1.1\r\n${HEAD}${FORM}Content-Length: 1\r\nContent-Length: 1\r\n\r\na`,
  ],
  ['an invalid Content-Length', `PUT /v2/keys/a HTTP/1.1\r\n${HEAD}${FORM}Content-Length: +1\r\n\r\na`],
  ['a DELETE with a body', `DELETE /v2/keys/a HTTP/1.1\r\n${HEAD}${FORM}Content-Length: 1\r\n\r\na`],
  [
    'Expect: 100-continue',
    `PUT /v2/keys/a HTTP/1.1\r\n${HEAD}${FORM}Expect: 100-continue\r\nContent-Length: 1\r\n\r\na`,
  ],
  ['a protocol upgrade', `GET /v2/keys/a HTTP/1.1\r\n${HEAD}Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n`],
  ['a Proxy-Connection header', `GET /v2/keys/a HTTP/1.1\r\n${HEAD}Proxy-Connection: close\r\n\r\n`],
])('hands the connection over to node:http for this request: %s', (_, text) => {
  expect(read(text)).toBeUndefined()
})

test('reuses cached headers only for a request with identical headers', () => {
  const reader = new FastPathParser()
  const put = (length: number, body: string) =>
    reader.read(Buffer.from(`PUT /v2/keys/a HTTP/1.1\r\n${HEAD}${FORM}Content-Length: ${length}\r\n\r\n${body}`))
  expect(put(7, 'value=a')?.body).toBe('value=a')
  expect(put(7, 'value=b')?.body).toBe('value=b')
  expect(put(7, 'value=bc')).toBeUndefined()
  expect(put(8, 'value=bc')?.body).toBe('value=bc')
})

test.each([
  ['the HEAD method', `HEAD /v2/keys/a HTTP/1.1\r\n${HEAD}\r\n`],
  ['a path outside /v2/keys', `GET /v2/keysa HTTP/1.1\r\n${HEAD}\r\n`],
  ['a path that needs normalization', `GET /v2/keys//a HTTP/1.1\r\n${HEAD}\r\n`],
  ['a path that leaves /v2/keys through ".."', `GET /v2/keys/../members HTTP/1.1\r\n${HEAD}\r\n`],
  [
    'a header that may affect the response, such as Origin',
    `GET /v2/keys/a HTTP/1.1\r\n${HEAD}Origin: http://b\r\n\r\n`,
  ],
  [
    'a body that is not form-encoded',
    `PUT /v2/keys/a HTTP/1.1\r\n${HEAD}Content-Type: text/plain\r\nContent-Length: 1\r\n\r\na`,
  ],
  ['a body without a Content-Type', `PUT /v2/keys/a HTTP/1.1\r\n${HEAD}Content-Length: 1\r\n\r\na`],
  ['a large body', `PUT /v2/keys/a HTTP/1.1\r\n${HEAD}${FORM}Content-Length: 30000\r\n\r\n${'a'.repeat(30_000)}`],
])('routes a single request through node:http if it has %s', (_, text) => {
  expect(read(text)).toMatchObject({ kind: 'routed', missingBytes: 0 })
})
