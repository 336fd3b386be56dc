import { describe, expect, test } from 'vitest'
import { makeEvent } from '../../../src/store/events/event.ts'
import { EventHistory } from '../../../src/store/events/history.ts'
import { HISTORY_LIMITS_DEFAULT } from '../../../src/store/options.ts'
import { Children } from '../../../src/store/tree/children.ts'
import { Keyspace } from '../../../src/store/tree/keyspace.ts'
import { makeDirectory, makeFile, type Node, viewNode, viewRemoved } from '../../../src/store/tree/node.ts'
import { WatchHub } from '../../../src/store/watches/watch.ts'
import { liveBytes } from '../../support/live-bytes.ts'
import { command, StoreRig, ttl } from '../../support/store-rig.ts'
import { limits, type Recorded, record, settled } from '../../support/watch-rig.ts'

const { set, remove } = command

describe('registering a watcher', () => {
  test('returns the current index, and later events are delivered synchronously', () => {
    const rig = new StoreRig()
    rig.do(set('/a', '1'))
    const { log, answer } = record(rig, '/a')
    expect(answer).toMatchObject({ kind: 'registered', index: 1 })
    rig.do(set('/a', '2'))
    expect(log).toEqual(['set /a 2'])
  })

  test('works on a key that does not exist', () => {
    const rig = new StoreRig()
    const { log } = record(rig, '/no/such')
    rig.do(set('/no/such', 'x'))
    expect(log).toEqual(['set /no/such 1'])
  })

  test('a one-shot watch returns a matching past event without registering', () => {
    const rig = new StoreRig()
    rig.do(set('/a', '1'))
    rig.do(set('/b', '2'))
    rig.do(set('/a', '3'))
    expect(record(rig, '/a', { stream: false, since: 2 }).answer).toMatchObject({
      kind: 'found',
      index: 3,
      event: { index: 3 },
    })
    expect(rig.store.watchers.count).toBe(0)
  })

  test('a one-shot watcher ends after one event, without a close notification', () => {
    const rig = new StoreRig()
    const { log } = record(rig, '/a', { stream: false })
    rig.do(set('/a', '1'))
    rig.do(set('/a', '2'))
    expect(log).toEqual(['set /a 1'])
    expect(rig.store.watchers.count).toBe(0)
  })

  test('a watcher with a future start index ignores earlier events', () => {
    const rig = new StoreRig()
    const { log } = record(rig, '/a', { since: 3 })
    for (const value of ['1', '2', '3', '4']) rig.do(set('/a', value))
    expect(log).toEqual(['set /a 3', 'set /a 4'])
  })

  test('a watcher with the maximum 64-bit start index registers and receives nothing', () => {
    const rig = new StoreRig()
    rig.do(set('/a', '1'))
    const { log, answer } = record(rig, '/a', { since: 2n ** 64n - 1n, stream: false })
    expect(answer.kind).toBe('registered')
    rig.do(set('/a', '2'))
    expect(log).toEqual([])
  })

  test('a start index before the history returns "cleared" with the oldest, requested and current index', () => {
    const rig = new StoreRig({ history: limits({ eventsMax: 3 }) })
    for (let at = 1; at <= 10; at += 1) rig.do(set('/a', String(at)))
    expect(record(rig, '/other', { since: 7 }).answer).toEqual({
      kind: 'cleared',
      oldest: 8,
      requested: 7,
      storeIndex: 10,
    })
    expect(record(rig, '/other', { since: 8 }).answer.kind).toBe('registered')
  })

  test('fails with "full" when the watcher limit is reached', () => {
    const rig = new StoreRig({ watchersMax: 2 })
    const first = record(rig, '/a')
    record(rig, '/b')
    expect(record(rig, '/c').answer).toEqual({ kind: 'full' })
    if (first.answer.kind === 'registered') first.answer.watcher.cancel()
    expect(record(rig, '/c').answer.kind).toBe('registered')
  })
})

describe('ending a watcher', () => {
  test('a cancelled watcher receives no more events, and cancelling twice is harmless', () => {
    const rig = new StoreRig()
    const { log, answer } = record(rig, '/a')
    if (answer.kind !== 'registered') throw new Error('not registered')
    answer.watcher.cancel()
    answer.watcher.cancel()
    rig.do(set('/a', '1'))
    expect(log).toEqual([])
    expect(rig.store.watchers.count).toBe(0)
  })

  test('a watcher whose sink claims to be writable but rejects events is closed without delaying other watchers', async () => {
    const rig = new StoreRig()
    const slow = record(rig, '/a', { deliver: () => false })
    const other = record(rig, '/a')
    rig.do(set('/a', '1'))
    rig.do(set('/a', '2'))
    await settled()
    expect(slow.log).toEqual(['closed overflow'])
    expect(other.log).toEqual(['set /a 1', 'set /a 2'])
  })

  test('a watcher can cancel itself and others, and register another, from its deliver callback', () => {
    const rig = new StoreRig()
    const late: Recorded[] = []
    const cancelled = record(rig, '/a', { recursive: true })
    const busy = record(rig, '/a', {
      deliver: () => {
        late.push(record(rig, '/a'))
        if (busy.answer.kind === 'registered') busy.answer.watcher.cancel()
        if (cancelled.answer.kind === 'registered') cancelled.answer.watcher.cancel()
        return true
      },
    })
    rig.do(set('/a', '1'))
    rig.do(set('/a', '2'))
    expect(late.map(({ log }) => log)).toEqual([['set /a 2']])
    expect(cancelled.log).toEqual([])
  })

  test('all watchers are notified when the store shuts down', () => {
    const rig = new StoreRig()
    const watchers = [record(rig, '/a'), record(rig, '/', { recursive: true })]
    rig.store.watchers.closeAll()
    expect(watchers.map(({ log }) => log)).toEqual([['closed closed'], ['closed closed']])
    expect(rig.store.watchers.count).toBe(0)
  })
})

describe('removing a directory', () => {
  test("notifies each watcher of an existing descendant once, with the directory's event", () => {
    const rig = new StoreRig()
    rig.do(set('/d/x/_h', '1'))
    rig.do(set('/d/y', '1'))
    const woken = ['/d', '/d/x', '/d/x/_h', '/d/y'].map((path) => record(rig, path))
    const recursive = record(rig, '/d/x', { recursive: true })
    const never = record(rig, '/d/never')
    const deeper = record(rig, '/d/y/never')
    rig.do(remove('/d', { recursive: true }))
    for (const { log } of [...woken, recursive]) expect(log).toEqual(['delete /d 3'])
    expect([never.log, deeper.log]).toEqual([[], []])
  })

  test('finds watchers at any depth', () => {
    const depth = 100_000
    const history = new EventHistory(HISTORY_LIMITS_DEFAULT, 0)
    const hub = new WatchHub({ storeIndex: 1, history, tree: new Keyspace() }, {})
    let removed = makeFile('/a', 'v', 1, 1, 0, 0)
    for (let level = 0; level < depth; level += 1) {
      const children = new Children<Node>()
      children.set('a', removed)
      removed = makeDirectory(level + 1 < depth ? '/a' : '/d', 1, 0, 0, children)
    }
    const seen: number[] = []
    const answer = hub.watch({
      path: `/d${'/a'.repeat(depth)}`,
      recursive: false,
      stream: true,
      since: 0,
      deliver: (event) => seen.push(event.index) > 0,
      onClosed: () => {},
    })
    expect(answer.kind).toBe('registered')
    hub.notify(makeEvent(2, 'delete', viewRemoved(removed, 2), viewNode(removed, 0), false, false), removed)
    expect(seen).toEqual([2])
  })

  test('also notifies watchers of descendants when the directory expires', () => {
    const rig = new StoreRig()
    rig.do(set('/d/x', '1'))
    rig.do(command.update('/d', '', { ttl: ttl(5) }))
    const { log } = record(rig, '/d/x')
    rig.expireAt(5)
    expect(log).toEqual(['expire /d 3'])
  })
})

test('100,000 watchers use under 1 KiB each, and an event reaches only the matching watcher', async () => {
  const rig = new StoreRig()
  const count = 100_000
  let delivered = 0
  const request = {
    recursive: false,
    stream: true,
    since: 0,
    deliver: () => {
      delivered += 1
      return true
    },
    onClosed: () => {},
  }
  const before = await liveBytes()
  for (let at = 0; at < count; at += 1) rig.store.watchers.watch({ ...request, path: `/w/key${at}` })
  const each = ((await liveBytes()) - before) / count
  expect(each).toBeGreaterThan(0)
  expect(each).toBeLessThan(1024)
  for (let at = 0; at < 100; at += 1) rig.do(set(`/w/key${at * 7}`, 'x'))
  expect(delivered).toBe(100)
})
