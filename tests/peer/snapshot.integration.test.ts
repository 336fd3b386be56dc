/**
 * Tests snapshot transfers, which use a separate stream. A transfer is all or nothing, runs at the speed of the slower end, and only one
 * runs per peer.
 */

import { connect } from 'node:net'
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { encodeInstallSnapshot } from '../../src/peer/codec.ts'
import { handshakeRequestHeaders } from '../../src/peer/handshake.ts'
import type { SnapshotSink, SnapshotSource } from '../../src/peer/options.ts'
import { memberId } from '../../src/raft/types.ts'
import { eventually } from '../support/eventually.ts'
import {
  chunkSource,
  collectingSink,
  heartbeat,
  identityOf,
  installSnapshot,
  NO_TIMEOUTS,
  TestMember,
  type TestMemberOptions,
} from '../support/peer-members.ts'
import { TcpProxy } from '../support/tcp-proxy.ts'

const closers: (() => Promise<unknown>)[] = []
afterEach(async () => {
  await Promise.all(closers.splice(0).map((close) => close()))
})

async function member(options: TestMemberOptions): Promise<TestMember> {
  const made = await new TestMember(options).listen()
  closers.push(() => made.close())
  return made
}

async function pair(
  a: Partial<TestMemberOptions>,
  b: Partial<TestMemberOptions>,
): Promise<{ a: TestMember; b: TestMember; proxy: TcpProxy }> {
  const sender = await member({ id: 'a', ...a })
  const receiver = await member({ id: 'b', ...b })
  const proxy = await new TcpProxy(() => receiver.port).listen()
  closers.push(() => proxy.close())
  sender.transport.setRemotes(new Map([[receiver.id, [proxy.url]]]))
  await eventually('a connects', () => sender.isConnectedTo(receiver))
  return { a: sender, b: receiver, proxy }
}

async function told(from: TestMember): Promise<boolean> {
  await eventually('the sender is told', () => from.snapshots.length > 0)
  expect(from.snapshots).toHaveLength(1)
  return (from.snapshots[0] as { ok: boolean }).ok
}

/** A source that can be watched: how much it was asked for, and whether it was let go of. */
function watchedSource(chunk: Uint8Array, count: number): { source: SnapshotSource; asked: number; isLetGo: boolean } {
  const watched = {
    asked: 0,
    isLetGo: false,
    source: {
      async open(offer) {
        const chunks = async function* () {
          try {
            for (let i = 0; i < count; i++) {
              watched.asked++
              yield chunk
            }
          } finally {
            watched.isLetGo = true
          }
        }
        return { message: offer, chunks: chunks() }
      },
    } satisfies SnapshotSource,
  }
  return watched
}

/** A sink that takes no chunk until it is let. */
function gatedSink(): {
  sink: SnapshotSink
  open: () => void
  failure: () => unknown
  bytes: number
  hasBegun: boolean
} {
  let open = (): void => {}
  const gate = new Promise<void>((resolve) => {
    open = resolve
  })
  let failure: unknown
  const gated = {
    hasBegun: false,
    bytes: 0,
    open,
    failure: () => failure,
    sink: {
      async stage(_from, _message, chunks) {
        gated.hasBegun = true
        await gate
        try {
          for await (const chunk of chunks) gated.bytes += chunk.length
        } catch (error) {
          failure = error
          throw error
        }
        return true
      },
    } satisfies SnapshotSink,
  }
  return gated
}

const MESSAGE = installSnapshot('a', 'b', 42)

describe('a snapshot transfer', () => {
  test('delivers the exact bytes, with the metadata that the source provided', async () => {
    const chunks = Array.from({ length: 50 }, (_, i) => Buffer.alloc(1 + i * 977, i))
    const newer = installSnapshot('a', 'b', 43)
    const inner = chunkSource(chunks)
    const source: SnapshotSource = {
      open: async (offer) => {
        const outgoing = await inner.open(offer)
        return outgoing === undefined ? undefined : { ...outgoing, message: newer }
      },
    }
    const { sink, staged } = collectingSink()
    const { a, b } = await pair({ source }, { sink })
    a.transport.sendSnapshot(b.id, MESSAGE)
    expect(await told(a)).toBe(true)
    expect(staged).toHaveLength(1)
    expect(staged[0]?.from).toBe('a')
    expect(staged[0]?.message).toEqual(newer)
    expect(staged[0]?.bytes.equals(Buffer.concat(chunks))).toBe(true)
    expect(b.received).toEqual([])
  })

  test('is reported as failed without sending when the source declines because the term has ended', async () => {
    const { sink, staged } = collectingSink()
    const { a, b } = await pair({ source: { open: async () => undefined } }, { sink })
    a.transport.sendSnapshot(b.id, MESSAGE)
    expect(await told(a)).toBe(false)
    expect(staged).toEqual([])
  })

  test('may be empty', async () => {
    const { sink, staged } = collectingSink()
    const { a, b } = await pair({ source: chunkSource([]) }, { sink })
    a.transport.sendSnapshot(b.id, MESSAGE)
    expect(await told(a)).toBe(true)
    expect(staged[0]?.bytes).toHaveLength(0)
  })

  test('applies backpressure from the sink and does not block other messages', async () => {
    const gated = gatedSink()
    const watched = watchedSource(Buffer.alloc(64 * 1024, 1), 2_000)
    const { a, b } = await pair({ source: watched.source }, { sink: gated.sink })
    a.transport.sendSnapshot(b.id, MESSAGE)
    await eventually('the sink has begun', () => gated.hasBegun)
    a.transport.send([heartbeat('a', 'b', 1)])
    await eventually('a message passes', () => b.received.length === 1)
    let asked = -1
    await eventually('the source stands still', () => {
      const isStill = watched.asked === asked && asked > 0
      asked = watched.asked
      return isStill
    })
    // What is under way fills the buffers of the sockets and no more: 128 MB in all, some MB in the kernel.
    expect(watched.asked).toBeLessThan(500)
    gated.open()
    expect(await told(a)).toBe(true)
    expect(gated.bytes).toBe(2_000 * 64 * 1024)
    expect(watched.isLetGo).toBe(true)
  })

  test('is reported as failed when the sink discards the snapshot', async () => {
    const sink: SnapshotSink = {
      async stage(_from, _message, chunks) {
        for await (const _chunk of chunks);
        return false
      },
    }
    const { a, b } = await pair({ source: chunkSource([Buffer.from('damaged')]) }, { sink })
    a.transport.sendSnapshot(b.id, MESSAGE)
    expect(await told(a)).toBe(false)
    expect(a.log.matching('warn', 'MUSTER_PEER_SNAPSHOT_REFUSED')).toHaveLength(1)
  })

  test("is reported as failed, with the sink's error, when the checksum is wrong", async () => {
    const sink: SnapshotSink = {
      async stage(_from, _message, chunks) {
        for await (const _chunk of chunks);
        throw new Error('checksum differs')
      },
    }
    const { a, b } = await pair({ source: chunkSource([Buffer.from('damaged')]) }, { sink })
    a.transport.sendSnapshot(b.id, MESSAGE)
    expect(await told(a)).toBe(false)
    expect(String(a.log.matching('warn', 'MUSTER_PEER_SNAPSHOT_REFUSED')[0]?.fields.reason)).toContain(
      'checksum differs',
    )
  })

  test('stops early when the sink rejects the snapshot immediately', async () => {
    const watched = watchedSource(Buffer.alloc(64 * 1024, 1), 100_000)
    const { a, b } = await pair({ source: watched.source }, { sink: { stage: async () => false } })
    a.transport.sendSnapshot(b.id, MESSAGE)
    expect(await told(a)).toBe(false)
    await eventually('the source is let go of', () => watched.isLetGo)
    expect(watched.asked).toBeLessThan(1_000)
  })

  test('fails at both ends and releases the source when the connection breaks', async () => {
    const gated = gatedSink()
    const watched = watchedSource(Buffer.alloc(64 * 1024, 1), 100_000)
    const { a, b, proxy } = await pair({ source: watched.source }, { sink: gated.sink })
    a.transport.sendSnapshot(b.id, MESSAGE)
    await eventually('the sink has begun', () => gated.hasBegun)
    proxy.cut()
    expect(await told(a)).toBe(false)
    gated.open()
    await eventually('the sink is told', () => gated.failure() !== undefined)
    await eventually('the view is let go of', () => watched.isLetGo)
  })

  test('fails at both ends when the source throws midway', async () => {
    const source: SnapshotSource = {
      open: async (offer) => ({
        message: offer,
        chunks: (async function* () {
          yield Buffer.alloc(100_000)
          throw new Error('cannot read row')
        })(),
      }),
    }
    const gated = gatedSink()
    gated.open()
    const { a, b } = await pair({ source }, { sink: gated.sink })
    a.transport.sendSnapshot(b.id, MESSAGE)
    expect(await told(a)).toBe(false)
    expect(JSON.stringify(a.log.lines)).toContain('cannot read row')
    await eventually('the sink is told', () => gated.failure() !== undefined)
  })

  test('is reported as failed when the source cannot be opened', async () => {
    const source: SnapshotSource = { open: () => Promise.reject(new Error('no view')) }
    const { a, b } = await pair({ source }, {})
    a.transport.sendSnapshot(b.id, MESSAGE)
    expect(await told(a)).toBe(false)
  })

  test('is aborted by the sender when the source stalls', async () => {
    const source: SnapshotSource = {
      open: async (offer) => ({
        message: offer,
        chunks: (async function* () {
          yield Buffer.alloc(10)
          await new Promise(() => {})
        })(),
      }),
    }
    const gated = gatedSink()
    gated.open()
    const { a, b } = await pair({ source, limits: { snapshotIdleMs: 100 } }, { sink: gated.sink })
    a.transport.sendSnapshot(b.id, MESSAGE)
    expect(await told(a)).toBe(false)
    expect(a.log.matching('warn', 'MUSTER_PEER_SILENT')).toHaveLength(1)
    await eventually('the sink is told', () => gated.failure() !== undefined)
  })

  test('is aborted by the receiver when the sender stalls', async () => {
    const gated = gatedSink()
    gated.open()
    const { a, b, proxy } = await pair(
      { source: watchedSource(Buffer.alloc(64 * 1024, 1), 100_000).source },
      { sink: gated.sink, limits: { snapshotIdleMs: 100 } },
    )
    a.transport.sendSnapshot(b.id, MESSAGE)
    await eventually('it moves', () => gated.bytes > 0)
    proxy.stall()
    await eventually('the sink is told', () => gated.failure() !== undefined)
    expect(gated.failure()).toMatchObject({ code: 'MUSTER_PEER_SILENT' })
  })

  test('does not time out while the sink is slowly processing a chunk', async () => {
    let chunksTaken = 0
    const sink: SnapshotSink = {
      async stage(_from, _message, chunks) {
        for await (const _chunk of chunks) {
          chunksTaken++
          const endMs = performance.now() + 150
          await eventually('the slow disk is done', () => performance.now() > endMs)
        }
        return true
      },
    }
    const { a, b } = await pair(
      { source: chunkSource([Buffer.alloc(10), Buffer.alloc(10)]) },
      { sink, limits: { snapshotIdleMs: 100 } },
    )
    a.transport.sendSnapshot(b.id, MESSAGE)
    expect(await told(a)).toBe(true)
    expect(chunksTaken).toBeGreaterThan(0)
  })
})

describe('a slow snapshot transfer', () => {
  test('does not time out at either end as long as it makes progress', async () => {
    const limits = { snapshotIdleMs: 400 }
    const source: SnapshotSource = {
      open: async (offer) => ({
        message: offer,
        chunks: (async function* () {
          for (let i = 0; i < 10; i++) {
            yield Buffer.alloc(10, i)
            const endMs = performance.now() + 80
            await eventually('the slow disk is done', () => performance.now() > endMs)
          }
        })(),
      }),
    }
    const { sink, staged } = collectingSink()
    const { a, b } = await pair({ source, limits }, { sink, limits })
    a.transport.sendSnapshot(b.id, MESSAGE)
    expect(await told(a)).toBe(true)
    expect(staged[0]?.bytes).toHaveLength(100)
  })
})

describe('concurrent snapshot transfers', () => {
  test('a second snapshot to the same peer is rejected while the first is being sent', async () => {
    const gated = gatedSink()
    const { a, b } = await pair({ source: chunkSource([Buffer.alloc(10)]) }, { sink: gated.sink })
    a.transport.sendSnapshot(b.id, MESSAGE)
    a.transport.sendSnapshot(b.id, MESSAGE)
    expect(await told(a)).toBe(false)
    gated.open()
    await eventually('the first is staged', () => a.snapshots.length === 2)
    expect(a.snapshots[1]).toEqual({ id: 'b', ok: true })
    a.transport.sendSnapshot(b.id, MESSAGE)
    await eventually('a third is staged', () => a.snapshots.length === 3)
    expect(a.snapshots[2]).toEqual({ id: 'b', ok: true })
  })

  test('a second snapshot from the same peer is rejected while the first is being received', async () => {
    const gated = gatedSink()
    const { a, b } = await pair({ source: chunkSource([Buffer.alloc(10)]) }, { sink: gated.sink })
    a.transport.sendSnapshot(b.id, MESSAGE)
    await eventually('the sink has begun', () => gated.hasBegun)
    const response = await post(b, handshakeRequestHeaders(a.identity, b.id))
    expect(response.status).toBe(409)
    expect(await response.json()).toMatchObject({ code: 'MUSTER_PEER_SNAPSHOT_BUSY' })
    gated.open()
    expect(await told(a)).toBe(true)
  })
})

async function post(to: TestMember, headers: Record<string, string>): Promise<Response> {
  return fetch(`${to.url}/muster/v1/peer/snapshot`, {
    method: 'POST',
    headers: {
      'muster-message': encodeInstallSnapshot(MESSAGE).toString('base64'),
      ...headers,
      'content-type': 'application/vnd.muster.snapshot',
    },
    body: 'rows',
  })
}

describe('an invalid snapshot request', () => {
  const greeting = handshakeRequestHeaders(identityOf('a'), memberId('b'))

  test.each([
    ['the wrong cluster id', { 'muster-cluster-id': 'c2' }, 409, 'MUSTER_PEER_CLUSTER'],
    ['a malformed message', { 'muster-message': 'AAAA' }, 400, 'MUSTER_PEER_BAD_MESSAGE'],
    ['no message', { 'muster-message': '' }, 400, 'MUSTER_PEER_BAD_MESSAGE'],
  ])('is rejected before it reaches the sink if it has %s', async (_what, headers, status, code) => {
    const { sink, staged } = collectingSink()
    const b = await member({ id: 'b', sink })
    const response = await post(b, { ...greeting, ...headers })
    expect(response.status).toBe(status)
    expect(await response.json()).toMatchObject({ code })
    expect(b.log.matching('warn', code)).toHaveLength(1)
    expect(staged).toEqual([])
  })

  test("gets 422 with the sink's error when the sink throws", async () => {
    const sink: SnapshotSink = {
      async stage(_from, _message, chunks) {
        for await (const _chunk of chunks) throw new Error('format 9 is not known here')
        return true
      },
    }
    const b = await member({ id: 'b', sink })
    const response = await post(b, greeting)
    expect(response.status).toBe(422)
    expect(await response.json()).toEqual({
      code: 'MUSTER_PEER_SNAPSHOT_REFUSED',
      message: 'format 9 is not known here',
    })
  })

  test('fails in the sink when the connection ends before the body is complete', async () => {
    const gated = gatedSink()
    gated.open()
    const b = await member({ id: 'b', sink: gated.sink })
    const socket = connect({ port: b.port, host: '127.0.0.1' })
    closers.push(async () => void socket.destroy())
    const lines = Object.entries({
      ...greeting,
      'muster-message': encodeInstallSnapshot(MESSAGE).toString('base64'),
      'content-type': 'application/vnd.muster.snapshot',
      'transfer-encoding': 'chunked',
    }).map(([name, value]) => `${name}: ${value}\r\n`)
    socket.write(`POST /muster/v1/peer/snapshot HTTP/1.1\r\nhost: x\r\n${lines.join('')}\r\n4\r\nrows\r\n`)
    await eventually('a chunk arrives', () => gated.bytes === 4)
    socket.end()
    await eventually('the sink is told', () => gated.failure() !== undefined)
  })
})

describe('closing during a snapshot transfer', () => {
  test('closing the sender aborts the transfer and releases the source', async () => {
    const gated = gatedSink()
    const watched = watchedSource(Buffer.alloc(64 * 1024, 1), 100_000)
    const { a, b } = await pair(
      { limits: NO_TIMEOUTS, source: watched.source },
      { limits: NO_TIMEOUTS, sink: gated.sink },
    )
    a.transport.sendSnapshot(b.id, MESSAGE)
    await eventually('the sink has begun', () => gated.hasBegun)
    await a.transport.close()
    await eventually('the view is let go of', () => watched.isLetGo)
    expect(a.snapshots).toEqual([])
  })

  test('a source that finishes opening after the transfer was aborted is released', async () => {
    const watched = watchedSource(Buffer.alloc(10), 5)
    let open = (): void => {}
    const gate = new Promise<void>((resolve) => {
      open = resolve
    })
    const source: SnapshotSource = {
      async open(offer) {
        await gate
        return watched.source.open(offer)
      },
    }
    const { a, b } = await pair({ source }, {})
    a.transport.sendSnapshot(b.id, MESSAGE)
    await a.transport.close()
    open()
    await eventually('the view is let go of', () => watched.isLetGo)
  })

  test('a read error in the source of an aborted transfer causes no unhandled rejection', async () => {
    const unhandled = vi.fn()
    process.on('unhandledRejection', unhandled)
    onTestFinished(() => void process.off('unhandledRejection', unhandled))
    const opening = Promise.withResolvers()
    const { a, b } = await pair({ source: { open: () => opening.promise } }, {})
    a.transport.sendSnapshot(b.id, MESSAGE)
    await a.transport.close()
    const next = vi.fn().mockRejectedValue(new Error('EIO'))
    opening.resolve({ message: MESSAGE, chunks: { [Symbol.asyncIterator]: () => ({ next }) } })
    await eventually('the read', () => next.mock.calls.length > 0)
    await new Promise(setImmediate)
    expect(unhandled).not.toHaveBeenCalled()
  })

  test('a transfer to a member that left the cluster is aborted and reported as failed', async () => {
    const gated = gatedSink()
    const { a, b } = await pair({ source: chunkSource([Buffer.alloc(10)]) }, { sink: gated.sink })
    a.transport.sendSnapshot(b.id, MESSAGE)
    await eventually('the sink has begun', () => gated.hasBegun)
    a.transport.setRemotes(new Map())
    expect(await told(a)).toBe(false)
  })

  test('closing the receiver aborts the transfer without waiting for a hung sink', async () => {
    const gated = gatedSink()
    const { a, b } = await pair(
      { limits: NO_TIMEOUTS, source: chunkSource([Buffer.alloc(10)]) },
      { limits: NO_TIMEOUTS, sink: gated.sink },
    )
    a.transport.sendSnapshot(b.id, MESSAGE)
    await eventually('the sink has begun', () => gated.hasBegun)
    await b.server.close()
    expect(await told(a)).toBe(false)
  })
})
