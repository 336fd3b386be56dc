/** Breaks off consumers and instances at random points of every kind of call. The ambassador must neither crash nor keep anything. */
import { createServer as createHttp1Server } from 'node:http'
import { connect, createServer as createHttp2Server } from 'node:http2'
import { connect as connectTcp } from 'node:net'
import { setImmediate as turn } from 'node:timers/promises'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { sized } from '../../support/search.ts'
import { openAmbassador, serve } from './http-rig.ts'

const REQUESTS = [
  'GET / HTTP/1.1\r\nHost: api\r\n\r\n',
  'HEAD / HTTP/1.1\r\nHost: api\r\n\r\n',
  'POST / HTTP/1.1\r\nHost: api\r\nContent-Length: 4\r\n\r\nbody',
  'PUT / HTTP/1.1\r\nHost: api\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n',
  'GET / HTTP/1.1\r\nHost: api\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n',
  'GET / HTTP/1.1\r\nHost: api\r\nConnection: upgrade\r\nUpgrade: h2c\r\n\r\n',
  'CONNECT api:80 HTTP/1.1\r\n\r\n',
  'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n',
]
const step = fc.oneof(
  fc.record({ send: fc.constantFrom(...REQUESTS), bytes: fc.option(fc.nat(60), { nil: undefined, freq: 2 }) }),
  fc.record({ stream: fc.constantFrom('GET', 'HEAD', 'POST', 'CONNECT'), ends: fc.boolean() }),
  fc.constantFrom('close', 'reset', 'cancel', 'crash', 'unlist', 'list'),
)

test.for(['HTTP/1', 'HTTP/2'])('nothing is left of broken calls to an instance of %s', async (version) => {
  const mirror = (request, response) => request.on('error', () => {}).pipe(response)
  const server = (version === 'HTTP/1' ? createHttp1Server : createHttp2Server)(mirror)
  server.on('upgrade', (_, socket) => {
    socket.on('error', () => {}).write('HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n')
    socket.pipe(socket)
  })
  const a = await serve('a', server)
  const { port, list, listener, balancer } = await openAmbassador([a], { drainMs: 0, waitMs: 5, backoffMsMax: 1 })
  const play = async (steps) => {
    list(a)
    const socket = connectTcp(port, '127.0.0.1').on('error', () => {})
    const session = connect(`http://127.0.0.1:${port}`).on('error', () => {})
    let stream: ReturnType<typeof session.request> | undefined
    const actions = {
      close: () => socket.end(),
      reset: () => socket.writable && socket.resetAndDestroy(),
      cancel: () => stream?.destroy(new Error('cancelled')),
      crash: () => [...a.sockets].map((one) => one.destroy()),
      unlist: () => list(),
      list: () => list(a),
    }
    for (const [action, turns] of steps) {
      if (action.send !== undefined) socket.resume().write(action.send.slice(0, action.bytes))
      else if (action.stream === undefined) actions[action]()
      else {
        stream = session.request({ ':method': action.stream, ':authority': 'api' }).on('error', () => {})
        if (stream.resume().writable) stream[action.ends ? 'end' : 'write']('body')
      }
      for (let each = 0; each < turns; each += 1) await turn()
    }
    socket.destroy()
    session.destroy()
    await expect.poll(() => [listener.connections, balancer.activeCalls], { interval: 2 }).toEqual([0, 0])
  }
  const steps = fc.array(fc.tuple(step, fc.nat(8)), { maxLength: 12, size: 'max' })
  await fc.assert(fc.asyncProperty(steps, play), { numRuns: sized(150, 3000), endOnFailure: true })
  list()
  await expect.poll(() => a.sockets.size).toBe(0)
})
