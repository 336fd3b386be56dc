/** Tests the event history: an exact limit by count and a bound by bytes, in memory and on disk. */

import { describe, expect, test } from 'vitest'
import { HISTORY_LIMITS_DEFAULT, type HistoryLimits } from '../../../src/store/options.ts'
import { SavedStore } from '../../support/saved-store.ts'
import { command, StoreRig, ttl } from '../../support/store-rig.ts'

function rigWith(more: Partial<HistoryLimits>): StoreRig {
  return new StoreRig({ history: { ...HISTORY_LIMITS_DEFAULT, ...more } })
}

function oldest(rig: StoreRig): number {
  return rig.store.history.clearedTo + 1
}

async function indexesOnDisk(disk: SavedStore): Promise<number[]> {
  const { blocks, release } = (await disk.storage).pinHistory()
  release()
  const runs = blocks.flatMap((block) => block.runs)
  return runs.flatMap(([first, last]) => Array.from({ length: last - first + 1 }, (_, at) => first + at))
}

describe('the event count limit', () => {
  test('with a limit of 1,000, the oldest watchable index is the current index minus 999, whatever the batching', () => {
    for (const turn of [1, 7, 64, 5000]) {
      const rig = rigWith({ eventsMax: 1000 })
      for (let at = 1; at <= 2500; at += 1) {
        rig.do(command.set(`/k${at % 10}`, 'v'))
        if (at % turn === 0) rig.store.captureCheckpoint().markSaved()
        expect(oldest(rig)).toBe(Math.max(1, at - 999))
      }
    }
  })

  test('refreshes and membership changes advance the index without using a history slot', () => {
    const rig = rigWith({ eventsMax: 3 })
    for (let at = 0; at < 3; at += 1) rig.do(command.set('/k', 'v'))
    for (let at = 0; at < 5; at += 1) rig.do(command.set('/k', '', { refresh: true, ttl: ttl(1000) }))
    rig.apply({ kind: 'putMember', id: 'a', peerUrls: [], name: 'n', clientUrls: [] })
    expect([oldest(rig), rig.store.storeIndex]).toEqual([1, 9])
    rig.do(command.set('/k', 'v'))
    expect([oldest(rig), rig.store.storeIndex]).toEqual([2, 10])
  })

  test('blocks with only expired events are deleted at the next checkpoint', async () => {
    const disk = new SavedStore()
    const rig = rigWith({ eventsMax: 20 })
    for (let at = 1; at <= 200; at += 1) {
      rig.do(command.set('/k', 'v'))
      if (at % 6 !== 0) continue
      await disk.save(rig.store)
      const kept = await indexesOnDisk(disk)
      expect(kept.at(-1)).toBe(at)
      expect(kept[0]).toBeLessThanOrEqual(oldest(rig))
      expect(kept.length).toBeLessThan(20 + 6)
    }
  })
})

describe('the history byte limit', () => {
  test('the oldest blocks are dropped whole, and their events can no longer be watched', async () => {
    const disk = new SavedStore()
    const rig = rigWith({ eventsBytesMax: 10_000 })
    for (let at = 1; at <= 100; at += 1) {
      rig.do(command.create(`/k${at}`, 'v'.repeat(900)))
      await disk.save(rig.store)
    }
    const kept = await indexesOnDisk(disk)
    expect(kept[0]).toBe(oldest(rig))
    expect(kept.length).toBeGreaterThan(7)
    expect(kept.length).toBeLessThan(12)
    expect(rig.store.history.memoryLength).toBe(kept.length)
  })

  test('the newest block stays however large it is', () => {
    const rig = rigWith({ eventsBytesMax: 10 })
    rig.do(command.set('/k', 'v'.repeat(1000)))
    rig.store.captureCheckpoint().markSaved()
    expect(oldest(rig)).toBe(1)
  })

  test('many large events are split across several blocks', async () => {
    const disk = new SavedStore()
    const rig = rigWith({})
    for (let at = 1; at <= 30; at += 1) rig.do(command.create(`/k${at}`, 'v'.repeat(200_000)))
    await disk.save(rig.store)
    expect(await indexesOnDisk(disk)).toEqual(Array.from({ length: 30 }, (_, at) => at + 1))
    expect(await disk.read(1)).toHaveLength(2)
  })
})

describe('the in-memory history', () => {
  test('is bounded by count and by bytes once the events are on disk', () => {
    const rig = rigWith({ memoryEventsMax: 50, memoryBytesMax: 20_000 })
    for (let at = 0; at < 500; at += 1) rig.do(command.create(`/a${at}`, 'v'))
    rig.store.captureCheckpoint().markSaved()
    expect(rig.store.history.memoryLength).toBe(50)
    expect(rig.store.history.memoryFrom).toBe(451)
    for (let at = 0; at < 500; at += 1) rig.do(command.create(`/b${at}`, 'v'.repeat(2000)))
    rig.store.captureCheckpoint().markSaved()
    expect(rig.store.history.memoryLength).toBeLessThanOrEqual(8)
    expect(rig.store.history.memoryLength).toBeGreaterThanOrEqual(7)
    expect(rig.store.history.length).toBe(1000)
  })

  test('keeps events until they are on disk, even after a checkpoint has captured them', () => {
    const rig = rigWith({ memoryEventsMax: 10 })
    for (let at = 0; at < 100; at += 1) rig.do(command.set('/k', 'v'))
    const cut = rig.store.captureCheckpoint()
    for (let at = 0; at < 30; at += 1) rig.do(command.set('/k', 'v'))
    expect(rig.store.history.memoryLength).toBe(130)
    cut.markSaved()
    expect(rig.store.history.memoryLength).toBe(30)
    rig.store.captureCheckpoint().markSaved()
    expect(rig.store.history.memoryLength).toBe(10)
  })
})
