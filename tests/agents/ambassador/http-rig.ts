/** An HTTP ambassador in this process, whose instance lists a test sets by hand, and servers for it to call. All stop when the test ends. */
import { once } from 'node:events'
import { Agent, createServer, request } from 'node:http'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { Balancer } from '../../../src/agents/ambassador/balancer.ts'
import { HttpForwarder } from '../../../src/agents/ambassador/http/forwarder.ts'
import { Router } from '../../../src/agents/ambassador/http/router.ts'
import { Listener } from '../../../src/agents/ambassador/listener.ts'
import { resolveForwardingOptions } from '../../../src/agents/ambassador/settings.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { makeInstance } from '../../../src/catalog/record.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'

export const at = (id, port) => makeInstance({ name: 'api', id, host: '127.0.0.1', port, ttl: 30 })

/** An instance with its `server` and its open `sockets`. By default it answers with its id. */
export async function serve(id, server = createServer((_, response) => response.end(id))) {
  const sockets = new Set()
  server.on('connection', (socket) => sockets.add(socket.on('close', () => sockets.delete(socket))))
  const port = await freePort()
  await once(server.listen(port, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  return { ...at(id, port), server, sockets }
}

export async function openAmbassador(instances, options = {}) {
  const forwarding = resolveForwardingOptions({ connectMs: 30_000, waitMs: 30_000, ...options })
  const balancer = new Balancer('api', forwarding, SILENT_LOG)
  const router = new Router({ keep: () => balancer, release() {} }, 'api')
  const settings = { service: 'api', listen: { host: '127.0.0.1', port: 0 } }
  const listener = new Listener(settings, new HttpForwarder(router, forwarding.connectMs), 100, SILENT_LOG)
  await listener.open()
  onTestFinished(() => listener.close(0).then(() => balancer.close()))
  const list = (...some) => balancer.setInstances({ name: 'api', instances: some, index: 1, stale: false })
  list(...instances)
  return { ...callerOf(listener.address.port), listener, balancer, list }
}

/** Ways to call a port. Requests that follow each other share one connection. */
export function callerOf(port) {
  const agent = new Agent({ keepAlive: true })
  onTestFinished(() => agent.destroy())
  const start = (options = {}) => request({ host: '127.0.0.1', port, agent, ...options })
  return {
    port,
    start,
    async ask({ body, ...options } = {}) {
      const [response] = await once(start(options).end(body), 'response')
      return `${response.statusCode} ${await text(response)}`
    },
    /** Writes bytes to a new connection, whose `heard` grows. */
    raw(bytes) {
      const socket = Object.assign(connect(port, '127.0.0.1'), { heard: '' })
      onTestFinished(() => void socket.destroy())
      socket.setEncoding('latin1').on('error', () => {})
      socket.on('data', (piece) => {
        socket.heard += piece
      })
      socket.write(bytes, 'latin1')
      return socket
    },
  }
}

/** Writes until the stream has taken nothing for a while, or has taken more than any buffers hold. Returns whether it was held up. */
export async function isHeldUp(stream) {
  const bytesMax = 64 * 1024 * 1024
  const piece = Buffer.alloc(65_536)
  let sent = 0
  const more = () => {
    do sent += piece.length
    while (stream.write(piece) && sent < bytesMax)
    if (sent < bytesMax) stream.once('drain', more)
  }
  more()
  const seen = []
  await eventually('the flow to stop', () => seen.push(sent) > 10 && seen.at(-10) === sent)
  return sent < bytesMax
}
