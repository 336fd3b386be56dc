/** Tests renewing many TTLs with one log entry. */
import { expect, test } from 'vitest'
import { command, StoreRig, ttl, WALL_MS } from '../../support/store-rig.ts'

function filled() {
  const rig = new StoreRig()
  rig.do(command.set('/a', 'one', { ttl: ttl(1000) }))
  rig.do(command.set('/dir', '', { dir: true, ttl: ttl(1000) }))
  rig.do(command.set('/dir/inside', 'two'))
  rig.do(command.set('/permanent', 'three'))
  rig.clockMs = 900
  return rig
}

test('renewed keys and directories get a new deadline and share one store index, and are otherwise unchanged', () => {
  const rig = filled()
  const { tree, storeIndex, history } = rig.store
  const [before, events] = [tree.find('/a'), history.length]
  rig.do(command.renew(['/a', '/dir', '/a'], 5000))
  const renewed = { deadlineMs: 5900, expirationMs: WALL_MS + 5000, modifiedIndex: storeIndex + 1 }
  expect(tree.find('/a')).toMatchObject({ ...renewed, value: 'one', createdIndex: before.createdIndex })
  expect(tree.find('/dir')).toMatchObject(renewed)
  expect([tree.find('/dir/inside').value, rig.store.storeIndex, history.length]).toEqual([
    'two',
    storeIndex + 1,
    events,
  ])
  // A listing or a snapshot may hold the old record.
  expect(before.deadlineMs).toBe(1000)
})

test('a renewed key expires at its new deadline and not before', () => {
  const rig = filled()
  rig.do(command.renew(['/a'], 5000))
  const left = (clockMs) => {
    rig.clockMs = clockMs
    rig.apply({ kind: 'expire', term: rig.term })
    return ['/a', '/dir'].filter((path) => rig.store.tree.find(path))
  }
  expect([left(5899), left(5900)]).toEqual([['/a'], []])
})

test('renewing missing or permanent keys changes nothing and uses no store index', () => {
  const rig = filled()
  rig.apply(undefined)
  const before = rig.store.digest()
  const { renewedNodes: found } = rig.apply(command.renew(['/missing', '/permanent', '/a/below', '/'], 5000))
  expect(found.map((node) => node?.deadlineMs)).toEqual([undefined, 0, undefined, 0])
  expect(rig.store.digest()).toBe(before)
})

test('a renewal does not add the size of its value to the bytes that trigger a checkpoint', () => {
  const rig = filled()
  rig.store.captureCheckpoint()
  rig.do(command.renew(['/a', '/dir'], 5000))
  expect(rig.store.unsavedBytes).toBe(0)
  expect([...rig.store.captureCheckpoint().changes]).toEqual([])
})

test('each renewed key counts as one update in the statistics, like a refresh', () => {
  const rig = filled()
  rig.do(command.renew(['/a', '/dir', '/missing', '/permanent'], 5000))
  expect(rig.store.stats.updateSuccess).toBe(2)
})
