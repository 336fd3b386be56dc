/** Tests HTTP/1 through the ambassador: an instance for each request, retries, streaming, headers and upgrades. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createServer as createTcpServer } from 'node:net'
import { text } from 'node:stream/consumers'
import { describe, expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { deadPort } from '../../support/tcp-proxy.ts'
import { at, isHeldUp, openAmbassador, serve } from './http-rig.ts'

const echo = (id) =>
  serve(
    id,
    createServer(async (request, response) => response.end(`${id} ${request.url} ${await text(request)}`)),
  )
/** Leaves each request to the test, which gets it from `next`. */
async function manual(id = 'a') {
  const instance = await serve(id, createServer())
  return { ...instance, next: () => once(instance.server, 'request') }
}
/** Breaks the connection once a request has arrived. */
async function crashing(id, arrivals) {
  const crash = (request) => {
    arrivals.push(id)
    request.socket.destroy()
  }
  return serve(id, createServer(crash))
}
/** Answers each request with these bytes. */
const answering = (bytes) =>
  serve(
    'a',
    createTcpServer((socket) => socket.on('data', () => socket.write(bytes, 'latin1'))),
  )

describe('choosing an instance', () => {
  test('requests on one connection go to each instance in turn, over connections that are reused', async () => {
    const [a, b] = [await serve('a'), await serve('b')]
    const { ask, listener } = await openAmbassador([a, b])
    const answers = []
    for (let each = 0; each < 20; each += 1) answers.push(await ask())
    expect(answers).toEqual(Array(10).fill(['200 a', '200 b']).flat())
    expect(listener.counts.accepted).toBe(1)
    expect(a.sockets.size).toBeLessThan(5)
  })

  test('an unlisted instance finishes its request, gets no other, and loses its connections', async () => {
    const [a, b] = [await manual(), await serve('b')]
    a.server.keepAliveTimeout = 600_000
    const { ask, list } = await openAmbassador([a])
    const slow = ask()
    const [, held] = await a.next()
    const quick = ask()
    ;(await a.next())[1].end('quick')
    await quick
    list(b)
    await eventually('the idle connection to close', () => a.sockets.size === 1)
    expect([await ask(), await ask()]).toEqual(['200 b', '200 b'])
    held.end('slow')
    expect(await slow).toBe('200 slow')
    await eventually('the last connection to close', () => a.sockets.size === 0)
  })

  test('an instance that is listed again during its drain gets requests again', async () => {
    const a = await manual()
    const { ask, list } = await openAmbassador([a])
    const first = ask()
    const [, held] = await a.next()
    list()
    list(a)
    const second = ask()
    ;(await a.next())[1].end('second')
    held.end('first')
    expect([await first, await second]).toEqual(['200 first', '200 second'])
  })

  test('a response that outlasts the drain is broken off', async () => {
    const a = await manual()
    const { start, list, balancer } = await openAmbassador([a], { drainMs: 0 })
    const request = start().end()
    ;(await a.next())[1].write('begun')
    const [response] = await once(
      request.on('error', () => {}),
      'response',
    )
    list()
    await expect(text(response)).rejects.toThrow('aborted')
    expect(balancer.counts.cut).toBe(1)
  })

  test('a request waits for an instance, and gets 503 if none comes', async () => {
    const patient = await openAmbassador([])
    const answer = patient.ask({ method: 'POST', body: 'order' })
    await eventually('it to wait', () => patient.balancer.waitingCalls === 1)
    patient.list(await echo('a'))
    expect(await answer).toBe('200 a / order')
    const { ask } = await openAmbassador([], { waitMs: 0 })
    expect(await ask()).toMatch(/^503 .*"api" has no healthy instance/)
  })

  test('requests beyond the limit get 503 at once, also on one pipelined connection', async () => {
    const a = await manual()
    const { raw, ask, balancer } = await openAmbassador([a], { connectionsMax: 2 })
    const socket = raw('GET / HTTP/1.1\r\nHost: api\r\n\r\n'.repeat(5))
    await eventually('the refusals', () => balancer.counts.abandoned === 3)
    expect(await ask()).toMatch(/^503 .*raise --max-connections/)
    socket.destroy()
    await eventually('all to be released', () => balancer.activeCalls === 0 && a.sockets.size === 0)
  })
})

describe('retries', () => {
  test('a POST that reached no instance goes to another, with its whole body', async () => {
    const { ask, balancer } = await openAmbassador([at('a', await deadPort()), await echo('b')])
    const body = 'x'.repeat(1_000_000)
    expect(await ask({ method: 'POST', body })).toBe(`200 b / ${body}`)
    expect(balancer.counts.retried).toBe(1)
  })

  test.for(['GET', 'DELETE', 'PUT'])('%s without a body is repeated after it reached an instance', async (method) => {
    const arrivals = []
    const { ask } = await openAmbassador([await crashing('a', arrivals), await serve('b')])
    expect([await ask({ method }), arrivals]).toEqual(['200 b', ['a']])
  })

  test.for([{ method: 'POST' }, { method: 'PATCH', body: 'x' }, { method: 'PUT', body: 'x' }])(
    '%o gets 502 after it reached an instance, and the connection stays usable',
    async (request) => {
      const arrivals = []
      const { ask, listener, balancer } = await openAmbassador([await crashing('a', arrivals), await serve('b')])
      expect(await ask(request)).toMatch(/^502 .*may have acted/)
      expect([await ask(), listener.counts.accepted, balancer.counts.failed]).toEqual(['200 b', 1, 1])
    },
  )

  test('a request that crashes instances reaches only two', async () => {
    const arrivals = []
    const { ask } = await openAmbassador(await Promise.all(['a', 'b', 'c'].map((id) => crashing(id, arrivals))))
    expect(await ask()).toMatch(/^502/)
    expect(arrivals).toEqual(['a', 'b'])
  })

  test('a request that may have arrived never gets 503', async () => {
    const { ask } = await openAmbassador([await crashing('a', [])], { waitMs: 0 })
    expect(await ask()).toMatch(/^502/)
  })

  test("an instance's own error status is passed on", async () => {
    const busy = createServer((_, response) => response.writeHead(503).end('busy'))
    const { ask } = await openAmbassador([await serve('a', busy), await serve('b')])
    expect(await ask()).toBe('503 busy')
  })

  test('a response that breaks off ends in a reset, also where a close would mark its end', async () => {
    const a = await manual()
    const socket = (await openAmbassador([a, await serve('b')])).raw('GET / HTTP/1.1\r\nHost: api\r\n\r\n')
    const [, response] = await a.next()
    response.write('half')
    await eventually('the first half', () => socket.heard.includes('half'))
    response.destroy()
    expect(await once(socket, 'error')).toMatchObject([{ code: 'ECONNRESET' }])
  })
})

describe('streaming', () => {
  test('events pass one by one after the bare headers, and the instance hears when the consumer leaves', async () => {
    const a = await manual()
    const { start, balancer } = await openAmbassador([a])
    const request = start().end()
    const [, events] = await a.next()
    events.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
    const [response] = await once(request, 'response')
    for (const event of ['data: 1\n\n', 'data: 2\n\n']) {
      events.write(event)
      expect(`${await once(response, 'data')}`).toBe(event)
    }
    response.destroy()
    await once(events, 'close')
    await eventually('the release', () => balancer.activeCalls === 0)
  })

  test('both bodies flow at the same time', async () => {
    const mirror = createServer((request, response) => request.pipe(response))
    const request = (await openAmbassador([await serve('a', mirror)])).start({ method: 'POST' })
    request.write('one')
    const [response] = await once(request, 'response')
    expect(`${await once(response, 'data')}`).toBe('one')
    request.end('two')
    expect(await text(response.pause())).toBe('two')
  })

  test('a side that does not read holds up the other', async () => {
    const a = await manual()
    const request = (await openAmbassador([a])).start({ method: 'POST' })
    request.on('error', () => {}).on('response', (response) => response.on('error', () => {}))
    request.write('begin')
    const [, response] = await a.next()
    expect(await Promise.all([isHeldUp(request), isHeldUp(response)])).toEqual([true, true])
  })

  test('an upload that the consumer breaks off does not look complete to the instance', async () => {
    const a = await manual()
    const request = (await openAmbassador([a])).start({ method: 'POST' }).on('error', () => {})
    request.write('half')
    const [arrived] = await a.next()
    request.destroy()
    await expect(text(arrived)).rejects.toThrow('aborted')
  })

  test('a response before the end of the upload leaves the connection usable', async () => {
    const socket = (await openAmbassador([await serve('a')])).raw(
      'POST / HTTP/1.1\r\nHost: api\r\nContent-Length: 2000001\r\n\r\nx',
    )
    await eventually('the early response', () => socket.heard.endsWith('\r\n\r\na'))
    socket.write(`${'x'.repeat(2_000_000)}GET / HTTP/1.1\r\nHost: api\r\n\r\n`)
    await expect.poll(() => socket.heard.match(/200 OK/g).length).toBe(2)
  })
})

describe('headers', () => {
  test("a request loses its hop-by-hop headers, and keeps the others' order and spelling", async () => {
    const a = await manual()
    const lines = ['Host: api:9000', 'Connection: X-One', 'connection: x-two', 'X-One: 1', 'X-Two: 2', 'TE: trailers']
    const more = ['Keep-Alive: 5', 'Proxy-Authorization: secret', 'X-Kept: caf\xe9', 'x-kept: again']
    ;(await openAmbassador([a])).raw(`GET /a%2Fb/../c?d=e HTTP/1.1\r\n${[...lines, ...more].join('\r\n')}\r\n\r\n`)
    const [{ url, rawHeaders }] = await a.next()
    expect(url).toBe('/a%2Fb/../c?d=e')
    expect(rawHeaders.join()).toBe('host,api:9000,connection,keep-alive,X-Kept,caf\xe9,x-kept,again,Via,1.1 muster')
  })

  test('a response loses its hop-by-hop headers, and keeps the bytes of the others', async () => {
    const kept = 'Set-Cookie: a=1\r\nSet-Cookie: b=2\r\nContent-Disposition: caf\xc3\xa9\r\nDate: x'
    const a = await answering(
      `HTTP/1.1 200 OK\r\nConnection: X-One\r\nX-One: 1\r\nContent-Length: 2\r\n${kept}\r\n\r\nhi`,
    )
    const socket = (await openAmbassador([a])).raw('GET / HTTP/1.1\r\nHost: api\r\n\r\n')
    await eventually('the response', () => socket.heard.endsWith('hi'))
    expect(socket.heard).toBe(`HTTP/1.1 200 OK\r\n${kept}\r\nContent-Length: 2\r\nConnection: keep-alive\r\n\r\nhi`)
  })

  test('trailers pass, and interim responses do not end the exchange', async () => {
    const hints = 'HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n'
    const a = await answering(
      `${hints}HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\nSum: 1\r\n\r\n`,
    )
    const [response] = await once((await openAmbassador([a])).start().end(), 'response')
    expect([await text(response), response.trailers]).toEqual(['hi', { sum: '1' }])
  })

  test('HEAD, Expect and HTTP/1.0 work', async () => {
    const { ask, raw } = await openAmbassador([await echo('a')])
    expect(await ask({ method: 'HEAD' })).toBe('200 ')
    expect(await ask({ method: 'PUT', headers: { expect: '100-continue' }, body: 'x' })).toBe('200 a / x')
    const old = raw('GET /old HTTP/1.0\r\n\r\n')
    await once(old, 'close')
    expect(old.heard).toMatch(/^HTTP\/1.1 200 .*a \/old $/s)
  })

  test.for([
    ['GET https://api/ HTTP/1.1\r\nHost: api\r\n\r\n', /^HTTP\/1.1 501 .*without TLS/s],
    ['CONNECT example.com:443 HTTP/1.1\r\n\r\n', /^HTTP\/1.1 501 .*NO_PROXY/s],
    ['CONNECT api:80 HTTP/1.1\r\n\r\n'.repeat(2), /^HTTP\/1.1 200 .*HTTP\/1.1 501/s],
    ['PUT / HTTP/1.1\r\nHost: api\r\nTransfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n', /501 .*Content-Encoding/s],
    ['PUT / HTTP/1.1\r\nHost: api\r\nTransfer-Encoding: chunked\r\nContent-Length: 1\r\n\r\n', /^HTTP\/1.1 400/],
    [`GET / HTTP/1.1\r\nHost: api\r\nX: ${'x'.repeat(70_000)}\r\n\r\n`, /^HTTP\/1.1 431/],
    ['\x16\x03\x01\x02\x00', /^HTTP\/1.1 400/],
  ])('bad request %# is refused, and reaches no instance', async ([bytes, refusal]) => {
    const { raw, balancer } = await openAmbassador([await serve('a')])
    const socket = raw(bytes)
    await expect.poll(() => socket.heard).toMatch(refusal)
    expect(balancer.counts.calls).toBe(0)
  })
})

describe('upgrades and tunnels', () => {
  const UPGRADE = 'GET /chat HTTP/1.1\r\nHost: api\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n'

  test('after status 101 bytes pass both ways, including those that came with the headers', async () => {
    const server = createServer().on('upgrade', ({ headers }, socket) => {
      socket.write(`HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: ${headers.upgrade}\r\nX-Accept: 1\r\n\r\nhello `)
      socket.pipe(socket)
    })
    const { raw, balancer } = await openAmbassador([at('a', await deadPort()), await serve('b', server)])
    const socket = raw(`${UPGRADE}early `)
    await expect.poll(() => socket.heard).toMatch(/^HTTP\/1.1 101 .*X-Accept: 1.*Upgrade: websocket.*hello early $/s)
    await once(socket.end('late'), 'close')
    expect(socket.heard).toMatch(/early late$/)
    await eventually('the release', () => balancer.activeCalls === 0)
  })

  test('the response to a declined upgrade passes whole', async () => {
    const long = 'x'.repeat(3_000_000)
    const a = await answering(`HTTP/1.1 403 No\r\nContent-Length: ${long.length}\r\n\r\n${long}`)
    const socket = (await openAmbassador([a])).raw(UPGRADE)
    await once(socket, 'close')
    expect(socket.heard.split('\r\n\r\n').map(({ length }, part) => part && length)).toEqual([0, long.length])
  })

  test('the instance hears when a consumer leaves before the switch', async () => {
    const a = await manual()
    const socket = (await openAmbassador([a])).raw(UPGRADE)
    const [, response] = await a.next()
    socket.destroy()
    await once(response, 'close')
  })

  test('an upgrade behind an unanswered request closes the connection', async () => {
    const { raw, balancer } = await openAmbassador([await manual()])
    await once(raw(`GET / HTTP/1.1\r\nHost: api\r\n\r\n${UPGRADE}`), 'close')
    await eventually('the release', () => balancer.activeCalls === 0)
  })

  test("Java's offer of h2c is declined, so its requests are balanced", async () => {
    const { ask, listener } = await openAmbassador([await echo('a'), await echo('b')])
    const headers = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': 'AA' }
    expect([await ask({ headers }), await ask({ headers, method: 'POST', body: 'x' })]).toEqual([
      '200 a / ',
      '200 b / x',
    ])
    expect(listener.counts.accepted).toBe(1)
  })

  test('requests inside a CONNECT tunnel are balanced', async () => {
    const { raw } = await openAmbassador([await echo('a'), await echo('b')])
    const socket = raw('CONNECT api:80 HTTP/1.1\r\nHost: api:80\r\n\r\nGET /1 HTTP/1.1\r\nHost: api\r\n\r\n')
    await expect.poll(() => socket.heard).toMatch(/a \/1 $/)
    socket.write('GET /2 HTTP/1.1\r\nHost: api\r\n\r\n')
    await expect.poll(() => socket.heard).toMatch(/b \/2 $/)
  })
})

test('a shutdown answers one more request on an open connection, and closes the idle and the silent ones', async () => {
  const { raw, listener } = await openAmbassador([await serve('a')])
  const get = 'GET / HTTP/1.1\r\nHost: api\r\n\r\n'
  const [busy, idle] = [raw(get), raw(get), raw('GE')]
  await eventually('all three', () => busy.heard !== '' && idle.heard !== '' && listener.connections === 3)
  // At once, since the connection has only a second.
  busy.write(get)
  await listener.close(3_600_000)
  await expect.poll(() => busy.heard).toMatch(/Connection: close.*a$/s)
})
