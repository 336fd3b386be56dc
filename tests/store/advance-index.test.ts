/** Tests the advanceIndex command, which moves the store index forward and clears the event history. */
import { expect, test } from 'vitest'
import { ADVANCED_INDEX_MAX } from '../../src/api.ts'
import type { Event } from '../../src/store/events/event.ts'
import type { WatchResult } from '../../src/store/watches/watch.ts'
import type { WatchEnd } from '../../src/store/watches/watcher.ts'
import { SavedStore } from '../support/saved-store.ts'
import { command, StoreRig } from '../support/store-rig.ts'

function rigAt(writes: number): StoreRig {
  const rig = new StoreRig()
  for (let at = 0; at < writes; at += 1) rig.do(command.set('/k', `${at}`))
  return rig
}

/** Watches everything; what came, and how it ended. */
function watch(rig: StoreRig, since: number, stream = true) {
  const events: Event[] = []
  const ends: WatchEnd[] = []
  const answer: WatchResult = rig.store.watchers.watch({
    path: '/',
    recursive: true,
    stream,
    since,
    deliver: (event) => events.push(event) > 0,
    onClosed: (reason) => ends.push(reason),
  })
  return { events, ends, answer }
}

test('the next write, and the key that a POST generates, use the index after the target', () => {
  const rig = rigAt(3)
  const outcome = rig.apply({ kind: 'advanceIndex', to: 1229 })
  expect(outcome).toMatchObject({ ok: true, event: { index: 1229 } })
  expect(rig.store.storeIndex).toBe(1229)
  expect(rig.do(command.post('/q', 'job')).node.key).toBe('/q/00000000000000001230')
})

test('a target below the current index leaves the store index unchanged', () => {
  const rig = rigAt(3)
  expect(rig.apply({ kind: 'advanceIndex', to: 2 })).toMatchObject({ ok: true, event: { index: 3 } })
  expect(rig.do(command.set('/k', 'v')).index).toBe(4)
})

test('writes still work after advancing to the maximum allowed index', () => {
  const rig = rigAt(1)
  rig.apply({ kind: 'advanceIndex', to: ADVANCED_INDEX_MAX })
  expect(rig.do(command.set('/k', 'v')).index).toBe(ADVANCED_INDEX_MAX + 1)
})

test('advancing the index changes no keys or statistics and sends no events to watchers', () => {
  const rig = rigAt(2)
  const before = { ...rig.store.stats }
  const { events, ends } = watch(rig, 0)
  rig.apply({ kind: 'advanceIndex', to: 50 })
  expect([events, ends]).toEqual([[], []])
  expect(rig.store.tree.find('/k')).toMatchObject({ modifiedIndex: 2, createdIndex: 2 })
  expect(rig.store.stats).toEqual({ ...before, watchers: 1 })
})

test.each([
  ['from before the advance', 2],
  ['in the range that the advance skipped', 20],
  ['equal to the target of the advance', 50],
])('a watch fails with "cleared" when it starts from an index %s', (_which, since) => {
  const rig = rigAt(5)
  rig.apply({ kind: 'advanceIndex', to: 50 })
  expect(watch(rig, since, false).answer).toEqual({ kind: 'cleared', oldest: 51, requested: since, storeIndex: 50 })
  expect(watch(rig, since).answer.kind).toBe('cleared')
})

test('the history is cleared even when the target is below the current index', () => {
  const rig = rigAt(5)
  rig.apply({ kind: 'advanceIndex', to: 3 })
  expect(watch(rig, 3).answer.kind).toBe('cleared')
})

test('a watcher that is up to date misses no events', () => {
  const rig = rigAt(5)
  const before = watch(rig, 6)
  rig.apply({ kind: 'advanceIndex', to: 50 })
  const after = watch(rig, 51, false)
  const event = rig.do(command.set('/k', 'new'))
  expect(before.events).toEqual([event])
  expect(after.events).toEqual([event])
  expect(watch(rig, 51, false).answer).toMatchObject({ kind: 'found', event })
})

test('a watcher waiting for a skipped index ends with "cleared", and one waiting for a later index continues', () => {
  const rig = rigAt(5)
  const passed = watch(rig, 20)
  const last = watch(rig, 50, false)
  const later = watch(rig, 51)
  rig.apply({ kind: 'advanceIndex', to: 50 })
  expect([passed.ends, last.ends, later.ends]).toEqual([['cleared'], ['cleared'], []])
  expect(rig.store.watchers.count).toBe(1)
  rig.do(command.set('/k', 'new'))
  expect([passed.events.length, last.events.length, later.events.length]).toEqual([0, 0, 1])
})

test('the advanced index and the cleared history survive a restart', async () => {
  const disk = new SavedStore()
  const rig = rigAt(5)
  await disk.save(rig.store)
  rig.apply({ kind: 'advanceIndex', to: 50 })
  await disk.save(rig.store)
  const options = { historyReader: disk }
  const again = new StoreRig(options, await disk.restore(options))
  expect(again.store.digest()).toBe(rig.store.digest())
  expect(again.store.stateMeta).toEqual(rig.store.stateMeta)
  expect(watch(again, 5).answer).toMatchObject({ kind: 'cleared', oldest: 51 })
  expect(again.do(command.set('/k', 'v')).index).toBe(51)
})

test('earlier events are deleted from disk with the next checkpoint', async () => {
  const disk = new SavedStore()
  const rig = rigAt(5)
  await disk.save(rig.store)
  expect(await disk.read(1)).toHaveLength(5)
  rig.apply({ kind: 'advanceIndex', to: 0 })
  const last = rig.do(command.set('/k', 'v'))
  await disk.save(rig.store)
  expect(await disk.read(1)).toEqual([last])
})
