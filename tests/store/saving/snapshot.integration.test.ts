/** Tests that snapshots are sent in bounded chunks, and that nothing of a corrupt snapshot is kept. */
import { describe, expect, test } from 'vitest'
import { StoreError } from '../../../src/store/errors.ts'
import { CHUNK_BYTES_MAX, encodeSnapshot, receiveSnapshot } from '../../../src/store/saving/snapshot.ts'
import { chunksOf, received, SavedStore } from '../../support/saved-store.ts'
import { command, StoreRig } from '../../support/store-rig.ts'
import { limits } from '../../support/watch-rig.ts'

async function source(fill: (rig: StoreRig) => void): Promise<{ rig: StoreRig; chunks: Buffer[] }> {
  const rig = new StoreRig()
  fill(rig)
  const chunks: Buffer[] = []
  for await (const chunk of chunksOf(rig.store)) chunks.push(chunk)
  return { rig, chunks }
}

function some(rig: StoreRig): void {
  for (let at = 0; at < 3000; at += 1) rig.do(command.set(`/k/${at % 50}/${at}`, 'v'.repeat(200)))
}

async function* inPieces(bytes: Buffer, size: number): AsyncIterable<Buffer> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

describe('sending a snapshot', () => {
  test('produces chunks of at most 256 KiB, even when a single value is larger', async () => {
    const { chunks } = await source((rig) => {
      some(rig)
      rig.do(command.set('/large', 'x'.repeat(1_000_000)))
    })
    expect(Math.max(...chunks.map((chunk) => chunk.length))).toBe(CHUNK_BYTES_MAX)
    expect(chunks.length).toBeGreaterThan(8)
  })

  test('sends the state at the time of capture, without later writes', async () => {
    const { rig } = await source(some)
    const digest = rig.store.digest()
    const chunks = chunksOf(rig.store)
    rig.do(command.set('/k/1/1', 'new'))
    rig.do(command.remove('/k', { recursive: true }))
    rig.store.captureCheckpoint().markSaved()
    expect((await received(chunks)).digest()).toBe(digest)
  })

  test('yields to the event loop between chunks', async () => {
    const { rig, chunks } = await source(some)
    let pauses = 0
    await received(encodeSnapshot(rig.store.captureImage(), new SavedStore(), async () => void pauses++))
    expect(pauses).toBeGreaterThan(chunks.length / 3)
  })

  test('does not read the disk when all past events are in memory, even if the first indexes have no event', async () => {
    const rig = new StoreRig()
    rig.apply({ kind: 'skipIndex', to: 5 })
    rig.do(command.set('/k', 'v'))
    const gone = { read: async () => ({ lostUpToIndex: 100 }) }
    const store = await received(chunksOf(rig.store, gone))
    expect([store.digest(), store.history.length]).toEqual([rig.store.digest(), 1])
  })

  test('fails once when past events are corrupt, and omits them on the next attempt', async () => {
    const disk = new SavedStore()
    const rig = new StoreRig({ history: limits({ memoryEventsMax: 5 }) })
    for (let at = 1; at <= 20; at += 1) rig.do(command.set('/k', String(at)))
    await disk.save(rig.store)
    const damaged = { read: async (from: number) => (from <= 10 ? { lostUpToIndex: 10 } : disk.read(from)) }
    await expect(received(chunksOf(rig.store, damaged))).rejects.toMatchObject({
      code: 'MUSTER_SNAPSHOT_BROKEN',
      cause: { code: 'MUSTER_DATA_DAMAGED' },
    })
    const store = await received(chunksOf(rig.store, damaged))
    expect([store.digest(), store.history.clearedTo, store.history.length]).toEqual([rig.store.digest(), 10, 10])
  })
})

describe('staging a snapshot', () => {
  test.each([1, 13, 1000, 10_000_000])('accepts chunks of %i bytes', async (size) => {
    const { rig, chunks } = await source((filled) => {
      for (let at = 0; at < 40; at += 1) filled.do(command.set(`/k${at}`, 'v'.repeat(at)))
    })
    const disk = new SavedStore()
    const store = await disk.receive(inPieces(Buffer.concat(chunks), size))
    expect([store.digest(), store.stateMeta, disk.nodeCount]).toEqual([rig.store.digest(), rig.store.stateMeta, 40])
  })

  test('works for an empty state', async () => {
    const disk = new SavedStore()
    const store = await disk.receive(chunksOf(new StoreRig().store))
    expect([store.appliedIndex, disk.nodeCount]).toEqual([0, 0])
  })
})

describe('receiving a broken snapshot stream', () => {
  async function refused(chunks: AsyncIterable<Buffer>): Promise<void> {
    const disk = new SavedStore()
    const live = new StoreRig()
    live.do(command.set('/live', 'v'))
    await disk.save(live.store)
    await expect(disk.receive(chunks)).rejects.toMatchObject({ code: 'MUSTER_SNAPSHOT_BROKEN' })
    expect([disk.files.tables.size, disk.nodeCount]).toEqual([1, 1])
    expect((await disk.restore()).digest()).toBe(live.store.digest())
  }

  test('fails and keeps nothing when the stream is truncated at any point', async () => {
    const { chunks } = await source((rig) => {
      for (let at = 0; at < 5; at += 1) rig.do(command.set(`/k${at}`, 'v'))
    })
    const bytes = Buffer.concat(chunks)
    for (let length = 0; length < bytes.length; length += 7) await refused(inPieces(bytes.subarray(0, length), 50))
    await refused(inPieces(bytes.subarray(0, bytes.length - 1), 50))
  })

  test('fails and keeps nothing when a bit is flipped', async () => {
    const { chunks } = await source((rig) => {
      for (let at = 0; at < 5; at += 1) rig.do(command.set(`/k${at}`, 'v'))
    })
    const bytes = Buffer.concat(chunks)
    for (let at = 0; at < bytes.length; at += 3) {
      const damaged = Buffer.from(bytes)
      damaged[at] = (damaged[at] as number) ^ (1 << (at % 8))
      await refused(inPieces(damaged, 64))
    }
  })

  test('fails and keeps nothing when the stream has trailing bytes', async () => {
    const { chunks } = await source(some)
    await refused(inPieces(Buffer.concat([...chunks, Buffer.from('x')]), 100_000))
    await refused(
      (async function* () {
        yield* chunks
        yield Buffer.from('x')
      })(),
    )
  })

  test('fails and keeps nothing when the data is not a snapshot', async () => {
    await refused(inPieces(Buffer.from('GET / HTTP/1.1\r\n\r\n'), 4))
  })

  test("fails with the source's error as the cause when the source throws", async () => {
    const { chunks } = await source(some)
    const gone = new Error('connection reset')
    const failing = async function* (): AsyncIterable<Buffer> {
      yield chunks[0] as Buffer
      throw gone
    }
    await refused(failing())
    await expect(received(failing())).rejects.toMatchObject({ cause: gone })
  })

  test('reports a disk failure as MUSTER_DISK_FAILED, not as a broken snapshot', async () => {
    const { chunks } = await source(some)
    const full = { add: () => Promise.reject(new StoreError('MUSTER_DISK_FAILED', 'no space')) }
    await expect(receiveSnapshot(inPieces(Buffer.concat(chunks), 1e6), full)).rejects.toMatchObject({
      code: 'MUSTER_DISK_FAILED',
    })
  })
})
