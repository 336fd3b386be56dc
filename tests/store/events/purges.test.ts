/** Tests that no reader sees purged events between a purge and the checkpoint that rewrites the history. */
import { expect, test } from 'vitest'
import { readPastEvents } from '../../../src/replica/requests/past-events.ts'
import { FeatureLevel } from '../../../src/store/commands/feature-level.ts'
import { encodeSnapshot } from '../../../src/store/saving/snapshot.ts'
import { command, StoreRig } from '../../support/store-rig.ts'

const by = { timeMs: 1, author: 'ann' }

test('purged events in memory and on disk are hidden from history reads and snapshots, and other keys remain', async () => {
  const rig = new StoreRig()
  const { store } = rig
  rig.apply({ kind: 'raiseLevel', to: FeatureLevel.access })
  const set = (key, value) => rig.do({ ...command.set(key, value), by })
  const onDisk = [set('/a/b', 'SECRET'), set('/a-b', 'neighbour')]
  store.captureCheckpoint().markSaved()
  set('/a/b', 'SECRET too')
  set('/a/b', 'present')
  rig.do({ kind: 'purge', key: '/a' })
  set('/a/c', 'later')
  const history = {
    read: async (from) => onDisk.filter(({ index }) => index >= from),
    readBefore: async (before) => onDisk.filter(({ index }) => index < before),
    release() {},
  }
  const past = await Array.fromAsync(readPastEvents(store, { pinHistory: () => history }, Number.POSITIVE_INFINITY))
  expect(past.flat().map(({ node }) => node.value)).toEqual(['later', 'neighbour'])
  const snapshot = Buffer.concat(await Array.fromAsync(encodeSnapshot(store.captureImage(), history, async () => {})))
  expect(['SECRET', 'present', 'ann'].map((text) => snapshot.includes(text))).toEqual([false, true, true])

  const cut = store.captureCheckpoint()
  expect([cut.retainedEvents, cut.purges.length, store.purges.length]).toEqual([[], 1, 1])
  cut.markSaved()
  expect(store.purges).toEqual([])
})
