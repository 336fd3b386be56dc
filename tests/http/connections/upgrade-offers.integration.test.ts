/** Tests that an `Upgrade` header is ignored, and that later requests get responses wherever the packet boundaries fall. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { serveStatus } from '../../../src/agents/status-server.ts'
import { ConsoleServer } from '../../../src/server/console-proxy/console-server.ts'
import { ProxyServer } from '../../../src/server/proxy/proxy-server.ts'
import { Prng } from '../../sim/prng.ts'
import { type BothWays, startBothWays, type Transport } from '../../support/both-ways.ts'
import { parseAnswer, RawConnection } from '../../support/raw-http.ts'
import { scratchDir } from '../../support/scratch.ts'
import { SEED, sized } from '../../support/search.ts'

const SILENT = { debug() {}, info() {}, warn() {}, error() {} }
const H2C = 'Connection: Upgrade, HTTP2-Settings\r\nHTTP2-Settings: AAEAAEAAAAIAAAAB\r\nUpgrade: h2c\r\n'
const WEBSOCKET = 'Connection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n'
const FORM = 'Content-Type: application/x-www-form-urlencoded\r\n'
const BODIES = [
  ['', ''],
  ['Content-Length: 7\r\n', 'value=1'],
  ['Transfer-Encoding: chunked\r\n', '7\r\nvalue=1\r\n0\r\n\r\n'],
] as const

interface Target {
  /** In front of the paths of a member. */
  readonly base: string
  connect(): Promise<RawConnection>
}

/** Authentication is enabled, and guests have no rights. */
async function startMember(transport: Transport, cors?: '*'): Promise<BothWays & Target> {
  const ways = await startBothWays(transport, cors === undefined ? {} : { cors })
  ways.member.apply({ kind: 'auth', prevAuthIndex: 0, puts: [{ key: 'enabled', value: 'true' }] })
  return { ...ways, base: '' }
}

function targetAt(url: URL | undefined, base: string): Target {
  const connect = async (): Promise<RawConnection> => {
    const connection = await RawConnection.open(Number(url?.port))
    onTestFinished(() => connection.close())
    return connection
  }
  return { base, connect }
}

async function startProxy(): Promise<Target> {
  const { port } = await startMember('tcp')
  const proxy = new ProxyServer({
    isReadonly: false,
    peerUrls: ['http://127.0.0.1:1'],
    failureWaitMs: 0,
    refreshIntervalMs: 60_000,
    dialTimeoutMs: 10_000,
    writeTimeoutMs: 10_000,
    readTimeoutMs: 0,
    responseTimeoutMs: 10_000,
    probeMs: 10_000,
    fetchMemberList: async () => ({ members: [{ peerURLs: [], clientURLs: [`http://127.0.0.1:${port}`] }] }),
    saveCluster: () => {},
    log: SILENT,
  })
  onTestFinished(() => proxy.close(0))
  await proxy.listen([new URL('http://127.0.0.1:0')])
  return targetAt(proxy.addresses()[0], '')
}

async function startConsole(): Promise<Target> {
  const { port } = await startMember('tcp')
  const clusters = [{ name: 'one', endpoints: [`http://127.0.0.1:${port}`] }]
  const server = new ConsoleServer({ clusters, folder: await scratchDir(), tls: {}, log: SILENT })
  onTestFinished(() => server.close())
  return targetAt(await server.listen('127.0.0.1', 0), '/clusters/one')
}

function head(methodAndPath: string, headers: string): string {
  return `${methodAndPath} HTTP/1.1\r\nHost: 127.0.0.1\r\n${headers}\r\n`
}

/** Sends packets that the server reads one by one. Returns the statuses of up to `count` responses, and `closed` if the connection ends. */
async function play(target: Target, packets: readonly string[], count: number): Promise<string> {
  const connection = await target.connect()
  const other = await target.connect()
  for (const packet of packets) {
    connection.send(packet)
    // The server has read the packet once it answers a later one.
    await other.send(head(`GET ${target.base}/version`, '')).answer()
  }
  other.close()
  const statuses: string[] = []
  while (statuses.length < count) {
    const { status, headers } = parseAnswer(await connection.answer())
    statuses.push(`${status}`)
    if (headers['connection'] !== 'close') continue
    await connection.untilClosed()
    statuses.push('closed')
    break
  }
  connection.close()
  return statuses.join(' ')
}

describe.for([
  ['a member', () => startMember('tcp')],
  ['a member without the fast path', () => startMember('tcp', '*')],
  ['a member with TLS', () => startMember('tls')],
  ['a member with TLS and without the fast path', () => startMember('tls', '*')],
  ['a member whose port also speaks TLS', () => startMember('shared port')],
  ['a proxy', startProxy],
  ['a console server', startConsole],
] as const)('Upgrade requests sent to %s', ([, start]) => {
  test(`the response is the same as without the Upgrade header, wherever the bytes are split (seed ${SEED})`, async () => {
    const target = await start()
    const { base } = target
    const random = new Prng(SEED)
    const refused = [
      'PUT /nowhere',
      `PUT ${base}/v1/kv/a`,
      `PUT ${base}/version`,
      `PUT ${base}/v2/auth/users/al`,
      `PUT ${base}/v2/keys/a`,
    ]
    for (const request of refused) {
      for (const [framing, body] of BODIES) {
        const textWith = (offer: string): string =>
          head(request, offer + FORM + framing) + body + head(`GET ${base}/version`, offer)
        const expected = await play(target, [textWith('')], 2)
        for (const offer of sized([H2C], [H2C, WEBSOCKET])) {
          const text = textWith(offer)
          const headEnd = text.indexOf('\r\n\r\n') + 4
          const everywhere = Array.from(text, (_, at) => at)
          for (const at of sized([0, headEnd, random.below(text.length)], everywhere)) {
            const packets = [text.slice(0, at), text.slice(at)].filter((packet) => packet !== '')
            expect(await play(target, packets, 2), JSON.stringify(packets)).toBe(expected)
          }
        }
      }
    }
  })

  test('every pipelined request with an Upgrade header gets a response', async () => {
    const target = await start()
    const pair = head(`GET ${target.base}/version`, H2C) + head('GET /nowhere', WEBSOCKET)
    expect(await play(target, [pair.repeat(50)], 100)).toBe(Array(50).fill('200 404').join(' '))
  })

  test('an unsupported transfer encoding gets the same response as without the Upgrade header', async () => {
    const target = await start()
    const path = `POST ${target.base}/v2/members`
    const next = head('GET /version', H2C)
    const encoded = head(path, `${H2C}Transfer-Encoding: gzip, chunked\r\n`)
    const withoutOffer = await play(target, [encoded.replace(H2C, ''), `0\r\n\r\n${next}`], 2)
    expect(await play(target, [encoded, `0\r\n\r\n${next}`], 2)).toBe(withoutOffer)
  })

  test('the server returns 400 and closes if the bytes after an Upgrade request are not HTTP', async () => {
    const target = await start()
    const chunked = head(`PUT ${target.base}/v2/keys/a`, `${H2C}${FORM}Transfer-Encoding: chunked\r\n`)
    for (const [first, second] of [
      [head('GET /nowhere', H2C), '\0\0\0'],
      [chunked, 'no chunk\r\n'],
    ] as const) {
      const connection = (await target.connect()).send(first)
      if (first !== chunked) await connection.answer()
      expect(await connection.send(second).untilClosed()).toMatch(/^HTTP\/1.1 400 /)
    }
  })
})

test('an Upgrade request with an oversized body gets 413, and the connection closes', async () => {
  const target = { ...(await startBothWays('tcp')), base: '' }
  const body = 'x'.repeat(2 * 1024 * 1024)
  const packets = [
    head('POST /v2/members', `${H2C}Content-Type: application/json\r\nContent-Length: ${body.length}\r\n`),
    body + head('GET /version', H2C),
  ]
  expect(await play(target, packets, 2)).toBe('413 closed')
})

test("an agent's status server responds to the request that follows a rejected Upgrade request", async () => {
  const server = await serveStatus({ host: '127.0.0.1', port: 0 }, { status: () => '{}' })
  onTestFinished(() => server.close())
  const target = targetAt(new URL(`http://127.0.0.1:${server.port}`), '')
  const packets = [head('POST /nowhere', `${H2C}Content-Length: 5\r\n`), `hello${head('GET /status', H2C)}`]
  expect(await play(target, packets, 2)).toBe('404 200')
})
