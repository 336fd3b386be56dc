/** Tests a proxy in front of fake upstream servers or a real key space: request forwarding, and failover to another member. */

import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { type AddressInfo, createServer as createTcpServer } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { cpuMs } from '../../support/cpu-time.ts'
import { eventually, NEVER_MS } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { startHttp } from '../../support/http-member.ts'
import { endpoints, proxyFor } from '../../support/proxy-rig.ts'
import { exchange, RawConnection } from '../../support/raw-http.ts'
import { startOfCluster, startSecureOdd } from '../../support/secure-odd-server.ts'

type Handler = (request: IncomingMessage, response: ServerResponse) => unknown

interface Upstream {
  readonly url: string
  readonly asked: string[]
  close(): void
}

/** A member with TLS that wants a token. */
async function upstream(handler: Handler): Promise<Upstream> {
  const { stop, ...server } = await startSecureOdd(handler)
  return { ...server, close: stop }
}

async function ask(url: string, init?: RequestInit) {
  const reply = await fetch(url, init)
  return { status: reply.status, headers: reply.headers, text: await reply.text() }
}

describe('request forwarding', () => {
  test("accepts a browser write under the proxy's host name, but rejects other origins and unknown hosts", async () => {
    const member = await startHttp()
    onTestFinished(() => member.close())
    const options = { ownNames: ['proxy.test'], defaultAuthorization: undefined }
    const { port } = new URL((await proxyFor([`http://127.0.0.1:${member.port}`], options)).url)
    const statusOf = async (host: string, origin: string): Promise<string> => {
      const head = `Host: ${host}\r\nOrigin: http://${origin}\r\nContent-Length: 0\r\nConnection: close`
      return (await exchange(Number(port), `PUT /v2/keys/k?value=1 HTTP/1.1\r\n${head}\r\n\r\n`)).slice(9, 12)
    }
    expect(await statusOf('proxy.test', 'proxy.test')).toBe('201')
    expect(await statusOf('proxy.test', 'other.test')).toBe('403')
    expect(await statusOf('other.test', 'other.test')).toBe('421')
  })

  test("forwards any method, path and body, and returns the member's response unchanged", async () => {
    const member = await upstream(async (request, response) => {
      const chunks: Buffer[] = []
      for await (const chunk of request) chunks.push(chunk as Buffer)
      response.writeHead(418, 'Short and stout', ['X-Etcd-Index', '7', 'X-etcd-oDD', 'a'])
      response.end(`${request.headers['x-forwarded-for']} ${request.headers['host']} ${Buffer.concat(chunks)}`)
    })
    const { url } = await proxyFor([member.url])
    const put = await ask(`${url}/v2/keys/a?x=%20`, { method: 'PUT', body: 'value=1' })
    expect([put.status, put.headers.get('x-etcd-index'), put.text]).toEqual([
      418,
      '7',
      `127.0.0.1 ${new URL(url).host} value=1`,
    ])
    await ask(`${url}/else/where`, { method: 'DELETE' })
    await ask(url, { method: 'OPTIONS' })
    expect(member.asked).toEqual(['PUT /v2/keys/a?x=%20', 'DELETE /else/where', 'OPTIONS /'])
  })

  test('forwards a large body completely, with its Content-Length', async () => {
    const member = await upstream(async (request, response) => {
      let bytes = 0
      for await (const chunk of request) bytes += (chunk as Buffer).length
      response.end(`${request.headers['content-length']} ${bytes}`)
    })
    const { url } = await proxyFor([member.url])
    const body = Buffer.alloc(3_000_001, 'x')
    expect((await ask(`${url}/v2/keys/a`, { method: 'PUT', body })).text).toBe('3000001 3000001')
  })

  test('streams the headers and events of a watch immediately, and cancels it when the client disconnects', async () => {
    const http = await startHttp()
    onTestFinished(() => http.close())
    const { url } = await proxyFor([`http://127.0.0.1:${http.port}`])
    const leave = new AbortController()
    const reply = await fetch(`${url}/v2/keys/w?wait=true&stream=true`, { signal: leave.signal })
    expect(reply.headers.get('x-etcd-index')).toBe('1')
    const reader = (reply.body as ReadableStream<Uint8Array>).getReader()
    for (const value of ['a', 'b']) {
      await ask(`${url}/v2/keys/w`, { method: 'PUT', body: new URLSearchParams({ value }) })
      expect(Buffer.from((await reader.read()).value ?? []).toString()).toContain(`"value":"${value}"`)
    }
    expect(http.member.store.watchers.count).toBe(1)
    leave.abort()
    await eventually('the watch to end', () => http.member.store.watchers.count === 0)
  })

  test('applies backpressure instead of buffering a large response for a client that does not read', async () => {
    let sent = 0
    const member = await upstream((_request, response) => {
      const chunk = Buffer.alloc(1024 * 1024)
      const push = (): void => {
        sent += 1
        if (sent > 80) response.end()
        else if (response.write(chunk)) push()
        else response.once('drain', push)
      }
      push()
    })
    const { url } = await proxyFor([member.url])
    const reply = await fetch(`${url}/v2/keys/a`)
    let before = -1
    let still = 0
    // Buffers of three sockets and two processes fill, and then nothing moves.
    await eventually('the member to be held up', () => {
      still = sent === before ? still + 1 : 0
      before = sent
      return sent > 0 && still > 30
    })
    expect(sent).toBeLessThan(60)
    expect((await reply.arrayBuffer()).byteLength).toBe(80 * 1024 * 1024)
  }, 60_000)
})

describe('failover when a member is unavailable', () => {
  test('retries a write on the next member if it never reached the first, and then skips the failed member', async () => {
    const gone = `http://127.0.0.1:${await freePort()}`
    const member = await upstream((_request, response) => response.end('here'))
    const { url, lines } = await proxyFor([gone, member.url])
    expect(await endpoints(url, 2)).toEqual([gone, member.url])
    for (let at = 0; at < 5; at++) {
      expect((await ask(`${url}/v2/keys/a`, { method: 'PUT', body: 'value=1' })).text).toBe('here')
    }
    expect(member.asked).toHaveLength(5)
    expect(lines.filter((line) => line.includes('could not be reached'))).toHaveLength(1)
    expect(await endpoints(url, 1)).toEqual([member.url])
  })

  test('skips a member that cannot verify the login, but only for that request', async () => {
    const unsure = await upstream((_request, response) =>
      response.writeHead(500, ['X-Muster-Login', 'unconfirmed']).end('cut off'),
    )
    const member = await upstream((_request, response) => response.end('here'))
    const [both, alone] = [await proxyFor([unsure.url, member.url]), await proxyFor([unsure.url])]
    const post = async ({ url }) => (await ask(`${url}/v2/keys/a`, { method: 'POST', body: 'value=1' })).text
    expect([await post(both), await post(alone)]).toEqual(['here', 'cut off'])
    expect(await endpoints(both.url, 2)).toContain(unsure.url)
  })

  test('retries a read on another member, but not a write that may have been delivered', async () => {
    const broken = [
      await upstream((request) => request.destroy()),
      await upstream((request) => request.destroy()),
    ] as const
    const { url } = await proxyFor(broken.map((one) => one.url))
    const put = await ask(`${url}/v2/keys/a`, { method: 'PUT', body: 'value=1' })
    expect([put.status, put.text]).toEqual([502, '{"message":"httpproxy: unable to get response from 1 endpoint(s)"}'])
    expect([broken[0].asked.length, broken[1].asked.length]).toEqual([1, 0])

    const others = [
      await upstream((request) => request.destroy()),
      await upstream((request) => request.destroy()),
    ] as const
    const second = await proxyFor(others.map((one) => one.url))
    const get = await ask(`${second.url}/v2/keys/a`)
    expect([get.status, get.text]).toEqual([502, '{"message":"httpproxy: unable to get response from 2 endpoint(s)"}'])
    expect([others[0].asked.length, others[1].asked.length]).toEqual([1, 1])
    const none = await ask(`${second.url}/v2/keys/a`)
    expect([none.status, none.text]).toEqual([503, '{"message":"httpproxy: zero endpoints currently available"}'])
  })

  test("aborts the client's response when the member's response breaks off", async () => {
    const member = await upstream((_request, response) => {
      response.write('half')
      setImmediate(() => response.destroy())
    })
    const { url } = await proxyFor([member.url])
    await expect(ask(`${url}/v2/keys/a`)).rejects.toThrow()
  })

  test('returns 502 after --proxy-write-timeout when the member does not read the request', async () => {
    const sockets = new Set<import('node:net').Socket>()
    const deaf = createTcpServer((socket) => {
      sockets.add(socket.pause().on('error', () => {}))
    }).listen(0, '127.0.0.1')
    await once(deaf, 'listening')
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy()
      deaf.close()
    })
    const { url } = await proxyFor([`http://127.0.0.1:${(deaf.address() as AddressInfo).port}`], { writeTimeoutMs: 50 })
    const body = Buffer.alloc(9_000_000)
    expect((await ask(`${url}/v2/keys/a`, { method: 'PUT', body })).status).toBe(502)
  })

  test('returns 502 after --proxy-read-timeout when the member does not respond', async () => {
    const member = await upstream(() => {})
    const { url } = await proxyFor([member.url], { readTimeoutMs: 100, responseTimeoutMs: 600_000 })
    expect((await ask(`${url}/v2/keys/a`)).status).toBe(502)
  })
})

describe('member list refresh', () => {
  test('fails requests while no members are known, then retries the lookup and saves the list', async () => {
    const member = await upstream((_request, response) => response.end('here'))
    let answers = 0
    const list: ProxyServerOptions['fetchMemberList'] = async () => {
      answers += 1
      if (answers === 1) throw new Error('nobody there')
      return { members: [{ peerURLs: ['http://10.0.0.7:2380'], clientURLs: [member.url] }] }
    }
    const { url, remembered } = await proxyFor([], { fetchMemberList: list })
    expect((await ask(`${url}/v2/keys/a`)).text).toBe('{"message":"httpproxy: zero endpoints currently available"}')
    await endpoints(url, 1)
    expect((await ask(`${url}/v2/keys/a`)).text).toBe('here')
    expect(remembered).toEqual([['http://10.0.0.7:2380']])
  })

  test('follows a membership change, and queries the newly learned peer URLs afterwards', async () => {
    const [old, young] = [
      await upstream((_, response) => response.end('old')),
      await upstream((_, r) => r.end('young')),
    ]
    const asked: string[] = []
    const list: ProxyServerOptions['fetchMemberList'] = async (peerUrl) => {
      asked.push(peerUrl)
      const isFirst = asked.length === 1
      return { members: [{ peerURLs: ['http://10.0.0.2:2380'], clientURLs: [isFirst ? old.url : young.url] }] }
    }
    const { url } = await proxyFor([], { fetchMemberList: list, refreshIntervalMs: 20 })
    await eventually('the new member to be asked', async () => (await ask(`${url}/v2/keys/a`)).text === 'young')
    expect(asked.slice(0, 2)).toEqual(['http://10.0.0.1:2380', 'http://10.0.0.2:2380'])
  })
})

describe('responses and limits of the proxy itself', () => {
  test('a read-only proxy returns 501 for every method except GET', async () => {
    const member = await upstream((_request, response) => response.end('here'))
    const { url } = await proxyFor([member.url], { isReadonly: true })
    for (const method of ['PUT', 'POST', 'DELETE', 'HEAD', 'OPTIONS']) {
      const answer = await ask(`${url}/v2/keys/a`, { method })
      expect([method, answer.status, answer.text]).toEqual([method, 501, ''])
    }
    expect((await ask(`${url}/v2/keys/a`)).text).toBe('here')
  })

  test("serves its endpoint list in etcd's format, and its own metrics", async () => {
    const member = await upstream((_request, response) => response.end('here'))
    const { url } = await proxyFor([member.url])
    const shown = await ask(`${url}/v2/config/local/proxy`)
    expect([shown.status, shown.headers.get('content-type'), shown.text]).toEqual([
      200,
      'text/plain; charset=utf-8',
      `{"endpoints":["${member.url}"]}\n`,
    ])
    expect((await ask(`${url}/v2/config/local/proxy`, { method: 'PUT' })).status).toBe(405)
    await ask(`${url}/v2/keys/a`)
    expect((await ask(`${url}/metrics`)).text).toContain('etcd_proxy_requests_total{method="GET"} 1')
    expect(member.asked).toEqual(['GET /v2/keys/a'])
  })

  test("passes on the member's CORS headers, and adds its own only if the member sends none", async () => {
    const open = await upstream((_request, response) => {
      response.setHeader('Access-Control-Allow-Origin', 'http://member')
      response.end()
    })
    const closed = await upstream((_request, response) => response.end())
    const first = await proxyFor([open.url], { cors: '*' })
    const second = await proxyFor([closed.url], { cors: '*' })
    expect((await ask(first.url)).headers.get('access-control-allow-origin')).toBe('http://member')
    expect((await ask(second.url)).headers.get('access-control-allow-origin')).toBe('*')
  })

  test('returns 413 for an oversized body, and 503 when the total body buffer limit is exceeded', async () => {
    const member = await upstream((_request, response) => response.end('here'))
    const { url } = await proxyFor([member.url], { limits: { bodyBytesMax: 1000, bodiesBytesMax: 500 } })
    const put = (bytes: number) => ask(`${url}/v2/keys/a`, { method: 'PUT', body: 'x'.repeat(bytes) })
    expect(await put(1001)).toMatchObject({
      status: 413,
      text: '{"message":"httpproxy: failed to read request body: body too large"}',
    })
    expect((await put(501)).status).toBe(503)
    for (let at = 0; at < 3; at++) expect((await put(500)).status).toBe(200)
  })

  test('forwards pipelined requests of one connection one at a time', async () => {
    const held: ServerResponse[] = []
    const member = await upstream((_request, response) => held.push(response))
    const { url } = await proxyFor([member.url], { limits: { connectionsMax: 3 } })
    const connection = await RawConnection.open(Number(new URL(url).port))
    onTestFinished(() => connection.close())
    const paths = ['/a', '/b', '/c', '/d']
    for (const path of paths) connection.send(`DELETE ${path} HTTP/1.1\r\nHost: a\r\n\r\n`)
    for (let count = 1; count <= paths.length; count++) {
      await eventually('the next request to arrive', () => held.length === count)
      // Others are served meanwhile.
      expect(await (await fetch(`${url}/metrics`)).text()).toContain('muster_proxy_requests_in_flight 1\n')
      expect(member.asked).toEqual(paths.slice(0, count).map((path) => `DELETE ${path}`))
      held[count - 1]?.end(`answer ${count}`)
    }
    for (let count = 1; count <= paths.length; count++) {
      expect(await connection.answer()).toMatch(new RegExp(`^HTTP/1.1 200 [^]*answer ${count}`))
    }
  })

  test('closes a connection that exceeds the connection limit', async () => {
    const { url } = await proxyFor([], { limits: { connectionsMax: 1 } })
    const { port } = new URL(url)
    const first = await RawConnection.open(Number(port))
    onTestFinished(() => first.close())
    await first.send('GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n').until('an answer', (text) => text.includes('200 OK'))
    await (await RawConnection.open(Number(port))).untilClosed()
  })
})

test('checking for a watch stays fast for a URL with 15,000 question marks', async () => {
  const member = await upstream((_request, response) => response.end('there'))
  const { url } = await proxyFor([member.url])
  const began = cpuMs()
  for (let round = 0; round < 6; round++)
    expect((await ask(`${url}/v2/keys/a${'?'.repeat(15_000)}`)).text).toBe('there')
  expect(cpuMs() - began).toBeLessThan(1500)
})

describe('proxy shutdown', () => {
  test.each(['wait=true', 'quorum=false&wait=1&stream=true'])(
    'ends watches (%s) immediately without logging a member failure',
    async (query) => {
      const member = await startHttp()
      onTestFinished(() => member.close())
      const { url, proxy, lines } = await proxyFor([`http://127.0.0.1:${member.port}`])
      const watch = await fetch(`${url}/v2/keys/a?${query}`)
      const ended = expect(watch.text()).rejects.toThrow()
      await proxy.close(NEVER_MS)
      await ended
      expect(lines.filter((line) => line.includes('could not be reached'))).toEqual([])
    },
  )

  test('lets other requests finish, and logs no member failure for requests that it aborts', async () => {
    const held: ServerResponse[] = []
    const member = await upstream((_request, response) => held.push(response))
    const { url, proxy, lines } = await proxyFor([member.url])
    const answer = ask(`${url}/v2/keys/a?wait=false`)
    await eventually('it to arrive', () => held.length === 1)
    const closed = proxy.close(NEVER_MS)
    held[0]?.end('late')
    expect((await answer).text).toBe('late')
    await closed

    const second = await proxyFor([member.url])
    const cut = expect(ask(`${second.url}/v2/keys/b`)).rejects.toThrow()
    await eventually('it to arrive', () => held.length === 2)
    await second.proxy.close(0)
    await cut
    expect([...lines, ...second.lines].filter((line) => line.includes('could not be reached'))).toEqual([])
  })
})

describe('members that loop back or hang', () => {
  test("returns 502 and logs it once when a member advertises the proxy's own address", async () => {
    const port = await freePort()
    const own = `http://127.0.0.1:${port}`
    const { proxy, lines } = await proxyFor([own])
    await proxy.listen([new URL(own)])
    const { status } = await ask(`${own}/v2/keys/a`)
    expect(status).toBe(502)
    expect((await ask(`${own}/v2/keys/a`, { method: 'PUT' })).status).toBeGreaterThanOrEqual(502)
    expect(lines.filter((line) => line.includes('leads to this proxy'))).toHaveLength(1)
  })

  test('a read fails over from a hanging member, but watches have no response timeout', async () => {
    const hangs = await upstream(() => {})
    const answers = await upstream((_, response) => response.end('here'))
    const { url } = await proxyFor([hangs.url, answers.url], { responseTimeoutMs: 100 })
    expect(await ask(`${url}/v2/keys/a`)).toMatchObject({ status: 200, text: 'here' })
    const held: ServerResponse[] = []
    const watched = await upstream((_, response) => held.push(response))
    const other = await proxyFor([watched.url], { responseTimeoutMs: 100 })
    const watches = ['v2/keys/a?wait=true', 'v1/health/service/web?index=7'].map((path) => ask(`${other.url}/${path}`))
    await eventually('both watches', () => held.length === 2)
    // A read that began later times out, so the watches have outlasted that limit.
    const { url: later } = await proxyFor([hangs.url, answers.url], { responseTimeoutMs: 100 })
    expect(await ask(`${later}/v2/keys/a`)).toMatchObject({ status: 200, text: 'here' })
    for (const response of held) response.end('event')
    for (const watch of await Promise.all(watches)) expect(watch).toMatchObject({ status: 200, text: 'event' })
  })
})

describe('health probes of a member that starts to hang', () => {
  /** A proxy whose first member holds all requests, and whose probes it answers until `hang` is called. */
  async function rig(probed: Handler = () => {}) {
    let isHanging = false
    const held: ServerResponse[] = []
    const first = await upstream((request, response) => {
      if (request.url === '/health') return isHanging ? probed(request, response) : response.end()
      if (request.url?.includes('wait=true')) response.flushHeaders()
      return held.push(response)
    })
    const second = await upstream((_, response) => response.end('second'))
    // Only probes can move this proxy. The second member is not known until the first holds what it should.
    const clientURLs = [first.url]
    const list = async () => ({ members: [{ peerURLs: [], clientURLs: [...clientURLs] }] })
    const options = {
      fetchMemberList: list,
      refreshIntervalMs: 10,
      probeMs: 200,
      responseTimeoutMs: 600_000,
      failureWaitMs: 0,
    }
    const { url, lines } = await proxyFor([], options)
    await endpoints(url, 1)
    const hang = async (requests: number): Promise<void> => {
      await eventually('the requests to arrive', () => held.length === requests)
      isHanging = true
      clientURLs.push(second.url)
    }
    return { url, lines, held, second, hang }
  }

  test('the proxy switches to another member without any client request, and does not switch back', async () => {
    const { url, lines, held, hang } = await rig()
    await hang(0)
    await eventually('it to be left', () => lines.some((line) => line.includes('fails its health checks')))
    expect((await ask(`${url}/v2/keys/a`, { method: 'PUT' })).text).toBe('second')
    expect(held).toEqual([])
  })

  test.each<[string, Handler]>([
    ['is frozen', () => {}],
    ['is cut off from the others', (_, response) => response.writeHead(503).end()],
  ])('when the member %s, watches are closed, reads fail over, and writes are not resent', async (_, probed) => {
    const { url, held, second, hang } = await rig(probed)
    const write = ask(`${url}/v2/keys/written`, { method: 'PUT' })
    await eventually('the write to arrive', () => held.length === 1)
    const watch = expect((await fetch(`${url}/v2/keys/a?wait=true`)).text()).rejects.toThrow()
    const read = ask(`${url}/v2/keys/a`)
    await hang(3)
    await watch
    expect((await read).text).toBe('second')
    held[0]?.end('late')
    expect((await write).text).toBe('late')
    expect(second.asked.filter((line) => line !== 'GET /health')).toEqual(['GET /v2/keys/a'])
  })
})

test("the client's Host header does not affect the TLS connection to the member", async () => {
  const member = await upstream(({ headers }, response) => response.end(headers.host))
  const port = Number(new URL((await proxyFor([member.url])).url).port)
  for (const host of ['consul.test', 'other.test', '127.0.0.1'])
    expect(`${await exchange(port, `GET /a HTTP/1.1\r\nHost: ${host}\r\n\r\n`)}`).toContain(host)
  expect(member.sockets).toHaveLength(1)
})

describe("a different cluster at a member's address", () => {
  const valueAt = async (url, init) => JSON.parse((await ask(`${url}/v2/keys/a`, init)).text).node.value

  test('the proxy does not forward to it while the original cluster is healthy', async () => {
    const [a, b] = [await startOfCluster('ours'), await startOfCluster('ours')]
    const { url } = await proxyFor([a.url, b.url], { failureWaitMs: 0 })
    await valueAt(url)
    a.clusterId = 'foreign'
    expect(await valueAt(url)).toBe('ours')
    expect(await endpoints(url, 1)).toEqual([b.url])
  })

  const GIVEN = 'http://10.0.0.1:2380'
  const LEARNED = 'http://10.0.0.2:2380'
  const listingOf = ({ clusterId, founding }, clientURLs) => ({
    identity: { clusterId, founding },
    members: [{ peerURLs: [LEARNED], clientURLs }],
  })
  const restart = (member, changes) => {
    for (const socket of Object.assign(member, changes).sockets) socket.destroy()
  }

  test.for(['GET', 'HEAD', 'PUT'])(
    'the proxy follows a restored cluster at a configured URL without failing a %s request',
    async (method) => {
      const a = await startOfCluster('ours')
      const { url, lines, proxy } = await proxyFor([], { fetchMemberList: async () => listingOf(a, [a.url]) })
      await proxy.hasMembers
      a.clusterId = 'restored'
      expect((await ask(`${url}/v2/keys/a`, { method })).status).toBe(200)
      expect(await valueAt(url)).toBe('restored')
      expect(lines.filter((line) => line.startsWith(`following another cluster: it answers at ${GIVEN}`))).toHaveLength(
        1,
      )
    },
  )

  test('the proxy does not follow it at a URL learned from members, even while the original is down', async () => {
    const a = await startOfCluster('one id', { founding: 'ours' })
    const list = async (peerUrl) => {
      if (peerUrl === GIVEN && a.founding !== 'ours') throw new Error('it is down')
      return listingOf(a, [a.url])
    }
    const { url, proxy } = await proxyFor([], { fetchMemberList: list, failureWaitMs: 0 })
    await proxy.hasMembers
    expect(await valueAt(url)).toBe('ours')
    restart(a, { founding: 'twin' })
    a.asked.length = 0
    for (const method of ['GET', 'PUT']) expect((await ask(`${url}/v2/keys/a`, { method })).status).toBe(502)
    expect(new Set(a.asked)).toEqual(new Set(['GET /v2/members']))
  })

  test('the proxy does not follow it at a saved URL after a restart', async () => {
    const [ours, twin] = [
      await startOfCluster('id', { founding: 'ours' }),
      await startOfCluster('id', { founding: 'twin' }),
    ]
    const list = async (peerUrl) => (peerUrl === GIVEN ? listingOf(ours, [ours.url]) : listingOf(twin, [twin.url]))
    const identity = { clusterId: 'id', founding: 'ours' }
    const { url, proxy } = await proxyFor([], {
      fetchMemberList: list,
      peerUrls: [LEARNED],
      configuredUrls: [GIVEN],
      identity,
    })
    await proxy.hasMembers
    expect([await valueAt(url), twin.asked]).toEqual(['ours', []])
  })

  test('the proxy ignores its member list', async () => {
    const [ours, foreign] = [await startOfCluster('ours'), await startOfCluster('foreign')]
    let rounds = 0
    const list = async () => (rounds++ === 0 ? listingOf(ours, [ours.url]) : listingOf(foreign, [foreign.url]))
    const { url } = await proxyFor([], { fetchMemberList: list, refreshIntervalMs: 10 })
    await eventually('further rounds', () => rounds > 2)
    expect(await valueAt(url)).toBe('ours')
  })
})

test("returns 502 instead of looping when two proxies are advertised as each other's members", async () => {
  const urls = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`]
  const list = async () => ({ identity: { clusterId: 'ours' }, members: [{ peerURLs: [], clientURLs: urls }] })
  for (const own of urls) await (await proxyFor([], { fetchMemberList: list })).proxy.listen([new URL(own)])
  expect((await ask(`${urls[0]}/v2/keys/a`)).status).toBe(502)
  const metrics = (await ask(`${urls[1]}/metrics`)).text
  expect(metrics).toContain('etcd_proxy_requests_total{method="GET"} 1\n')
})
