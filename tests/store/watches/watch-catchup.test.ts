/** Tests watchers that replay past events: ordering, backpressure, sharing the event loop, reading from disk, and snapshot installation. */

import { setImmediate as nextTurn } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { StoreError } from '../../../src/store/errors.ts'
import type { StoreOptions } from '../../../src/store/options.ts'
import type { HistoryReader } from '../../../src/store/ports.ts'
import { chunksOf, received, SavedStore } from '../../support/saved-store.ts'
import { command, StoreRig } from '../../support/store-rig.ts'
import { limits, record, settled } from '../../support/watch-rig.ts'

const { set, remove } = command

describe('a live stream whose sink is full', () => {
  test('pauses until the sink is ready, and misses no events', async () => {
    const rig = new StoreRig()
    let room = 2
    let open: () => void = () => {}
    const { log } = record(rig, '/a', {
      deliver: (event) => {
        if (room === 0) return false
        room -= 1
        log.push(`${event.index}`)
        return true
      },
      whenReady: () => {
        return new Promise((resolve) => {
          open = resolve
        })
      },
    })
    for (let at = 1; at <= 5; at += 1) rig.do(set('/a', String(at)))
    await settled()
    expect(log).toEqual(['1', '2'])
    room = 100
    open()
    await settled()
    expect(log).toEqual(['1', '2', '3', '4', '5'])
    rig.do(set('/a', 'live'))
    expect(log).toEqual(['1', '2', '3', '4', '5', '6'])
  })

  test('ends with "cleared" when its next event drops out of the history', async () => {
    const rig = new StoreRig({ history: limits({ eventsMax: 10 }) })
    let open: () => void = () => {}
    const { log } = record(rig, '/a', {
      deliver: () => false,
      whenReady: () => {
        return new Promise((resolve) => {
          open = resolve
        })
      },
    })
    for (let at = 1; at <= 20; at += 1) rig.do(set('/a', String(at)))
    open()
    await settled()
    expect(log).toEqual(['closed cleared'])
  })
})

describe('a stream that starts at a past index', () => {
  test('resumes where it stopped when its sink fills up, from memory and from disk', async () => {
    for (const memoryEventsMax of [1000, 5]) {
      const disk = new SavedStore()
      const rig = new StoreRig({ history: limits({ memoryEventsMax }), historyReader: disk })
      for (let at = 1; at <= 200; at += 1) rig.do(set('/a', String(at)))
      await disk.save(rig.store)
      let room = 0
      const { log } = record(rig, '/a', {
        since: 1,
        deliver: (event) => {
          if (room === 0) return false
          room -= 1
          return log.push(`${event.index}`) > 0
        },
        whenReady: () => {
          room = 30
          return undefined
        },
      })
      await settled()
      expect(log).toEqual(Array.from({ length: 200 }, (_, at) => `${at + 1}`))
    }
  })

  test('catches up over many event loop iterations when there are many such streams', async () => {
    const rig = new StoreRig()
    for (let at = 1; at <= 4000; at += 1) rig.do(set(at === 4000 ? '/last' : '/busy', 'v'))
    const watchers = Array.from({ length: 1000 }, () => record(rig, '/last', { since: 1, recursive: true }))
    const arrived = (): number => watchers.filter(({ log }) => log.length === 1).length
    let most = 0
    let before = 0
    for (let pass = 0; pass < 2000 && before < watchers.length; pass += 1) {
      await nextTurn()
      const now = arrived()
      most = Math.max(most, now - before)
      before = now
    }
    expect(before).toBe(watchers.length)
    expect(most).toBeGreaterThan(0)
    expect(most).toBeLessThan(100)
  })

  test('receives past events in order, then live ones, and none before watch() returns', async () => {
    const rig = new StoreRig()
    for (let at = 1; at <= 200; at += 1) rig.do(set('/a', String(at)))
    const { log } = record(rig, '/a', { since: 1 })
    expect(log).toEqual([])
    rig.do(set('/a', 'between'))
    await settled()
    rig.do(set('/a', 'live'))
    expect(log).toEqual(Array.from({ length: 202 }, (_, at) => `set /a ${at + 1}`))
  })

  test('waits for its sink after every 64 events', async () => {
    const rig = new StoreRig()
    for (let at = 1; at <= 150; at += 1) rig.do(set('/a', String(at)))
    const gates: (() => void)[] = []
    const { log } = record(rig, '/a', { since: 1, whenReady: () => new Promise((resolve) => gates.push(resolve)) })
    const seen: number[] = []
    for (let round = 0; round < 4; round += 1) {
      await settled()
      seen.push(log.length)
      gates.shift()?.()
    }
    await settled()
    expect([...seen, log.length]).toEqual([0, 64, 128, 150, 150])
    rig.do(set('/a', 'live'))
    expect(log.length).toBe(151)
  })

  test('ends with "cleared" when its next event drops out of the history', async () => {
    const rig = new StoreRig({ history: limits({ eventsMax: 100 }) })
    for (let at = 1; at <= 100; at += 1) rig.do(set('/a', String(at)))
    let open: () => void = () => {}
    const { log } = record(rig, '/a', {
      since: 1,
      whenReady: () =>
        new Promise((resolve) => {
          open = resolve
        }),
    })
    for (let at = 1; at <= 100; at += 1) rig.do(set('/b', String(at)))
    open()
    await settled()
    expect(log).toEqual(['closed cleared'])
  })

  test('closes with "overflow" when its sink keeps refusing past events', async () => {
    const rig = new StoreRig()
    for (let at = 1; at <= 5; at += 1) rig.do(set('/a', String(at)))
    let asked = 0
    const { log } = record(rig, '/a', {
      since: 1,
      deliver: () => {
        asked += 1
        return asked < 3
      },
    })
    await settled()
    rig.do(set('/a', 'live'))
    expect([log, asked, rig.store.watchers.count]).toEqual([['closed overflow'], 4, 0])
  })

  test('can be cancelled while it is catching up', async () => {
    const rig = new StoreRig()
    rig.do(set('/a', '1'))
    const { log, answer } = record(rig, '/a', { since: 1 })
    if (answer.kind === 'registered') answer.watcher.cancel()
    await settled()
    expect(log).toEqual([])
  })
})

describe('events that are only on disk', () => {
  function withDisk(reader?: (disk: SavedStore) => HistoryReader): { rig: StoreRig; drain: () => Promise<void> } {
    const disk = new SavedStore()
    const rig = new StoreRig({
      history: limits({ memoryEventsMax: 5 }),
      historyReader: reader?.(disk) ?? disk,
    })
    return { rig, drain: () => disk.save(rig.store) }
  }

  test('are read for both streaming and one-shot watchers', async () => {
    const { rig, drain } = withDisk()
    for (let at = 1; at <= 300; at += 1) {
      rig.do(set(at % 100 === 7 ? '/rare' : '/a', String(at)))
      if (at % 10 === 0) await drain()
    }
    const stream = record(rig, '/rare', { since: 1 })
    const single = record(rig, '/rare', { since: 8, stream: false })
    expect(single.answer.kind).toBe('registered')
    await expect.poll(() => stream.log).toEqual(['set /rare 7', 'set /rare 107', 'set /rare 207'])
    expect(single.log).toEqual(['set /rare 107'])
  })

  test('are read only for watchers whose key has changed since their start index', async () => {
    let reads = 0
    const { rig, drain } = withDisk((disk) => {
      return {
        read: (from) => {
          reads += 1
          return disk.read(from)
        },
      }
    })
    for (const path of ['/quiet', '/d/back', '/d/there']) rig.do(set(path, 'v'))
    rig.do(remove('/d', { recursive: true }))
    rig.do(set('/d/back', 'again'))
    for (let at = 6; at <= 50; at += 1) rig.do(set('/busy', String(at)))
    await drain()
    const quiet = [true, false].map((stream) => record(rig, '/quiet', { since: 2, stream }))
    await settled()
    expect([reads, ...quiet.map(({ log }) => log.length)]).toEqual([0, 0, 0])
    const itself = record(rig, '/quiet', { since: 1 })
    await settled()
    expect(itself.log).toEqual(['set /quiet 1'])
    rig.do(set('/quiet', 'at last'))
    expect(quiet.map(({ log }) => log)).toEqual([['set /quiet 51'], ['set /quiet 51']])
    const changed = [
      record(rig, '/quiet', { since: 1 }),
      record(rig, '/d/back', { since: 2 }),
      record(rig, '/d/there', { since: 4 }),
    ]
    await settled()
    expect(changed.map(({ log }) => log)).toEqual([
      ['set /quiet 1', 'set /quiet 51'],
      ['set /d/back 2', 'delete /d 4', 'set /d/back 5'],
      ['delete /d 4'],
    ])
    expect(reads).toBeGreaterThan(2)
  })

  test('end the watcher with "cleared" if they drop out of the history while being read', async () => {
    const disk = new SavedStore()
    const historyReader: HistoryReader = {
      read: async (from) => {
        for (let at = 1; at <= 90; at += 1) rig.do(set('/a', String(at)))
        await disk.save(rig.store)
        return disk.read(from)
      },
    }
    const rig = new StoreRig({ history: limits({ eventsMax: 100, memoryEventsMax: 5 }), historyReader })
    for (let at = 1; at <= 100; at += 1) {
      rig.do(set('/a', String(at)))
      await disk.save(rig.store)
    }
    const { log } = record(rig, '/a', { since: 50 })
    await settled()
    expect(log).toEqual(['closed cleared'])
  })

  test('are read again if a snapshot replaces the state during the read', async () => {
    const disk = new SavedStore()
    let reads = 0
    const options: StoreOptions = {
      history: limits({ memoryEventsMax: 5 }),
      historyReader: {
        read: async (from) => {
          if (reads++ > 0) return disk.read(from)
          rig.store.install(await disk.receive(chunksOf(rig.store, disk), options))
          return []
        },
      },
    }
    const rig = new StoreRig(options)
    for (let at = 1; at <= 20; at += 1) rig.do(set('/a', String(at)))
    await disk.save(rig.store)
    const { log } = record(rig, '/a', { since: 1 })
    await settled()
    expect(log).toEqual(Array.from({ length: 20 }, (_, at) => `set /a ${at + 1}`))
  })

  test('end their watcher with "cleared" if they are corrupt, while later events stay readable', async () => {
    const { rig, drain } = withDisk((disk) => ({
      read: async (from) => (from <= 10 ? { lostUpToIndex: 10 } : disk.read(from)),
    }))
    for (let at = 1; at <= 20; at += 1) rig.do(set('/a', String(at)))
    await drain()
    const [early, late] = [record(rig, '/a', { since: 1 }), record(rig, '/a', { since: 11 })]
    await settled()
    expect([early.log, late.log.length]).toEqual([['closed cleared'], 10])
    expect(record(rig, '/a', { since: 10 }).answer).toMatchObject({ kind: 'cleared', oldest: 11 })
  })

  test('end only the watcher, not the store, when the disk read fails', async () => {
    const failing: HistoryReader = { read: () => Promise.reject(new StoreError('MUSTER_DISK_FAILED', 'broken disk')) }
    const { rig, drain } = withDisk(() => failing)
    for (let at = 1; at <= 20; at += 1) rig.do(set('/a', String(at)))
    await drain()
    const { log } = record(rig, '/a', { since: 1 })
    await settled()
    expect(log).toEqual(['closed failed'])
    rig.do(set('/a', 'x'))
  })

  test('are read by at most eight watchers at a time', async () => {
    let now = 0
    let most = 0
    const { rig, drain } = withDisk((disk) => {
      return {
        read: async (from) => {
          now += 1
          most = Math.max(most, now)
          await nextTurn()
          const events = await disk.read(from)
          now -= 1
          return events
        },
      }
    })
    for (let at = 1; at <= 50; at += 1) rig.do(set('/a', String(at)))
    await drain()
    const watchers = Array.from({ length: 40 }, () => record(rig, '/a', { since: 1 }))
    for (let turn = 0; turn < 200 && watchers.some(({ log }) => log.length < 50); turn += 1) await nextTurn()
    expect(watchers.map(({ log }) => log.length)).toEqual(watchers.map(() => 50))
    expect(most).toBe(8)
  })

  test('are reported as "cleared" when the store has no history reader', () => {
    const rig = new StoreRig({ history: limits({ memoryEventsMax: 5 }) })
    for (let at = 1; at <= 20; at += 1) rig.do(set('/a', String(at)))
    rig.store.captureCheckpoint().markSaved()
    expect(record(rig, '/a', { since: 15 }).answer).toMatchObject({ kind: 'cleared', oldest: 16 })
  })
})

describe('installing a snapshot', () => {
  test('keeps watchers, which receive each missed event once and then live events', async () => {
    const ahead = new StoreRig()
    const disk = new SavedStore()
    const options: StoreOptions = { history: limits({ memoryEventsMax: 3 }), historyReader: disk }
    const behind = new StoreRig(options)
    for (const rig of [ahead, behind]) rig.do(set('/a', '1'))
    const stream = record(behind, '/a')
    const single = record(behind, '/b', { stream: false })
    const future = record(behind, '/a', { since: 30 })
    for (let at = 2; at <= 20; at += 1) ahead.do(set(at === 9 ? '/b' : '/a', String(at)))

    behind.store.install(await disk.receive(chunksOf(ahead.store), options))
    expect(behind.store.digest()).toBe(ahead.store.digest())
    await settled()
    behind.do(set('/a', 'live'))
    const missed = Array.from({ length: 20 }, (_, at) => at + 2).filter((index) => index !== 9)
    expect(stream.log).toEqual(missed.map((index) => `set /a ${index}`))
    expect(single.log).toEqual(['set /b 9'])
    expect(future.log).toEqual([])
    expect((await disk.restore(options)).storeIndex).toBe(20)
  })

  test('does not replay earlier events that a watcher had already received or skipped', async () => {
    const ahead = new StoreRig()
    const behind = new StoreRig()
    ahead.do(set('/d/y', '1'))
    behind.do(set('/d/y', '1'))
    const { log } = record(behind, '/d/never')
    for (const rig of [ahead, behind]) rig.do(remove('/d', { recursive: true }))
    ahead.do(set('/d/never', '1'))
    behind.store.install(await received(chunksOf(ahead.store)))
    await settled()
    expect(log).toEqual(['set /d/never 3'])
  })

  test('ends watchers whose missed events are no longer in the history', async () => {
    const ahead = new StoreRig({ history: limits({ eventsMax: 3 }) })
    const behind = new StoreRig({ history: limits({ eventsMax: 3 }) })
    const { log } = record(behind, '/a')
    for (let at = 1; at <= 20; at += 1) ahead.do(set('/a', String(at)))
    behind.store.install(await received(chunksOf(ahead.store)))
    await settled()
    expect(log).toEqual(['closed cleared'])
  })
})
