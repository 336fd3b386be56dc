/** Tests outbound peer streams: dialling, keep-alives, queue limits, disconnects and reconnects. Uses real sockets on loopback. */

import { spawn } from 'node:child_process'
import { createServer, type Server } from 'node:http'
import { type AddressInfo, createServer as createTcpServer } from 'node:net'
import { fileURLToPath } from 'node:url'
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { RemoteStatus } from '../../src/peer/remote-peer.ts'
import { Stream } from '../../src/peer/stream.ts'
import type { Message, Propose } from '../../src/raft/message.ts'
import { EntryKind, memberId } from '../../src/raft/types.ts'
import { eventually } from '../support/eventually.ts'
import {
  append,
  entry,
  heartbeat,
  NO_TIMEOUTS,
  realClock,
  TestMember,
  type TestMemberOptions,
} from '../support/peer-members.ts'
import { deadPort, TcpProxy } from '../support/tcp-proxy.ts'

const closers: (() => Promise<unknown>)[] = []
afterEach(async () => {
  await Promise.all(closers.splice(0).map((close) => close()))
})

async function member(options: TestMemberOptions): Promise<TestMember> {
  const made = await new TestMember(options).listen()
  closers.push(() => made.close())
  return made
}

async function proxyTo(target: () => number): Promise<TcpProxy> {
  const proxy = await new TcpProxy(target).listen()
  closers.push(() => proxy.close())
  return proxy
}

/** Has `from` dial `urls` under the id of `to`. */
function dial(from: TestMember, to: string, ...urls: string[]): void {
  from.transport.setRemotes(new Map([[memberId(to), urls]]))
}

function statusOf(from: TestMember, to: string): RemoteStatus {
  const status = from.transport.status().find(({ id }) => id === to)
  if (status === undefined) throw new Error(`${from.id} has no remote ${to}`)
  return status
}

async function connected(from: TestMember, to: string): Promise<RemoteStatus> {
  await eventually(`${from.id} connects to ${to}`, () => statusOf(from, to).connectedSinceMs !== undefined)
  return statusOf(from, to)
}

function indexes(messages: readonly Message[]): number[] {
  return messages.flatMap((message) => (message.kind === 'heartbeat' ? [message.commitIndex] : []))
}

describe('dialling', () => {
  test('a broken stream is redialled without backoff, and the peer is not reported as gone', async () => {
    const a = await member({ id: 'a', limits: { backoffMsMin: 60_000, backoffMsMax: 60_000 } })
    const b = await member({ id: 'b' })
    const proxy = await proxyTo(() => b.port)
    dial(a, 'b', proxy.url)
    const { connectedSinceMs } = await connected(a, 'b')
    proxy.cut()
    await eventually('a reconnects', () => {
      const since = statusOf(a, 'b').connectedSinceMs
      return since !== undefined && since !== connectedSinceMs
    })
    expect(a.unreachable).toContain('b')
    expect(a.gone).toEqual([])
    expect(a.connections).toBe(2)
  })

  test('a stream that broke soon after opening is redialled only after a backoff', async () => {
    const a = await member({ id: 'a', limits: { stableStreamMs: 60_000, backoffMsMin: 60_000, backoffMsMax: 60_000 } })
    const b = await member({ id: 'b' })
    const proxy = await proxyTo(() => b.port)
    dial(a, 'b', proxy.url)
    await connected(a, 'b')
    proxy.cut()
    await eventually('a notes it', () => statusOf(a, 'b').lastFailure?.code === 'MUSTER_PEER_CLOSED')
    b.meet(a)
    await connected(b, 'a')
    b.transport.send([heartbeat('b', 'a', 1)])
    await eventually('a hears b', () => a.received.length > 0)
    expect(proxy.accepted).toBe(1)
  })

  test('an inbound connection from a peer ends the backoff for dialling that peer', async () => {
    const a = await member({ id: 'a', limits: { backoffMsMin: 60_000, backoffMsMax: 60_000 } })
    const port = await deadPort()
    dial(a, 'b', `http://127.0.0.1:${port}`)
    await eventually('a is refused', () => statusOf(a, 'b').lastFailure?.code === 'MUSTER_PEER_REFUSED')
    const b = await new TestMember({ id: 'b' }).listen(port)
    closers.push(() => b.close())
    b.meet(a)
    await connected(a, 'b')
  })

  test('a peer that was never reached is not reported as gone', async () => {
    const a = await member({ id: 'a', limits: { backoffMsMin: 1, backoffMsMax: 1 } })
    const proxy = await proxyTo(() => 0)
    const { url } = proxy
    await proxy.close()
    dial(a, 'b', url)
    await eventually('a is refused', () => statusOf(a, 'b').lastFailure?.code === 'MUSTER_PEER_REFUSED')
    const b = await member({ id: 'b' })
    dial(a, 'b', b.url)
    await connected(a, 'b')
    expect(a.gone).toEqual([])
  })

  test('a peer that does not listen causes a warning only if it was reached before, or is late', async () => {
    const a = await member({ id: 'a', limits: { backoffMsMin: 1, backoffMsMax: 1 } })
    const [port, latePort] = [await deadPort(), await deadPort()]
    const remotes = Object.entries({ b: port, c: latePort })
    a.transport.setRemotes(new Map(remotes.map(([id, at]) => [memberId(id), [`http://127.0.0.1:${at}`]])))
    const refused = () => a.log.matching('warn', 'MUSTER_PEER_REFUSED').map(({ fields }) => fields.remote)
    await expect.poll(() => a.log.matching('info', 'waiting for another member to start')).toHaveLength(2)
    const b = await new TestMember({ id: 'b' }).listen(port)
    await connected(a, 'b')
    expect(refused()).toEqual([])
    await b.close()
    await expect.poll(refused).toEqual(['b'])
    const clock = vi.spyOn(realClock, 'monotonicMs').mockImplementation(() => performance.now() + 30_000)
    onTestFinished(() => clock.mockRestore())
    await expect.poll(refused).toEqual(['b', 'c'])
  })

  test('a peer that does not know this member yet causes a warning only if it is late', async () => {
    const a = await member({ id: 'a', limits: { backoffMsMin: 1, backoffMsMax: 1 } })
    a.meet(await member({ id: 'b', isMember: () => false }))
    await expect.poll(() => statusOf(a, 'b').lastFailure?.code).toBe('MUSTER_PEER_UNKNOWN')
    expect(a.log.matching('warn', 'MUSTER_PEER_UNKNOWN')).toEqual([])
    const clock = vi.spyOn(realClock, 'monotonicMs').mockImplementation(() => performance.now() + 30_000)
    onTestFinished(() => clock.mockRestore())
    await expect.poll(() => a.log.matching('warn', 'MUSTER_PEER_UNKNOWN')).toHaveLength(1)
  })

  test('the URLs of a peer are tried one after another', async () => {
    const a = await member({ id: 'a', limits: { backoffMsMin: 60_000, backoffMsMax: 60_000 } })
    const b = await member({ id: 'b' })
    dial(a, 'b', `http://127.0.0.1:${await deadPort()}`, 'http://[bad', b.url)
    await connected(a, 'b')
  })

  test('a peer is reported as gone only when all of its URLs refuse connections', async () => {
    const a = await member({ id: 'a', limits: { dialTimeoutMs: 100 } })
    const b = await member({ id: 'b' })
    const silent = await proxyTo(() => 0)
    dial(a, 'b', b.url, silent.url)
    await connected(a, 'b')
    await b.close()
    await eventually('the silent one was tried twice', () => silent.accepted >= 2)
    expect(a.gone).toEqual([])
    await silent.close()
    await eventually('b is gone', () => a.gone.length > 0)
    expect(a.gone).toEqual(['b'])
  })

  test.each(['not a url', 'unix:///tmp/x', 'http://127.0.0.1:1/path', 'ftp://127.0.0.1:1', ''])(
    'the invalid URL %j is treated as an ordinary connection failure',
    async (url) => {
      const a = await member({ id: 'a' })
      dial(a, 'b', url)
      await eventually('it fails', () => statusOf(a, 'b').lastFailure?.code === 'MUSTER_PEER_UNREACHABLE')
    },
  )

  test('a dial attempt that gets no response times out and closes its socket', async () => {
    const a = await member({ id: 'a', limits: { dialTimeoutMs: 50 } })
    const silent = await proxyTo(() => 0)
    dial(a, 'b', silent.url)
    await eventually('it fails', () => statusOf(a, 'b').lastFailure?.message.includes('did not answer within 50 ms'))
    await eventually('its sockets are closed', () => silent.accepted >= 3 && silent.open <= 1)
  })

  test('a repeated dial failure is logged only once', async () => {
    const a = await member({ id: 'a', limits: { dialTimeoutMs: 10, backoffMsMin: 1, backoffMsMax: 1 } })
    const silent = await proxyTo(() => 0)
    dial(a, 'b', silent.url)
    await eventually('several attempts', () => silent.accepted >= 5)
    expect(a.log.matching('warn', 'MUSTER_PEER_UNREACHABLE')).toHaveLength(1)
  })

  describe('a server that is not the expected member', () => {
    async function serve(server: Server): Promise<string> {
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
      closers.push(() => new Promise((resolve) => server.close(resolve).closeAllConnections()))
      return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    }

    test('the dial fails when the server returns an ordinary 200 response', async () => {
      const a = await member({ id: 'a' })
      dial(a, 'b', await serve(createServer((_request, response) => response.end('hello'))))
      await eventually('it fails', () => statusOf(a, 'b').lastFailure?.message.includes('status 200'))
    })

    test('the dial fails without reading the whole body when the response never ends', async () => {
      const a = await member({ id: 'a', limits: { dialTimeoutMs: 600_000 } })
      const url = await serve(createServer((_request, response) => void response.write('x'.repeat(100_000))))
      dial(a, 'b', url)
      await eventually('it fails', () => statusOf(a, 'b').lastFailure?.code === 'MUSTER_PEER_UNREACHABLE')
    })

    test('the dial fails when the server completes the handshake with a different member id', async () => {
      const a = await member({ id: 'a' })
      const server = createServer()
      server.on('upgrade', (_request, socket) => {
        socket.on('error', () => {}).on('end', () => socket.destroy())
        socket.resume()
        socket.write(
          'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: muster-raft\r\nmuster-protocol: 4-4\r\n' +
            'muster-cluster-id: c1\r\nmuster-from: d\r\n\r\n',
        )
      })
      dial(a, 'b', await serve(server))
      await eventually('it fails', () => statusOf(a, 'b').lastFailure?.code === 'MUSTER_PEER_WRONG_MEMBER')
    })

    test('the dial fails when the server responds with garbage bytes', async () => {
      const a = await member({ id: 'a' })
      const server = createTcpServer((socket) => {
        socket.on('error', () => {}).resume()
        socket.end(Buffer.alloc(1_000, 0xe7))
      })
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
      closers.push(() => new Promise((resolve) => server.close(resolve)))
      dial(a, 'b', `http://127.0.0.1:${(server.address() as AddressInfo).port}`)
      await eventually('it fails', () => statusOf(a, 'b').lastFailure?.code === 'MUSTER_PEER_UNREACHABLE')
    })
  })
})

describe('sending', () => {
  test('messages sent to one peer in one call share a frame', async () => {
    const frames: number[] = []
    const a = await member({ id: 'a' })
    const b = await member({ id: 'b', onReceive: (messages) => void frames.push(messages.length) })
    a.meet(b)
    await connected(a, 'b')
    a.transport.send([heartbeat('a', 'b', 1), heartbeat('a', 'b', 2), heartbeat('a', 'b', 3)])
    a.transport.send([heartbeat('a', 'b', 4)])
    await eventually('all arrive', () => b.received.length === 4)
    expect(frames).toEqual([3, 1])
  })

  test('when a peer stops reading, the queue stays bounded, drops are reported and order is preserved', async () => {
    const sendQueueBytesMax = 4_000_000
    const a = await member({ id: 'a', limits: { sendQueueBytesMax } })
    const b = await member({ id: 'b' })
    const proxy = await proxyTo(() => b.port)
    dial(a, 'b', proxy.url)
    await connected(a, 'b')
    proxy.stall()
    const data = Buffer.alloc(100_000, 9)
    let sent = 0
    await eventually('a message is dropped', () => {
      for (let i = 0; i < 20; i++) {
        sent++
        a.transport.send([append('a', 'b', 0, [entry(1, 1, data)]), heartbeat('a', 'b', sent)])
        expect(statusOf(a, 'b').queuedBytes).toBeLessThanOrEqual(sendQueueBytesMax)
      }
      return statusOf(a, 'b').traffic.droppedMessages > 0
    })
    await eventually('it is said', () => a.unreachable.length > 0)
    expect(statusOf(a, 'b').connectedSinceMs).toBeDefined()

    proxy.resume()
    await eventually('the queue empties', () => statusOf(a, 'b').queuedBytes === 0)
    a.transport.send([heartbeat('a', 'b', sent + 1)])
    await eventually('the last arrives', () => indexes(b.received).includes(sent + 1))
    const seen = indexes(b.received)
    expect(seen).toEqual([...seen].sort((x, y) => x - y))
    const { sentMessages, droppedMessages } = statusOf(a, 'b').traffic
    expect(sentMessages + droppedMessages).toBe(2 * sent + 1)
    expect(b.received).toHaveLength(sentMessages)
  })

  test('a peer is reported as unreachable once for all messages dropped in one event loop iteration', async () => {
    const a = await member({ id: 'a' })
    dial(a, 'b', `http://127.0.0.1:${await deadPort()}`)
    for (let i = 0; i < 50; i++) a.transport.send([heartbeat('a', 'b', i)])
    await eventually('it is said', () => a.unreachable.length > 0)
    expect(a.unreachable).toEqual(['b'])
    expect(statusOf(a, 'b').traffic.droppedMessages).toBe(50)
  })

  test('proposals that never reached a socket are returned for retry, unless they are too large', async () => {
    const a = await member({ id: 'a', limits: { frameBytesMax: 1_000 } })
    dial(a, 'b', `http://127.0.0.1:${await deadPort()}`)
    const from = memberId('a')
    const propose = (bytes: number): Propose => {
      const data = Buffer.alloc(bytes)
      return {
        kind: 'propose',
        from,
        to: memberId('b'),
        term: 1,
        proposals: [{ kind: EntryKind.command, origin: from, seq: bytes, data, checksum: 0 }],
      }
    }
    const unsent = (): number[] => a.unsent.flatMap(({ proposals }) => proposals.map(({ seq }) => seq))
    a.transport.send([propose(1), heartbeat('a', 'b', 1), propose(2)])
    await eventually('it is said', () => a.unreachable.length > 0)
    expect(unsent()).toEqual([1, 2])
    // To a member that nobody has told us of yet.
    a.transport.send([heartbeat('a', 'f', 1), { ...propose(3), to: memberId('f') }])
    await eventually('it is said', () => a.unreachable.length > 2)
    expect(unsent()).toEqual([1, 2, 3])

    const [c, b] = [await member({ id: 'a', limits: { frameBytesMax: 1_000 } }), await member({ id: 'b' })]
    c.meet(b)
    await connected(c, 'b')
    c.transport.send([propose(2_000)])
    await eventually('it is said', () => c.unreachable.length > 0)
    expect(c.unsent).toEqual([])

    // The socket has ended, and its stream is about to hear of it.
    const ended = vi.spyOn(Stream.prototype, 'write').mockReturnValueOnce(false)
    onTestFinished(() => ended.mockRestore())
    c.transport.send([propose(4)])
    await eventually('it is said', () => c.unreachable.length > 1)
    expect(c.unsent.map(({ proposals }) => proposals[0]?.seq)).toEqual([4])
    expect(statusOf(c, 'b').traffic.droppedMessages).toBe(2)
  })

  test('a large batch is split across frames, and a message too large for a frame is dropped and logged', async () => {
    const a = await member({ id: 'a', limits: { frameBytesMax: 1_000 } })
    const b = await member({ id: 'b' })
    a.meet(b)
    await connected(a, 'b')
    a.transport.send([
      append('a', 'b', 0, [entry(1, 1, Buffer.alloc(600))]),
      append('a', 'b', 1, [entry(2, 1, Buffer.alloc(2_000))]),
      append('a', 'b', 2, [entry(3, 1, Buffer.alloc(600))]),
    ])
    await eventually('two arrive', () => b.received.length === 2)
    expect(b.received.map((message) => message.kind === 'append' && message.prevIndex)).toEqual([0, 2])
    expect(a.log.matching('warn', 'longer than a frame may be')).toHaveLength(1)
    expect(a.unreachable).toEqual(['b'])
  })

  test('traffic is counted at both ends', async () => {
    const a = await member({ id: 'a' })
    const b = await member({ id: 'b' })
    a.meet(b)
    b.meet(a)
    await connected(a, 'b')
    a.transport.send([heartbeat('a', 'b', 1), append('a', 'b', 0, [entry(1, 1, 'x')])])
    await eventually('they arrive', () => b.received.length === 2)
    expect(statusOf(a, 'b').traffic).toMatchObject({ sentMessages: 2, sentAppends: 1, receivedMessages: 0 })
    expect(statusOf(b, 'a').traffic).toMatchObject({ receivedMessages: 2, receivedAppends: 1, sentMessages: 0 })
    expect(b.transport.counters.total.receivedBytes).toBe(a.transport.counters.total.sentBytes - 4)
  })
})

describe('keep-alives', () => {
  const limits = { keepAliveMs: 20, keepAliveTimeoutMs: 200 }

  test('an idle stream stays open, and its round-trip time is measured', async () => {
    const a = await member({ id: 'a', limits })
    const b = await member({ id: 'b', limits })
    a.meet(b)
    const { connectedSinceMs } = await connected(a, 'b')
    await eventually('it stood for twice the time-out', async () => (await roundTripsOf(a)) > 400 / limits.keepAliveMs)
    expect(statusOf(a, 'b').connectedSinceMs).toBe(connectedSinceMs)
    expect(b.server.connectedMembers()).toEqual(['a'])
  })

  test('a half-open stream is closed at both ends', async () => {
    const a = await member({ id: 'a', limits })
    const b = await member({ id: 'b', limits })
    const proxy = await proxyTo(() => b.port)
    dial(a, 'b', proxy.url)
    await connected(a, 'b')
    await eventually('b has it', () => b.server.connectedMembers().length === 1)
    proxy.stall()
    await eventually('a closes it', () => statusOf(a, 'b').connectedSinceMs === undefined)
    await eventually('b closes it', () => b.server.connectedMembers().length === 0)
    expect(a.log.matching('warn', 'MUSTER_PEER_SILENT')).toHaveLength(1)
    expect(b.log.matching('warn', 'MUSTER_PEER_SILENT')).toHaveLength(1)
    expect(a.unreachable).toContain('b')
    expect(a.gone).toEqual([])
  })

  test('a slow stream with a full queue does not time out while bytes are moving', async () => {
    const a = await member({ id: 'a', limits })
    const b = await member({ id: 'b', limits })
    const proxy = await proxyTo(() => b.port)
    dial(a, 'b', proxy.url)
    const { connectedSinceMs } = await connected(a, 'b')
    // So slow that what is queued lasts for the whole test, however seldom this process gets a turn.
    proxy.slowDown(5)
    const startMs = performance.now()
    let wasEverEmpty = false
    await eventually('more than the time-out passed with bytes queued, and something arrived', () => {
      wasEverEmpty ||= statusOf(a, 'b').queuedBytes === 0 && b.received.length > 0
      while (statusOf(a, 'b').queuedBytes < 16_000_000 && statusOf(a, 'b').connectedSinceMs !== undefined) {
        a.transport.send([append('a', 'b', 0, [entry(1, 1, Buffer.alloc(1_000_000))])])
      }
      return performance.now() - startMs > 600 && b.received.length > 0
    })
    expect(statusOf(a, 'b').connectedSinceMs).toBe(connectedSinceMs)
    expect(wasEverEmpty).toBe(false)
  })

  test('a blocked event loop does not make a member time out its peers', async () => {
    const a = await member({ id: 'a', limits })
    const b = await member({ id: 'b', limits })
    a.meet(b)
    const { connectedSinceMs } = await connected(a, 'b')
    await eventually('a keep-alive was answered', async () => (await roundTripsOf(a)) > 0)
    const endMs = performance.now() + 600
    while (performance.now() < endMs) {
      // Holds the loop for three times the time-out.
    }
    const before = await roundTripsOf(a)
    await eventually('both heard each other since', async () => (await roundTripsOf(a)) > before + 1)
    expect(statusOf(a, 'b').connectedSinceMs).toBe(connectedSinceMs)
    expect(b.server.connectedMembers()).toEqual(['a'])
  })
})

describe('membership', () => {
  test('a removed member is notified of its removal and of which peer reported it', async () => {
    const a = await member({ id: 'a' })
    const b = await member({ id: 'b', isMember: () => false, isRemoved: (id) => id === 'a' })
    a.meet(b)
    await eventually('a hears it', () => a.removedBy.length > 0)
    expect(a.removedBy[0]).toBe('b')
    expect(a.log.matching('warn', 'MUSTER_PEER_REMOVED')).toHaveLength(1)
  })

  test('a member that leaves the cluster is disconnected and then rejected as unknown', async () => {
    const members = new Set(['a', 'b'])
    const a = await member({ id: 'a' })
    const b = await member({ id: 'b', isMember: (id) => members.has(id) })
    a.meet(b)
    b.meet(a)
    await eventually('b has the stream', () => b.server.connectedMembers().length === 1)
    members.delete('a')
    b.meet()
    await eventually('a is a stranger', () => statusOf(a, 'b').lastFailure?.code === 'MUSTER_PEER_UNKNOWN')
    expect(b.server.connectedMembers()).toEqual([])
  })

  test('a member does not dial itself', async () => {
    const a = await member({ id: 'a' })
    a.meet(a)
    expect(a.transport.status()).toEqual([])
  })
})

describe('closing', () => {
  test('close() leaves no handle that keeps the process alive', async () => {
    const script = new URL('../support/peer-process.ts', import.meta.url)
    const child = spawn(process.execPath, [fileURLToPath(script)], { stdio: ['ignore', 'pipe', 'inherit'] })
    closers.push(async () => void child.kill('SIGKILL'))
    let output = ''
    child.stdout.on('data', (chunk) => {
      output += chunk
    })
    await eventually('it has ended by itself', () => child.exitCode !== null)
    expect(child.exitCode).toBe(0)
    expect(output).toBe('connected\nstaged\nclosed\n')
  })

  test('messages sent just before close() are delivered', async () => {
    const a = await member({ id: 'a', limits: { closeTimeoutMs: 10_000 } })
    const b = await member({ id: 'b' })
    a.meet(b)
    await connected(a, 'b')
    for (let i = 1; i <= 20; i++)
      a.transport.send([append('a', 'b', 0, [entry(1, 1, Buffer.alloc(1_000_000))]), heartbeat('a', 'b', i)])
    await a.close()
    await eventually('the last arrives', () => indexes(b.received).includes(20))
  })

  test('close() completes even if a peer is not reading, leaves no socket open and reports nothing more', async () => {
    const a = await member({ id: 'a', limits: NO_TIMEOUTS })
    const b = await member({ id: 'b', limits: NO_TIMEOUTS })
    const proxy = await proxyTo(() => b.port)
    const silent = await proxyTo(() => 0)
    a.transport.setRemotes(
      new Map([
        [memberId('b'), [proxy.url]],
        [memberId('c'), [silent.url]],
        [memberId('d'), [`http://127.0.0.1:${await deadPort()}`]],
      ]),
    )
    await connected(a, 'b')
    proxy.stall()
    await eventually('the queue is not empty', () => {
      a.transport.send([append('a', 'b', 0, [entry(1, 1, Buffer.alloc(1_000_000))])])
      return statusOf(a, 'b').queuedBytes > 0
    })
    const unreachable = a.unreachable.length
    await a.close()
    a.transport.send([heartbeat('a', 'b', 1)])
    a.transport.setRemotes(new Map([[memberId('b'), [b.url]]]))
    expect(a.transport.status()).toEqual([])
    proxy.resume()
    silent.resume()
    await eventually('no socket is left', () => proxy.open === 0 && silent.open === 0)
    expect(a.unreachable.length).toBe(unreachable)
    expect(a.gone).toEqual([])
  })
})

async function roundTripsOf({ transport }): Promise<number> {
  const { values } = await transport.counters.roundTrips.get()
  return values.find(({ metricName }) => metricName.endsWith('_count'))?.value ?? 0
}
