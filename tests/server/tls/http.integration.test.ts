/** Tests the client API over TLS, with one server that serves both http and https. */

import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { describe, expect, onTestFinished, test } from 'vitest'
import { LoadingServer } from '../../../src/http/loading-server.ts'
import { HttpServer, type HttpServerOptions } from '../../../src/http/server.ts'
import type { TlsConfig } from '../../../src/server/config/config.ts'
import { TestAuthority } from '../../support/certificates.ts'
import { eventually, NEVER_MS } from '../../support/eventually.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { freePort } from '../../support/free-port.ts'
import { requestText } from '../../support/http-member.ts'
import { scratchDir } from '../../support/scratch.ts'
import { openRig } from '../../support/tls-rig.ts'

const authority = new TestAuthority()
const log = { debug() {}, info() {}, warn() {}, error() {} }

interface Api {
  readonly server: HttpServer
  readonly member: FakeMember
  readonly httpsPort: number
  readonly httpPort: number
}

async function startApi(
  settings: Partial<TlsConfig> = {},
  options: Partial<HttpServerOptions> = {},
  port = 0,
): Promise<Api> {
  const { certFile, keyFile } = await authority.writeSide(await scratchDir())
  const { side } = await openRig({ certFile, keyFile, ...settings }, { limits: { handshakeMsMax: NEVER_MS } })
  const member = new FakeMember()
  const server = new HttpServer({ member, log, makeSecureServer: side.createServer, ...options })
  onTestFinished(() => server.close(0))
  await server.listen([new URL(`https://127.0.0.1:${port}`), new URL(`http://127.0.0.1:${port}`)])
  const [https, http] = server.addresses() as [URL, URL]
  expect([https.protocol, http.protocol]).toEqual(['https:', 'http:'])
  return { server, member, httpsPort: Number(https.port), httpPort: Number(http.port) }
}

/** A connection that collects what it hears. */
class Talk {
  readonly socket: Socket
  heard = ''

  constructor(socket: Socket) {
    this.socket = socket
    socket.on('data', (chunk: Buffer) => {
      this.heard += chunk.toString('latin1')
    })
    socket.on('error', () => {})
    onTestFinished(() => void socket.destroy())
  }

  static async secure(port: number): Promise<Talk> {
    const { cert, key } = authority.issue()
    const socket: TLSSocket = connectTls({ port, host: '127.0.0.1', ca: authority.cert, cert, key })
    const talk = new Talk(socket)
    await once(socket, 'secureConnect')
    return talk
  }

  /** A plain one that got an answer; undefined if it was refused. Giving up on a slow one would leave it open, holding a place. */
  static async served(port: number): Promise<Talk | undefined> {
    const talk = new Talk(connect({ port, host: '127.0.0.1' }))
    talk.socket.write(requestText('GET', '/version'))
    await eventually('an answer or a refusal', () => talk.heard.includes('etcdserver') || talk.socket.destroyed)
    return talk.socket.destroyed ? undefined : talk
  }

  /** Sends, and waits until what was heard since matches. */
  async ask(bytes: string, pattern: RegExp): Promise<string> {
    this.heard = ''
    this.socket.write(bytes, 'latin1')
    await eventually(`${pattern}`, () => pattern.test(this.heard))
    return this.heard
  }
}

test('a key written over https is read over http', async () => {
  const { httpsPort, httpPort } = await startApi()
  const secure = await Talk.secure(httpsPort)
  const answer = await secure.ask(requestText('PUT', '/v2/keys/a', 'value=1'), /\}\n?$/)
  expect(answer).toMatch(/^HTTP\/1\.1 201 Created\r\n/)
  const plain = new Talk(connect({ port: httpPort, host: '127.0.0.1' }))
  expect(await plain.ask(requestText('GET', '/v2/keys/a'), /\}\n?$/)).toContain('"value":"1"')
})

test('keep-alive requests and a streaming watch work over TLS', async () => {
  const { httpsPort } = await startApi()
  const watcher = await Talk.secure(httpsPort)
  await watcher.ask(requestText('GET', '/v2/keys/a?wait=true&stream=true'), /^HTTP\/1\.1 200[\s\S]*\r\n\r\n/)
  const writer = await Talk.secure(httpsPort)
  for (let value = 1; value <= 3; value++) {
    await writer.ask(requestText('PUT', '/v2/keys/a', `value=${value}`), /\}\n?$/)
  }
  await eventually('three events', () => watcher.heard.match(/"action":"set"/g)?.length === 3)
})

test('a plain HTTP port responds to a TLS handshake with 400', async () => {
  const { httpPort } = await startApi()
  const talk = new Talk(connect({ port: httpPort, host: '127.0.0.1' }))
  const hello = '\x16\x03\x01\x00\x05\x01\x00\x00\x01\x03'
  expect(await talk.ask(hello, /\r\n\r\n/)).toMatch(/^HTTP\/1\.1 400 Bad Request\r\n/)
})

test('a TLS port closes a plain HTTP connection without a response', async () => {
  const { httpsPort } = await startApi()
  const talk = new Talk(connect({ port: httpsPort, host: '127.0.0.1' }))
  talk.socket.write(requestText('GET', '/version'))
  await once(talk.socket, 'close')
  expect(talk.heard).toBe('')
})

test('responds with 400 to non-HTTP bytes inside TLS', async () => {
  const { httpsPort } = await startApi()
  const talk = await Talk.secure(httpsPort)
  expect(await talk.ask('hello\r\n\r\n', /\r\n\r\n/)).toMatch(/^HTTP\/1\.1 400 Bad Request\r\n/)
})

test('a request with a non-ASCII path, which is parsed twice, gets a response under client certificate auth', async () => {
  const folder = await scratchDir()
  const { trustedCaFile } = await authority.writeSide(folder)
  const { httpsPort, member } = await startApi({ trustedCaFile, clientCertAuth: true, allowedHostname: 'localhost' })
  const talk = await Talk.secure(httpsPort)
  const answer = await talk.ask(requestText('PUT', '/v2/keys/\xc3\xa4', 'value=1'), /\r\n\r\n[\s\S]+$/)
  expect(answer).toMatch(/^HTTP\/1\.1 (201|400) /)
  expect(member.holds).toBe(false)
})

test('http and https connections share one connection limit, and free their slot on close', async () => {
  const { httpsPort, httpPort } = await startApi({}, { limits: { connectionsMax: 2 } })
  for (let round = 0; round < 3; round++) {
    // The places of the round before are free once the server has seen those connections end.
    const secure = await eventually('a place', () => Talk.secure(httpsPort))
    const plain = await eventually('another place', () => Talk.served(httpPort))
    await expect(Talk.secure(httpsPort)).rejects.toThrow()
    secure.socket.destroy()
    plain.socket.destroy()
  }
})

test('closing waits neither for handshakes nor for idle connections', async () => {
  const { server, httpsPort } = await startApi()
  const idle = await Talk.secure(httpsPort)
  await idle.ask(requestText('GET', '/version'), /\r\n\r\n/)
  const silent = new Talk(connect({ port: httpsPort, host: '127.0.0.1' }))
  await once(silent.socket, 'connect')
  await server.close(NEVER_MS)
})

describe('one port for http and https', () => {
  test('serves both protocols as it does on separate ports', async () => {
    const { httpsPort, httpPort } = await startApi({}, { hostWhitelist: ['a'] }, await freePort())
    expect(httpsPort).toBe(httpPort)
    const secure = await Talk.secure(httpsPort)
    await secure.ask(requestText('PUT', '/v2/keys/a', 'value=1'), /^HTTP\/1\.1 201 Created\r\n[\s\S]*\}\n?$/)
    const plain = new Talk(connect({ port: httpPort, host: '127.0.0.1' }))
    const get = requestText('GET', '/v2/keys/a').replace(/^Host: .*$/im, 'Host: a')
    expect(await plain.ask(get, /\}\n?$/)).toContain('"value":"1"')
    // A second request on the connection, then one that the parser leaves to a second reading.
    expect(await plain.ask(get, /\}\n?$/)).toContain('"value":"1"')
    expect(await plain.ask(get.replace('/keys/a', '/keys/\xc3\xa4'), /\r\n\r\n[\s\S]+/)).toContain(' 404 ')
    expect(await plain.ask(get.replace('Host: a', 'Host: b'), /\r\n\r\n/)).toContain(' 421 ')
  })

  test('detects the protocol from the first byte, even if that byte arrives alone', async () => {
    const { httpPort } = await startApi({}, {}, await freePort())
    const talk = new Talk(connect({ port: httpPort, host: '127.0.0.1', noDelay: true }))
    const [first = '', ...rest] = requestText('GET', '/version')
    talk.socket.write(first)
    const other = await Talk.secure(httpPort)
    await other.ask(requestText('GET', '/version'), /etcdserver/)
    expect(await talk.ask(rest.join(''), /\}\n?$/)).toContain('etcdserver')
    expect(await talk.ask('hello\r\n\r\n', /\r\n\r\n/)).toMatch(/^HTTP\/1\.1 400 Bad Request\r\n/)
  })

  test('requires a client certificate only from TLS clients', async () => {
    const { trustedCaFile } = await authority.writeSide(await scratchDir())
    const { httpPort } = await startApi({ trustedCaFile, clientCertAuth: true }, {}, await freePort())
    const plain = new Talk(connect({ port: httpPort, host: '127.0.0.1' }))
    expect(await plain.ask(requestText('GET', '/version'), /\}\n?$/)).toContain('etcdserver')
    const stranger = new Talk(connectTls({ port: httpPort, host: '127.0.0.1', ca: authority.cert }))
    stranger.socket.write(requestText('GET', '/version'))
    await eventually('its end', () => stranger.socket.closed)
    expect(stranger.heard).toBe('')
  })

  test('applies the connection limit and the header timeout to connections that have sent nothing', async () => {
    const limits = { connectionsMax: 1, headersMsMax: 300, timeoutCheckIntervalMs: 20 }
    const { httpPort } = await startApi({}, { limits }, await freePort())
    const silent = new Talk(connect({ port: httpPort, host: '127.0.0.1' }))
    await once(silent.socket, 'connect')
    const second = new Talk(connect({ port: httpPort, host: '127.0.0.1' }))
    await once(second.socket, 'close')
    await eventually('an answer', () => silent.heard !== '')
    expect(silent.heard).toMatch(/^HTTP\/1\.1 408 Request Timeout\r\n/)
    await eventually('the place', () => Talk.served(httpPort))
  })

  test('the main server takes the port over from the loading server, which still serves its earlier connections', async () => {
    const { certFile, keyFile } = await authority.writeSide(await scratchDir())
    const { side } = await openRig({ certFile, keyFile })
    const loading = { phase: 'reading', rows: 0, share: 0, message: 'loading' } as const
    const early = new LoadingServer({
      ...{ log, limits: {}, hostWhitelist: [], makeSecureServer: side.createServer, name: 'a', version: '2.0.0' },
      getProgress: () => loading,
    })
    onTestFinished(() => early.close())
    const port = await freePort()
    await early.clients.listen([new URL(`https://127.0.0.1:${port}`), new URL(`http://127.0.0.1:${port}`)])
    const [asks, silent] = [0, 1].map(() => new Talk(connect({ port, host: '127.0.0.1' }))) as [Talk, Talk]
    await Promise.all([once(asks.socket, 'connect'), once(silent.socket, 'connect')])
    // They were accepted, since those who come later are answered.
    const first = await Talk.secure(port)
    await first.ask(requestText('GET', '/health'), /LOADING/)

    const server = new HttpServer({ member: new FakeMember(), log, makeSecureServer: side.createServer })
    onTestFinished(() => server.close(0))
    await server.takeOver(early)
    expect(server.addresses().map(({ protocol }) => protocol)).toEqual(['https:', 'http:'])
    for (const talk of [await Talk.secure(port), new Talk(connect({ port, host: '127.0.0.1' }))]) {
      await talk.ask(requestText('PUT', '/v2/keys/a', 'value=1'), /^HTTP\/1\.1 20/)
    }
    await asks.ask(requestText('GET', '/v2/keys/a'), /"errorCode":301/)
    await server.close(NEVER_MS)
    await eventually('the end of the silent', () => silent.socket.closed)
  })

  test('closing the server does not wait for idle connections or for those that have sent nothing', async () => {
    const { server, httpPort } = await startApi({}, {}, await freePort())
    const idle = new Talk(connect({ port: httpPort, host: '127.0.0.1' }))
    await idle.ask(requestText('GET', '/version'), /etcdserver/)
    const silent = new Talk(connect({ port: httpPort, host: '127.0.0.1' }))
    await once(silent.socket, 'connect')
    await server.close(NEVER_MS)
  })
})
