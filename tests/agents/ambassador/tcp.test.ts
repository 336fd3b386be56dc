/** Tests TCP connections through the ambassador: routing, failover when an instance fails, and closing. */
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { Balancer } from '../../../src/agents/ambassador/balancer.ts'
import { Listener } from '../../../src/agents/ambassador/listener.ts'
import { type ForwardingOptions, resolveForwardingOptions } from '../../../src/agents/ambassador/settings.ts'
import { tcpForwarder } from '../../../src/agents/ambassador/tcp.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { makeInstance, type ServiceInstance } from '../../../src/catalog/record.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { deadPort } from '../../support/tcp-proxy.ts'

/** A server whose connections are taken in hand by the test. */
async function instanceOf(
  id: string,
  serve: (socket: Socket) => void,
): Promise<{ readonly instance: ServiceInstance; readonly server: Server }> {
  const sockets = new Set<Socket>()
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    sockets.add(socket)
    socket.on('error', () => {}).on('close', () => sockets.delete(socket))
    serve(socket)
  })
  const port = await freePort()
  await new Promise<void>((done) => server.listen(port, '127.0.0.1', done))
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  return { instance: at(id, port), server }
}

function at(id: string, port: number, more: Partial<ServiceInstance> = {}): ServiceInstance {
  return makeInstance({ name: 'api', id, host: '127.0.0.1', port, ttl: 30, ...more })
}

/** Answers its name and all that it hears when it has heard everything. */
const echo = (name: string) => (socket: Socket) => {
  let heard = ''
  socket.setEncoding('utf8').on('data', (data) => {
    heard += data
  })
  socket.once('end', () => socket.end(`${name} heard ${heard}`))
}

/** Says its name at once, and leaves the rest to the consumer. */
const greet = (name: string) => (socket: Socket) => {
  socket.write(name)
  socket.on('end', () => socket.end()).resume()
}

function listenerAt(port: number, options: ForwardingOptions = {}) {
  const forwarding = resolveForwardingOptions({ connectMs: 500, waitMs: 5_000, ...options })
  const balancer = new Balancer('api', forwarding, SILENT_LOG)
  const settings = { service: 'api', listen: { host: '127.0.0.1', port } }
  const forwarder = tcpForwarder(balancer, forwarding.connectMs)
  return Object.assign(new Listener(settings, forwarder, forwarding.connectionsMax, SILENT_LOG), { balancer })
}

async function open(options: ForwardingOptions = {}, ...instances: readonly ServiceInstance[]) {
  const listener = listenerAt(0, options)
  await listener.open()
  onTestFinished(() => listener.close(0).then(() => listener.balancer.close()))
  if (instances.length > 0) list(listener, ...instances)
  return listener
}

function list(listener, ...instances: readonly ServiceInstance[]): void {
  listener.balancer.setInstances({ name: 'api', instances, index: 1, stale: false })
}

function consumer(listener: Listener): Socket {
  const socket = connect({ port: listener.address.port, host: '127.0.0.1', allowHalfOpen: true })
  onTestFinished(() => void socket.destroy())
  return socket.on('error', () => {})
}

/** What the other side answers to a whole message. */
function ask(listener: Listener, message = ''): Promise<string> {
  const socket = consumer(listener)
  socket.end(message)
  return text(socket)
}

function ended(socket: Socket): Promise<'in order' | 'reset'> {
  return new Promise((done) => {
    socket.resume().once('error', () => done('reset'))
    socket.once('end', () => done('in order'))
  })
}

/** A socket that has heard its instance's greeting. */
async function greeted(listener: Listener, name: string): Promise<Socket> {
  const socket = consumer(listener)
  await new Promise<void>((done) => socket.once('data', (data) => String(data) === name && done()))
  return socket
}

function isRefused(port: number): Promise<boolean> {
  return new Promise((done) => {
    const socket = connect({ port, host: '127.0.0.1' })
    socket.once('error', () => done(true))
    socket.once('connect', () => {
      socket.destroy()
      done(false)
    })
  })
}

describe('a proxied connection', () => {
  test('relays data in both directions and supports half-close', async () => {
    const a = await instanceOf('a', echo('a'))
    const listener = await open({}, a.instance)
    const long = 'x'.repeat(3_000_000)
    expect(await ask(listener, long)).toBe(`a heard ${long}`)
    await eventually('it to be over', () => listener.balancer.activeCalls === 0)
    expect(listener.balancer.counts).toMatchObject({
      calls: 1,
      bytesUp: long.length,
      bytesDown: long.length + 8,
      retried: 0,
    })
  })

  test('can be closed by the instance first', async () => {
    const a = await instanceOf('a', (socket) => socket.end('bye'))
    const listener = await open({}, a.instance)
    const socket = consumer(listener)
    expect(await text(socket)).toBe('bye')
    socket.end()
    await eventually('it to be over', () => listener.connections === 0)
  })

  test('is reset when the instance resets it, so a truncated response does not appear complete', async () => {
    const a = await instanceOf('a', (socket) => {
      socket.write('half')
      socket.once('data', () => socket.resetAndDestroy())
    })
    const listener = await open({}, a.instance)
    const socket = await greeted(listener, 'half')
    socket.write('go on')
    expect(await ended(socket)).toBe('reset')
    expect(listener.balancer.counts.retried).toBe(0)
  })

  test("is reset on the instance's side when the consumer resets it", async () => {
    const seen = Promise.withResolvers<unknown>()
    const a = await instanceOf('a', (socket) => {
      greet('a')(socket)
      socket.once('error', seen.resolve)
    })
    const listener = await open({}, a.instance)
    const socket = await greeted(listener, 'a')
    socket.resetAndDestroy()
    expect(await seen.promise).toMatchObject({ code: 'ECONNRESET' })
    await eventually('it to be over', () => listener.connections === 0)
  })

  test('applies backpressure when one side does not read', async () => {
    // Other files share this process, so its memory says nothing. What the instance got rid of lies in the kernel's buffers or in ours.
    const bytesMax = 64 * 1024 * 1024
    const piece = Buffer.alloc(65_536)
    let sent = 0
    const a = await instanceOf('a', (socket) => {
      const more = (): void => {
        do sent += piece.length
        while (socket.write(piece))
        if (sent < bytesMax) socket.once('drain', more)
      }
      more()
    })
    consumer(await open({}, a.instance)).pause()
    const seen: number[] = []
    await eventually('the flow to stop', () => sent > 0 && seen.push(sent) > 5 && seen.at(-5) === sent)
    expect(sent).toBeLessThan(bytesMax)
  })
})

describe('failover between instances', () => {
  test('retries on another instance, and later connections skip the failed one', async () => {
    // The failed instance is skipped for 0.1 s, which a busy machine would outlast.
    const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now())
    onTestFinished(() => clock.mockRestore())
    const b = await instanceOf('b', echo('b'))
    const listener = await open({}, at('a', await deadPort()), b.instance)
    for (let each = 0; each < 4; each += 1) expect(await ask(listener, 'hi')).toBe('b heard hi')
    expect(listener.balancer.counts).toMatchObject({ retried: 1, abandoned: 0 })
    expect([...listener.balancer.pool.backends].map(({ id, failureCount }) => [id, failureCount])).toEqual([
      ['a', 1],
      ['b', 0],
    ])
  })

  test('retries on another instance if the first resets the connection before any byte is sent', async () => {
    const a = await instanceOf('a', (socket) => socket.resetAndDestroy())
    const b = await instanceOf('b', greet('b'))
    const listener = await open({}, a.instance, b.instance)
    const socket = await greeted(listener, 'b')
    socket.end()
    expect(await ended(socket)).toBe('in order')
    expect(listener.balancer.counts.retried).toBe(1)
  })

  test('holds the connection while all instances fail, then routes it to a newly listed one', async () => {
    const listener = await open({ connectMs: 50 }, at('a', await deadPort()))
    const answer = ask(listener, 'hi')
    await eventually('it to wait', () => listener.balancer.waitingCalls === 1)
    const b = await instanceOf('b', echo('b'))
    list(listener, b.instance)
    expect(await answer).toBe('b heard hi')
  })

  test('resets the connection if no instance becomes reachable within waitMs', async () => {
    const listener = await open({ waitMs: 50 }, at('a', await deadPort()))
    expect(await ended(consumer(listener))).toBe('reset')
    expect(listener.balancer.counts.abandoned).toBe(1)
  })

  test('routes connections to a failed instance again once it recovers', async () => {
    const a = await instanceOf('a', echo('a'))
    const port = (a.server.address() as AddressInfo).port
    await new Promise((done) => a.server.close(done))
    const listener = await open({ waitMs: 10_000 }, at('a', port))
    const answer = ask(listener, 'hi')
    await eventually('a failure', () => ([...listener.balancer.pool.backends][0]?.failureCount ?? 0) > 0)
    await new Promise<void>((done) => a.server.listen(port, '127.0.0.1', done))
    expect(await answer).toBe('a heard hi')
    expect([...listener.balancer.pool.backends][0]).toMatchObject({ consecutiveFailures: 0, acceptedCount: 1 })
  })
})

describe('a listener that has not yet received the instance list', () => {
  test('holds connections until an instance is listed', async () => {
    const listener = await open()
    const answer = ask(listener, 'hi')
    await eventually('it to wait', () => listener.balancer.waitingCalls === 1)
    const a = await instanceOf('a', echo('a'))
    list(listener, a.instance)
    expect(await answer).toBe('a heard hi')
  })

  test('releases the waiting connection of a disconnected consumer by the time waitMs expires', async () => {
    const listener = await open({ waitMs: 100 })
    const socket = consumer(listener)
    await eventually('it to wait', () => listener.balancer.waitingCalls === 1)
    socket.resetAndDestroy()
    await eventually('it to be over', () => listener.connections === 0 && listener.balancer.waitingCalls === 0)
  })
})

describe('an instance that is removed from the list', () => {
  test('keeps its open connections and gets no new ones', async () => {
    const a = await instanceOf('a', greet('a'))
    const b = await instanceOf('b', greet('b'))
    const listener = await open({}, a.instance)
    const old = await greeted(listener, 'a')
    list(listener, b.instance)
    await greeted(listener, 'b')
    await greeted(listener, 'b')
    old.end()
    expect(await ended(old)).toBe('in order')
    await eventually('it to be forgotten', () => [...listener.balancer.pool.backends].every(({ id }) => id === 'b'))
    expect(listener.balancer.counts.cut).toBe(0)
  })

  test('has its connections reset when the drain timeout expires', async () => {
    const a = await instanceOf('a', greet('a'))
    const listener = await open({ drainMs: 30 }, a.instance)
    const old = await greeted(listener, 'a')
    list(listener)
    expect(await ended(old)).toBe('reset')
    expect(listener.balancer.counts.cut).toBe(1)
  })

  test('keeps its connections if it is listed again before the drain timeout', async () => {
    const a = await instanceOf('a', greet('a'))
    const b = await instanceOf('b', greet('b'))
    const listener = await open({ drainMs: 60 }, a.instance, b.instance)
    const kept = await greeted(listener, 'a')
    const cut = await greeted(listener, 'b')
    list(listener)
    list(listener, a.instance)
    expect(await ended(cut)).toBe('reset')
    kept.end()
    expect(await ended(kept)).toBe('in order')
    expect(listener.balancer.counts.cut).toBe(1)
  })
})

describe('listener limits, startup and shutdown', () => {
  test('a connection beyond connectionsMax is closed immediately and counted as refused', async () => {
    const a = await instanceOf('a', greet('a'))
    const listener = await open({ connectionsMax: 2 }, a.instance)
    const one = await greeted(listener, 'a')
    await greeted(listener, 'a')
    await ended(consumer(listener))
    await eventually('the count', () => listener.counts.refused === 1)
    one.destroy()
    await eventually('room', () => listener.connections === 1)
    await greeted(listener, 'a')
  })

  test('close() waits for open connections and resets them after the timeout', async () => {
    const a = await instanceOf('a', greet('a'))
    const listener = await open({}, a.instance)
    const socket = await greeted(listener, 'a')
    const { port } = listener.address
    const order: string[] = []
    const closing = listener.close(20_000).then(() => order.push('closed'))
    await eventually('no new connections', () => isRefused(port))
    order.push('refuses')
    socket.end()
    await closing
    expect(order).toEqual(['refuses', 'closed'])
    const second = await open({}, a.instance)
    const other = await greeted(second, 'a')
    const end = ended(other)
    await second.close(10)
    expect(await end).toBe('reset')
  })

  test('open() fails with MUSTER_AMBASSADOR_LISTEN if the address is in use', async () => {
    const listener = await open()
    const other = listenerAt(listener.address.port)
    await expect(other.open()).rejects.toMatchObject({ code: 'MUSTER_AMBASSADOR_LISTEN' })
  })
})
