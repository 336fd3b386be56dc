/**
 * Tests the fallback for requests that node:http cannot parse. They are parsed again on the same connection, and no state of the fallback
 * outlives that connection.
 */

import { once } from 'node:events'
import { createConnection } from 'node:net'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { NOT_PLAIN } from '../../support/both-ways.ts'
import { eventually } from '../../support/eventually.ts'
import { type HttpMember, requestText, startHttp } from '../../support/http-member.ts'
import { parseAnswer } from '../../support/raw-http.ts'

const RAW = 'GET /v2/keys/\xc3\xa4 HTTP/1.1\r\nHost: a\r\n\r\n'
const FOO = 'FOO /v2/keys HTTP/1.1\r\nHost: a\r\n\r\n'
const CONNECT = 'CONNECT /v2/keys HTTP/1.1\r\nHost: a\r\n\r\n'

let http: HttpMember

beforeEach(async () => {
  http = await startHttp()
})

afterEach(() => http.close())

describe('connection reuse after the parser fallback', () => {
  test('keeps serving requests after many requests that needed the fallback', async () => {
    const connection = await http.connect()
    for (let n = 0; n < 50; n += 1) {
      connection.send(n % 2 === 0 ? RAW : FOO)
      expect(parseAnswer(await connection.answer()).status).toBe(n % 2 === 0 ? 404 : 405)
      connection.send(requestText('PUT', '/v2/keys/k', `value=${n}`))
      expect(JSON.parse(parseAnswer(await connection.answer()).body).node.value).toBe(`${n}`)
    }
  })

  test('keeps the body of a fallback request, and the next request in the same packet', async () => {
    const connection = await http.connect()
    const put = `PUT /v2/keys/\xc3\xa4 HTTP/1.1\r\nHost: a\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: 8\r\n\r\nvalue=\xc3\xb6`
    connection.send(put + requestText('GET', '/v2/keys/none'))
    expect(JSON.parse(parseAnswer(await connection.answer()).body).node.value).toBe('ö')
    expect(parseAnswer(await connection.answer()).status).toBe(404)
  })

  test('streams watch events for a request that needed the fallback', async () => {
    const connection = await http.connect()
    connection.send('GET /v2/keys/\xc3\xa4?wait=true&stream=true HTTP/1.1\r\nHost: a\r\n\r\n')
    await connection.until('the head', (text) => text.includes('\r\n\r\n'))
    for (const value of ['1', '2']) {
      await http.ask('PUT', '/v2/keys/%C3%A4', `value=${value}`)
      await connection.until('the event', (text) => text.includes(`"value":"${value}"`))
    }
    connection.close()
    await eventually('the watcher to be gone', () => http.member.store.watchers.count === 0)
  })
})

describe('connection shutdown after the parser fallback', () => {
  test('the server closes its side when the client closes', async () => {
    const connection = await http.connect()
    connection.send(RAW)
    await connection.answer()
    connection.socket.end()
    await connection.untilClosed()
  })

  test('the connection closes when the server shuts down', async () => {
    const connection = await http.connect()
    connection.send(RAW)
    await connection.answer()
    await http.server.close(1000)
    await connection.untilClosed()
  })

  test('the connection closes with 400 when the fallback cannot parse the request line either', async () => {
    for (const line of [
      'GET v2/\xc3\xa4 HTTP/1.1',
      'GET /\xc3\xa4\x01 HTTP/1.1',
      'FOO  /v2 HTTP/1.1',
      'F(O /v2 HTTP/1.1',
      'GET \xc3\xa4',
    ]) {
      const connection = await http.connect()
      connection.send(`${line}\r\nHost: a\r\n\r\n`)
      expect(parseAnswer(await connection.untilClosed()).status, line).toBe(400)
    }
  })

  test('the connection closes after the pending response when unparsable bytes follow a request', async () => {
    for (const behind of [RAW, FOO, CONNECT, CONNECT + FOO, 'nonsense\r\n\r\n']) {
      const connection = await http.connect()
      http.member.holds = true
      connection.send(requestText('PUT', '/v2/keys/k', 'value=1', NOT_PLAIN))
      await eventually('the write', () => http.member.held.length === 1)
      connection.send(behind)
      // An answer on another connection says that the bytes have been read by now.
      await http.ask('GET', '/v2/keys/none')
      http.member.release()
      http.member.holds = false
      const text = await connection.untilClosed()
      expect(parseAnswer(text).body).toContain('"value":"1"')
      expect(text.match(/HTTP\/1\.1 /g)).toHaveLength(1)
    }
  })
})

test('a CONNECT pipelined after a stream gets no response, and the stream continues until the client closes', async () => {
  const connection = await http.connect()
  connection.send(requestText('GET', '/v2/keys/s?wait=true&stream=true') + CONNECT + FOO)
  await connection.until('the head', (text) => text.includes('\r\n\r\n'))
  await http.ask('PUT', '/v2/keys/s', 'value=1')
  const text = await connection.until('the event', (received) => received.includes('"value":"1"'))
  expect(text.match(/HTTP\/1\.1 /g)).toHaveLength(1)
  connection.socket.end()
  await connection.untilClosed()
  await eventually('the watcher to be gone', () => http.member.store.watchers.count === 0)
})

test('all requests pipelined before a CONNECT get their responses', async () => {
  const connection = await http.connect()
  http.member.holds = true
  connection.send(requestText('PUT', '/v2/keys/a', 'value=1') + requestText('PUT', '/v2/keys/b', 'value=2') + CONNECT)
  await eventually('the first write', () => http.member.held.length === 1)
  http.member.release()
  const text = await connection.untilClosed()
  expect(text).toContain('"value":"1"')
  expect(text).toContain('"value":"2"')
  expect(text.match(/HTTP\/1\.1 /g)).toHaveLength(2)
})

test('repeated garbage after an unread response causes no process warning about leaked listeners', async () => {
  const warnings: Error[] = []
  const onWarning = (warning: Error): void => void warnings.push(warning)
  process.on('warning', onWarning)
  await http.ask('PUT', '/v2/keys/large?noValueOnSuccess=true', `value=${'x'.repeat(8_000_000)}`)
  const connection = await http.connect()
  connection.socket.pause()
  connection.send(requestText('GET', '/v2/keys/large'))
  await http.ask('GET', '/version')
  for (let count = 0; count < 30; count += 1) {
    connection.send('garbage\r\n\r\n')
    await http.ask('GET', '/version')
  }
  expect(warnings).toEqual([])
  process.off('warning', onWarning)
})

test('a client that stays half-open after the last response does not count toward connectionsMax', async () => {
  await http.close()
  http = await startHttp({ limits: { connectionsMax: 1 } })
  const socket = createConnection({ port: http.port, host: '127.0.0.1', allowHalfOpen: true })
  socket.on('error', () => {})
  socket.write(Buffer.from(RAW.replace('Host: a', 'Host: a\r\nConnection: close'), 'latin1'))
  socket.resume()
  await once(socket, 'end')
  await eventually('its place', async () => {
    const answer = await http.ask('GET', '/version').catch(() => undefined)
    return answer?.status === 200
  })
  socket.destroy()
})

test('a connection that uses the fallback counts once toward connectionsMax', async () => {
  await http.close()
  http = await startHttp({ limits: { connectionsMax: 2 } })
  const [one, other] = [await http.connect(), await http.connect()]
  for (let n = 0; n < 5; n += 1) {
    one.send(RAW)
    expect(parseAnswer(await one.answer()).status).toBe(404)
  }
  other.send(FOO)
  expect(parseAnswer(await other.answer()).status).toBe(405)
})

test('a request with an unsupported Transfer-Encoding gets only an error response and is not executed', async () => {
  const connection = await http.connect()
  connection.send('PUT /v2/keys/k?value=x HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip\r\n\r\n')
  const text = await connection.untilClosed()
  expect(text.endsWith('\r\n\r\nUnsupported transfer encoding')).toBe(true)
  expect(http.member.store.tree.find('/k')).toBeUndefined()
})

test('rejects Transfer-Encoding in an HTTP/1.0 request, because parsers disagree on where the body ends', async () => {
  const connection = await http.connect()
  connection.send(
    'PUT /v2/keys/k HTTP/1.0\r\nHost: a\r\nContent-Type: application/x-www-form-urlencoded\r\nTransfer-Encoding: chunked\r\n\r\n7\r\nvalue=5\r\n0\r\n\r\n',
  )
  expect(parseAnswer(await connection.untilClosed()).status).toBe(400)
  expect(http.member.store.tree.find('/k')).toBeUndefined()
})

test('a connection reset after CONNECT does not crash the server', async () => {
  const connection = await http.connect()
  connection.send(requestText('GET', '/v2/keys/s?wait=true&stream=true') + CONNECT)
  await connection.until('the head', (text) => text.includes('\r\n\r\n'))
  // An error that nobody hears would end a member. Here it fails the run.
  connection.socket.resetAndDestroy()
  await eventually('the watcher to be gone', () => http.member.store.watchers.count === 0)
  expect((await http.ask('GET', '/version')).status).toBe(200)
})
