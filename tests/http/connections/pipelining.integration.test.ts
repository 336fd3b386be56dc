/** Tests HTTP pipelining: each request on a connection runs only after the previous one has finished. */

import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { serializeRequests } from '../../../src/http/connections/pipelining.ts'
import { NOT_PLAIN } from '../../support/both-ways.ts'
import { isEtcdInstalled, startEtcd } from '../../support/etcd.ts'
import { eventually } from '../../support/eventually.ts'
import { type HttpMember, requestText, startHttp } from '../../support/http-member.ts'
import { exchange, parseAnswer, RawConnection } from '../../support/raw-http.ts'

async function server(): Promise<HttpMember> {
  const http = await startHttp()
  onTestFinished(() => http.close())
  return http
}

/** What `count` answers said, each as its status and the value, action or error in it. */
async function answers(connection: RawConnection, count: number): Promise<readonly string[]> {
  const said: string[] = []
  for (let n = 0; n < count; n++) {
    const { status, body } = parseAnswer(await connection.answer())
    const { node, errorCode } = body.startsWith('{"action') || body.startsWith('{"err') ? JSON.parse(body) : {}
    said.push(`${status} ${node?.value ?? errorCode ?? ''}`.trim())
  }
  return said
}

/** Each depends on what the one before did. */
const STORY = [
  requestText('PUT', '/v2/keys/f', 'value=1'),
  requestText('GET', '/v2/keys/f'),
  requestText('PUT', '/v2/keys/f?prevValue=1', 'value=2'),
  requestText('GET', '/v2/keys/f?quorum=true'),
  requestText('DELETE', '/v2/keys/f?prevValue=2'),
  requestText('GET', '/v2/keys/f'),
  requestText('POST', '/v2/keys/queue', 'value=3'),
  requestText('GET', '/v2/keys/f?wait=true&waitIndex=1'),
  requestText('GET', '/version'),
].join('')
const TOLD = ['201 1', '200 1', '200 2', '200 2', '200', '404 100', '201 3', '200 1', '200']

test('a read sees the write pipelined before it, however long the write takes', async () => {
  const http = await server()
  http.member.holds = true
  const connection = await http.connect()
  connection.send(STORY)
  // Each write and quorum read waits alone.
  for (let n = 0; n < 5; n++) {
    await eventually('a request that waits', () => http.member.held.length > 0)
    expect(http.member.held.length).toBe(1)
    http.member.held.shift()?.()
  }
  expect(await answers(connection, TOLD.length)).toEqual(TOLD)
})

test.each(['/version', '/v2/members', '/v2/auth/enable', '/muster/v1/status', '/nowhere'])(
  'GET %s waits for the request pipelined before it',
  async (path) => {
    const http = await server()
    http.member.holds = true
    const connection = await http.connect()
    connection.send(requestText('PUT', '/v2/keys/f', 'value=1') + requestText('GET', path) + STORY)
    await eventually('a write that waits', () => http.member.held.length === 1)
    const before = http.member.store.stats.getsSuccess
    // Others are served meanwhile.
    expect(parseAnswer(await exchange(http.port, requestText('GET', '/v2/keys/'))).status).toBe(200)
    expect(http.member.store.stats.getsSuccess).toBe(before + 1)
    expect(connection.text).toBe('')
    http.member.release()
    const [first, , ...rest] = await answers(connection, 2 + TOLD.length)
    expect([first, ...rest]).toEqual(['201 1', '200 1', ...TOLD.slice(1)])
  },
)

test('a long poll blocks the requests pipelined after it', async () => {
  const http = await server()
  const connection = await http.connect()
  connection.send(requestText('GET', '/v2/keys/f?wait=true') + requestText('PUT', '/v2/keys/g', 'value=1'))
  await connection.until('the head of the answer', (text) => text.includes('\r\n\r\n'))
  expect((await http.ask('GET', '/v2/keys/g')).status).toBe(404)
  await http.ask('PUT', '/v2/keys/f', 'value=2')
  expect(await answers(connection, 2)).toEqual(['200 2', '201 1'])
})

test('queued requests are not executed after the connection is reset', async () => {
  const http = await server()
  http.member.holds = true
  const connection = await http.connect()
  connection.send(requestText('PUT', '/v2/keys/f', 'value=1') + requestText('PUT', '/v2/keys/g', 'value=1'))
  await eventually('a write that waits', () => http.member.held.length === 1)
  connection.socket.resetAndDestroy()
  // The server has heard of it after some passes of its loop.
  for (let n = 0; n < 5; n++) await http.ask('GET', '/version')
  http.member.release()
  for (let n = 0; n < 5; n++) await http.ask('GET', '/version')
  expect((await http.ask('GET', '/v2/keys/f')).status).toBe(200)
  expect((await http.ask('GET', '/v2/keys/g')).status).toBe(404)
})

test.each([
  ['not an HTTP request', 'nonsense\r\n\r\n'],
  [
    'a request with a malformed chunked body',
    'PUT /v2/keys/h HTTP/1.1\r\nHost: a\r\nContent-Type: application/x-www-form-urlencoded\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n',
  ],
])('responds to all earlier requests and then closes when the next bytes are %s', async (_, nonsense) => {
  const http = await server()
  http.member.holds = true
  const connection = await http.connect()
  connection.send(
    requestText('PUT', '/v2/keys/f', 'value=1') + requestText('GET', '/v2/keys/f') + requestText('GET', '/v2/keys/f'),
  )
  await eventually('a write that waits', () => http.member.held.length === 1)
  connection.send(nonsense)
  await http.ask('GET', '/version')
  http.member.release()
  expect(await answers(connection, 3)).toEqual(['201 1', '200 1', '200 1'])
  expect(await connection.untilClosed()).toBe('')
})

test.each([
  ['head', 'GET /v2/keys/g HTTP/1.1\r\nHo'],
  ['body', 'PUT /v2/keys/g HTTP/1.1\r\nHost: a\r\nContent-Length: 50\r\n\r\nvalue='],
])("removes the watcher when the client disconnects in the middle of the next request's %s", async (_, half) => {
  const http = await server()
  const connection = await http.connect()
  connection.send(requestText('GET', '/v2/keys/f?wait=true') + half)
  await connection.until('the head of the answer', (text) => text.includes('\r\n\r\n'))
  expect(http.member.store.watchers.count).toBe(1)
  connection.socket.end()
  await connection.untilClosed()
  await eventually('no watcher to be left', () => http.member.store.watchers.count === 0)
})

test('finishes a response in progress when malformed bytes arrive, then closes the connection', async () => {
  const http = await server()
  const connection = await http.connect()
  connection.send(requestText('GET', '/v2/keys/f?wait=true', undefined, NOT_PLAIN))
  await connection.until('the head of the answer', (text) => text.includes('\r\n\r\n'))
  connection.send('nonsense\r\n\r\n')
  await http.ask('GET', '/version')
  await http.ask('PUT', '/v2/keys/f', 'value=1')
  expect(await answers(connection, 1)).toEqual(['200 1'])
  expect(await connection.untilClosed()).toBe('')
})

test('stops reading when too many requests are queued, and eventually responds to all of them', async () => {
  const count = 50_000
  const request = 'GET / HTTP/1.1\r\nHost: a\r\n\r\n'
  let read = 0
  const held: ServerResponse[] = []
  const http = createServer((_request, _response) => {
    read++
  })
  http.on(
    'request',
    serializeRequests((_request, response) => {
      if (held.length === 0) held.push(response)
      else response.end('x')
    }, 4),
  )
  await new Promise<void>((resolve) => http.listen(0, '127.0.0.1', resolve))
  const { port } = http.address() as AddressInfo
  onTestFinished(() => void http.close())
  const connection = await RawConnection.open(port)
  onTestFinished(() => connection.close())
  connection.send(request.repeat(count))
  let before = 0
  await eventually('an end of the reading', async () => {
    const isSame = read > 4 && read === before
    before = read
    return isSame
  })
  expect(read).toBeLessThan((4 * 65_536) / request.length)
  held[0]?.end('x')
  await eventually('all answers', () => read === count && connection.text.split('HTTP/1.1 200').length === count + 1)
})

describe.skipIf(!isEtcdInstalled())('etcd 3.4', () => {
  test('returns the same responses to the pipelined requests', { timeout: 60_000 }, async () => {
    const etcd = await startEtcd()
    onTestFinished(() => etcd.end())
    await exchange(etcd.port, requestText('DELETE', '/v2/keys/f'))
    const connection = await RawConnection.open(etcd.port)
    onTestFinished(() => connection.close())
    connection.send(STORY)
    expect(await answers(connection, TOLD.length)).toEqual(TOLD)
  })
})
