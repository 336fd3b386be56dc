/** Tests HTTP/2 through the ambassador, as gRPC uses it. `tests/e2e/callers/` has the real gRPC. */
import { once } from 'node:events'
import { connect, constants, createServer } from 'node:http2'
import { createServer as createTcpServer } from 'node:net'
import { addAbortSignal } from 'node:stream'
import { text } from 'node:stream/consumers'
import { describe, expect, onTestFinished, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { deadPort } from '../../support/tcp-proxy.ts'
import { at, isHeldUp, openAmbassador, serve } from './http-rig.ts'

const GRPC = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' }
const LENIENT = { strictSingleValueFields: false, maxHeaderListPairs: 1000 }

/** Without `onStream`, the test gets each stream from `next`. */
async function instance(id, onStream = () => {}) {
  const server = createServer(LENIENT).on('stream', (stream) => onStream(stream.on('error', () => {})))
  return { ...(await serve(id, server)), next: () => once(server, 'stream') }
}
const echo = (id) =>
  instance(id, (stream) => {
    stream.respond()
    stream.write(`${id} `)
    stream.pipe(stream)
  })

async function open(instances, options) {
  const rig = await openAmbassador(instances, options)
  const session = connect(`http://127.0.0.1:${rig.port}`, LENIENT).on('error', () => {})
  onTestFinished(() => session.destroy())
  const start = (headers = GRPC) => session.request(headers).on('error', () => {})
  return { ...rig, session, start, call: (body = '') => text(start().end(body)) }
}
const closed = (stream) => new Promise((done) => stream.resume().once('close', done))

test('calls on one connection go to each instance in turn, over one connection to each', async () => {
  const [a, b] = [await echo('a'), await echo('b')]
  const { call } = await open([a, b])
  expect(await Promise.all(['1', '2', '3', '4'].map(call))).toEqual(['a 1', 'b 2', 'a 3', 'b 4'])
  expect([a.sockets.size, b.sockets.size]).toEqual([1, 1])
})

test('headers, repeated headers and trailers pass', async () => {
  const a = await instance('a')
  const request = (await open([a]))
    .start({ ...GRPC, ':path': '/Bill/Add', authorization: ['1', '2'], many: Array(200).fill('x') })
    .end()
  const [stream, headers, , rawHeaders] = await a.next()
  expect(headers).toMatchObject({ ...GRPC, ':path': '/Bill/Add', via: '2 muster' })
  expect(rawHeaders.join()).toContain('authorization,1,authorization,2')
  stream.respond({ kind: 'x' }, { waitForTrailers: true })
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0', cost: ['3', '4'] })).end('done')
  const [[response], [, , trailers], body] = await Promise.all([
    once(request, 'response'),
    once(request, 'trailers'),
    text(request),
  ])
  expect([response.kind, body, trailers.join()]).toEqual(['x', 'done', 'grpc-status,0,cost,3,cost,4'])
})

test('a response of headers alone stays one frame', async () => {
  const a = await instance('a', (stream) => stream.respond({ 'grpc-status': '5' }, { endStream: true }))
  const { start, balancer } = await open([a])
  const [headers, flags] = await once(start().end('x'), 'response')
  expect([headers['grpc-status'], flags & constants.NGHTTP2_FLAG_END_STREAM]).toEqual(['5', 1])
  await eventually('the release', () => balancer.activeCalls === 0)
})

test('a call that reached no instance goes to another, also past one that speaks only HTTP/1', async () => {
  const { call } = await open([at('a', await deadPort()), await serve('b'), await echo('c')])
  const long = 'x'.repeat(1_000_000)
  expect(await call(long)).toBe(`c ${long}`)
})

test('an instance that accepts the connection and says nothing gets no call', async () => {
  const { start } = await open([await serve('a', createTcpServer())], { connectMs: 50, waitMs: 0 })
  const request = start({})
  expect((await once(request, 'response'))[0][':status']).toBe(503)
})

test('a call that reached an instance is not repeated, but a GET is', async () => {
  const crashing = () => instance('a', (stream) => stream.session.destroy())
  const { start } = await open([await crashing(), await echo('b')])
  const [headers] = await once(start().end('x'), 'response')
  expect(headers['grpc-status']).toBe('14')
  expect(decodeURIComponent(headers['grpc-message'])).toContain('may have acted')
  expect(await text((await open([await crashing(), await echo('b')])).start({}))).toBe('b ')
})

test('a stream that the instance refuses is refused to the consumer, which may repeat it', async () => {
  const a = await instance('a', (stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM))
  const request = (await open([a])).start().end('x')
  await closed(request)
  expect(request.rstCode).toBe(constants.NGHTTP2_REFUSED_STREAM)
})

test('a call that the instance cancels is cancelled, and does not count against the instance', async () => {
  const a = await instance('a', (stream) => stream.close(constants.NGHTTP2_CANCEL))
  const { start, balancer } = await open([a])
  const request = start().end('x')
  await closed(request)
  expect([request.rstCode, balancer.pool.listed[0].failureCount]).toEqual([constants.NGHTTP2_CANCEL, 0])
})

test('an instance that says GOAWAY gets a new connection', async () => {
  const a = await echo('a')
  const session = once(a.server, 'session')
  const { call } = await open([a])
  await call()
  ;(await session)[0].close()
  await eventually('the close', () => a.sockets.size === 0)
  expect(await call('again')).toBe('a again')
})

test('an unlisted instance finishes its stream, and then loses its connection', async () => {
  const a = await echo('a')
  const { start, call, list } = await open([a])
  const request = start()
  await once(request, 'response')
  list(await echo('b'))
  expect([await call('new'), await text(request.end('old'))]).toEqual(['b new', 'a old'])
  await eventually('the close', () => a.sockets.size === 0)
})

test('a slow consumer gets the whole response of an instance that has exited since', async () => {
  // More than the consumer and its stream take, so that the rest waits in the stream from the instance.
  const bytes = 180_000
  const a = await instance('a')
  const { start, balancer } = await open([a])
  const request = start({})
  const [stream] = await a.next()
  const { session } = stream
  stream.respond()
  await closed(stream.end('x'.repeat(bytes)))
  await new Promise((done) => session.ping(done))
  for (const socket of a.sockets) socket.destroy()
  await eventually('the release', () => balancer.activeCalls === 0)
  const pieces = []
  await closed(request.on('data', (piece) => pieces.push(piece)))
  expect([Buffer.concat(pieces).length, request.rstCode]).toEqual([bytes, 0])
})

describe.for(['destroy', 'resetAndDestroy'])('a response that breaks off after GOAWAY, by %s', (breakOff) => {
  test.for([
    ['a gRPC consumer', GRPC, { status: '14', rstCode: 0 }],
    ['another consumer', { ':method': 'POST' }, { status: undefined, rstCode: constants.NGHTTP2_INTERNAL_ERROR }],
  ])('is an error to %s', async ([, headers, expected]) => {
    const a = await echo('a')
    const request = (await open([a])).start(headers)
    let status: string | undefined
    request.on('trailers', (trailers) => {
      status = trailers['grpc-status']
      request.end()
    })
    const [[session]] = await Promise.all([once(a.server, 'session'), once(request, 'data')])
    session.goaway()
    await new Promise((done) => session.ping(done))
    for (const socket of a.sockets) socket[breakOff]()
    await closed(request)
    expect({ status, rstCode: request.rstCode }).toEqual(expected)
  })
})

test.for([
  ['cancels its call', (request) => addAbortSignal(AbortSignal.abort(), request)],
  ['drops its connection', (request) => request.session.destroy()],
])('when the consumer %s, the call is cancelled at the instance', async ([, leave]) => {
  const a = await instance('a')
  const { start, balancer } = await open([a])
  const request = start()
  request.write('half')
  const [stream] = await a.next()
  leave(request)
  await closed(stream)
  expect(stream.rstCode).toBe(constants.NGHTTP2_CANCEL)
  await eventually('the release', () => balancer.activeCalls === 0)
})

test('a stream that is not read holds up its sender, and no other stream', async () => {
  const a = await instance('a')
  const { start, call } = await open([a])
  const request = start()
  const [stream] = await a.next()
  stream.respond()
  expect(await Promise.all([isHeldUp(request), isHeldUp(stream)])).toEqual([true, true])
  const answer = call()
  const [other] = await a.next()
  other.respond()
  other.end('free')
  expect(await answer).toBe('free')
})

test('without an instance, a consumer that is not gRPC gets 503 and the reason', async () => {
  const request = (await open([], { waitMs: 0 })).start({})
  expect((await once(request, 'response'))[0][':status']).toBe(503)
  expect(await text(request)).toContain('"api" has no healthy instance')
})

test('a shutdown says GOAWAY, and lets open streams finish', async () => {
  const { start, session, listener } = await open([await echo('a')])
  const request = start()
  await once(request, 'response')
  const closing = listener.close(3_600_000)
  await once(session, 'goaway')
  expect(await text(request.end('last'))).toBe('a last')
  await closing
})
