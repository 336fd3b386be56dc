/**
 * Helpers for tests that compare the fast path with `node:http`: random requests, normalized responses, and a server that reports which
 * path handled a request.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Server } from 'node:net'
import { onTestFinished } from 'vitest'
import { HttpServer, type HttpServerOptions } from '../../src/http/server.ts'
import type { Prng } from '../sim/prng.ts'
import { TestAuthority } from './certificates.ts'
import { FakeMember } from './fake-member.ts'
import { freePort } from './free-port.ts'
import { parseAnswer, RawConnection } from './raw-http.ts'
import { scratchDir } from './scratch.ts'
import { openRig } from './tls-rig.ts'

/** Nobody has a use for it, but a header that comes twice leaves the connection to `node:http`. */
export const NOT_PLAIN = ['X-Other: 1', 'X-Other: 2']

export const authority = new TestAuthority()

/** `shared port`: without TLS, at a port that also speaks it. `certificates`: TLS, and clients show who they are. */
export type Transport = 'tcp' | 'shared port' | 'tls' | 'certificates'

export interface BothWays {
  readonly member: FakeMember
  readonly server: HttpServer
  readonly port: number
  /** Requests that `node:http` has read. */
  readonly ordinary: { count: number }
  /** @param cn In the client's certificate, where one is asked for. */
  connect(cn?: string): Promise<RawConnection>
}

/** A server on a fake member. It ends with the test, and so do its connections. */
export async function startBothWays(transport: Transport, options: Partial<HttpServerOptions> = {}): Promise<BothWays> {
  const clientCertAuth = transport === 'certificates'
  const { certFile, keyFile, trustedCaFile } = await authority.writeSide(await scratchDir())
  const { side } = await openRig({ certFile, keyFile, ...(clientCertAuth ? { trustedCaFile, clientCertAuth } : {}) })
  const member = new FakeMember()
  const log = { debug() {}, info() {}, warn() {}, error() {} }
  const server = new HttpServer({ member, log, makeSecureServer: side.createServer, clientCertAuth, ...options })
  onTestFinished(() => server.close(0))
  const isSecure = transport === 'tls' || clientCertAuth
  const schemes = transport === 'shared port' ? ['http', 'https'] : [isSecure ? 'https' : 'http']
  const wanted = transport === 'shared port' ? await freePort() : 0
  await server.listen(schemes.map((scheme) => new URL(`${scheme}://127.0.0.1:${wanted}`)))
  const port = Number(server.addresses()[0]?.port)
  const ordinary = { count: 0 }
  const count = (message: unknown): void => {
    if ((message as { server: Server }).server.address()?.port === port) ordinary.count += 1
  }
  subscribe('http.server.request.start', count)
  onTestFinished(() => void unsubscribe('http.server.request.start', count))
  const connect = async (cn = 'stranger'): Promise<RawConnection> => {
    const { cert, key } = clientCertAuth ? authority.issue({ cn }) : { cert: undefined, key: undefined }
    const connection = await (isSecure
      ? RawConnection.openSecure(port, { ca: authority.cert, cert, key })
      : RawConnection.open(port))
    onTestFinished(() => connection.close())
    return connection
  }
  return { member, server, port, ordinary, connect }
}

export function pick<T>(random: Prng, all: readonly T[]): T {
  return all[random.below(all.length)] as T
}

export function drawRequest(random: Prng): readonly [method: string, target: string, body: string | undefined] {
  if (random.below(10) === 0) {
    const renewal = { keys: pick(random, [['/a', '/b'], ['/d/a'], ['/b'], [''], [1]]), ttl: pick(random, [4, 4, 0]) }
    return pick(random, [
      ['POST', '/muster/v1/renew', JSON.stringify(renewal)],
      ['POST', '/muster/v1/renew', JSON.stringify(renewal).slice(random.below(2))],
      ['GET', pick(random, ['/version', '/v2/keys//a', '/muster/v1/events?key=', '/muster/v1/events?x=1']), undefined],
    ])
  }
  const method = pick(random, ['GET', 'GET', 'PUT', 'PUT', 'POST', 'DELETE'])
  const path = pick(random, [
    '',
    '/',
    '/a',
    '/b',
    '/d',
    '/d/a',
    '/d/b/',
    '/_h',
    '/%C3%A9',
    '/x y'.replace(' ', '+'),
    '/none',
  ])
  const query = pick(random, [
    '',
    '',
    '',
    '?recursive=true',
    '?dir=true',
    '?quorum=true',
    '?sorted=x',
    '?recursive=true&sorted=true',
    '?ttl=3',
    '?ttl=5&dir=true&prevExist=true',
    '?prevExist=true',
    '?prevValue=v',
    '?noValueOnSuccess=true',
    '?%zz',
  ])
  const value = pick(random, [
    'v',
    '',
    'w%20%C3%A9',
    '<&>',
    'x'.repeat(1500),
    'y'.repeat(3000),
    'z'.repeat(15_000),
    'q'.repeat(70_000),
  ])
  const isRead = method === 'GET' || method === 'DELETE'
  return [method, `/v2/keys${path}${query}`, isRead || random.float() < 0.1 ? undefined : `value=${value}`]
}

const HEADERS = [
  ...[
    'Accept-Language: *',
    'Accept-Language: de',
    'Sec-Fetch-Mode: cors',
    'Sec-Fetch-Site: cross-site',
    'Origin: http://b',
  ],
  ...[
    'User-Agent: Mozilla/5.0',
    'traceparent: 00-1',
    '__proto__: 1',
    'X-Empty: ',
    'TE: trailers',
    'Trailer: X',
    'Range: bytes=0-1',
  ],
  ...[
    'X-Muster-Login: explain',
    'Connection:  Keep-Alive ',
    'Keep-Alive: timeout=1',
    'Content-Encoding: gzip',
    'Upgrade: h2c',
  ],
  ...[
    'Content-Type: application/x-www-form-urlencoded;charset=UTF-8',
    'Content-Type: application/json',
    'Content-Type: a;',
  ],
  'Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c',
]

export function drawHeaders(random: Prng): string[] {
  return Array.from({ length: random.below(3) }, () => pick(random, HEADERS))
}

/** Head and text without what may differ: the date, and where chunks end. Long runs are shortened, for the eye. */
export function comparable(answer: string): string {
  const head = answer.slice(0, answer.indexOf('\r\n\r\n')).replace(/\r\nDate: [^\r]*/, '\r\nDate:')
  return `${head}\n${parseAnswer(answer).body}`.replace(/(.)\1{50,}/g, (run, char) => `${char}*${run.length}`)
}
