/** Tests that a copy pass makes the target tree match the source from any starting state, and leaves keys that it did not copy untouched. */
import { expect, test } from 'vitest'
import { applyEvents } from '../../../src/agents/transfer/apply-events.ts'
import { copyTree } from '../../../src/agents/transfer/copy.ts'
import { NodeTable } from '../../../src/agents/transfer/node-table.ts'
import { newCounts } from '../../../src/agents/transfer/progress.ts'
import { PathMap, type ReadableTree, type TreeNode } from '../../../src/agents/transfer/tree.ts'
import { TtlKeeper } from '../../../src/agents/transfer/ttl-keeper.ts'
import { verifyTrees } from '../../../src/agents/transfer/verify.ts'
import type { EventJson } from '../../../src/client/keys/node.ts'
import { startTransferRig, type TransferRig, treeOf } from '../../support/transfer-rig.ts'

interface Run {
  readonly rig: TransferRig
  readonly table: NodeTable
  pass(source: ReadableTree, mirror?: boolean): Promise<{ readonly writes: number }>
  apply(events: readonly EventJson[], mirror?: boolean): Promise<void>
  verify(source: ReadableTree, mirror?: boolean): ReturnType<typeof verifyTrees>
}

async function start(...before: readonly string[]): Promise<Run> {
  return startAt(new PathMap('/', '/'), ...before)
}

async function startAt(paths: PathMap, ...before: readonly string[]): Promise<Run> {
  const rig = await startTransferRig()
  const { target, targetTree } = rig
  const { signal } = rig.over
  const table = new NodeTable()
  const ttls = new TtlKeeper()
  for await (const batch of (await treeOf(...before).list()).nodes) for (const node of batch) await target.put(node)
  const common = { target, targetTree, table, concurrency: 4, signal }
  return {
    rig,
    table,
    pass: async (source, mirror = false) => {
      const from = target.writes
      await copyTree({ ...common, source, mirror, counts: newCounts(), ttls })
      return { writes: target.writes - from }
    },
    apply: (events, mirror = false) => {
      const queued = events.map((event, at) => ({ event, index: at, arrivedMs: performance.now() }))
      return applyEvents(queued, { ...common, paths, mirror, counts: newCounts(), ttls })
    },
    verify: (source, mirror = false) =>
      verifyTrees({ ...common, source, mirror, counts: newCounts(), peek: undefined }),
  }
}

const SOURCE = treeOf('/a=1', '/d/', '/d/b=2', '/d/_h/', '/d/_h/c=3', '/empty/', '/t/+90', '/t/k=4+80')

test('copies values, directories (even empty ones), hidden keys and remaining TTLs', async () => {
  const { rig, pass, verify } = await start()
  expect(await pass(SOURCE)).toMatchObject({ writes: 8 })
  expect(await rig.show()).toEqual(['/a=1', '/d/', '/d/_h/', '/d/_h/c=3', '/d/b=2', '/empty/', '/t/+90', '/t/k=4+80'])
  expect(await verify(SOURCE)).toMatchObject({ equal: true, sourceNodes: 8, targetNodes: 8, differences: [] })
})

test('a second pass writes nothing, and a pass after changes writes only the changes', async () => {
  const { rig, pass } = await start()
  await pass(SOURCE)
  expect((await pass(SOURCE)).writes).toBe(0)
  const changed = treeOf('/a=2', '/d/', '/d/b=2', '/d/_h/', '/d/_h/c=3', '/empty/', '/t/+90', '/t/k=4+80', '/new=5')
  expect((await pass(changed)).writes).toBe(2)
  expect(await rig.show()).toContain('/a=2')
})

test('a changed TTL is refreshed without an event, and an added or removed TTL is written', async () => {
  const { rig, pass } = await start()
  await pass(treeOf('/a=1+50', '/b=2', '/d/+60'))
  const before = rig.http.member.store.history.length
  await pass(treeOf('/a=1+90', '/b=2', '/d/+90'))
  expect(await rig.show()).toEqual(['/a=1+90', '/b=2', '/d/+90'])
  expect(rig.http.member.store.history.length).toBe(before)
  await pass(treeOf('/a=1', '/b=2+70', '/d/'))
  expect(await rig.show()).toEqual(['/a=1', '/b=2+70', '/d/'])
})

test('keys that exist only on the target are kept and counted, but removed in mirror mode', async () => {
  const { rig, pass, verify } = await start('/mine/', '/mine/x=1', '/d/', '/d/own=2', '/gone=3')
  await pass(SOURCE)
  expect(await rig.show()).toEqual(expect.arrayContaining(['/mine/x=1', '/d/own=2', '/gone=3', '/d/b=2']))
  expect(await verify(SOURCE)).toMatchObject({ equal: true, extras: 4, extraPaths: expect.arrayContaining(['/mine']) })
  expect(await verify(SOURCE, true)).toMatchObject({ equal: false, differenceCount: 4 })
  await pass(SOURCE, true)
  expect(await verify(SOURCE, true)).toMatchObject({ equal: true, extras: 0 })
})

test('a later pass removes only keys that this run copied and that the source no longer has', async () => {
  const { rig, pass } = await start('/d/', '/d/own=2')
  await pass(SOURCE)
  await pass(treeOf('/a=1'))
  expect(await rig.show()).toEqual(['/a=1', '/d/', '/d/own=2'])
})

test('replaces a key with a directory, and a directory with a key', async () => {
  const { rig, pass } = await start('/x=1', '/y/', '/y/z=2')
  await pass(treeOf('/x/', '/x/k=1', '/y/', '/y/z=2'))
  expect(await rig.show()).toEqual(['/x/', '/x/k=1', '/y/', '/y/z=2'])
  await pass(treeOf('/x=3', '/y=4'))
  expect(await rig.show()).toEqual(['/x=3', '/y=4'])
})

test('a key that conflicts with a pre-existing target directory is reported, and the directory is kept', async () => {
  const { rig, pass, verify } = await start('/x/', '/x/own=1')
  await pass(treeOf('/x=3'))
  expect(await rig.show()).toEqual(['/x/', '/x/own=1'])
  expect(rig.target.refused).toEqual([{ path: '/x', reason: expect.stringContaining('102 Not a file') }])
  expect(await verify(treeOf('/x=3'))).toMatchObject({ equal: false, differences: [{ path: '/x', kind: 'differs' }] })
})

test('a node whose TTL has expired is not copied', async () => {
  const { rig, pass } = await start()
  await pass(treeOf('/a=1+0', '/b=2+-1', '/c=3'))
  expect(await rig.show()).toEqual(['/c=3'])
})

test('verification lists missing keys, differing keys and keys that should have been removed', async () => {
  const { pass, verify, rig } = await start()
  await pass(treeOf('/a=1', '/b=2', '/c=3'))
  await rig.client.delete('/a')
  await rig.client.set('/b', 'other')
  expect(await verify(treeOf('/a=1', '/b=2'))).toMatchObject({
    equal: false,
    differenceCount: 3,
    differences: expect.arrayContaining([
      { path: '/a', kind: 'missing' },
      { path: '/b', kind: 'differs' },
      { path: '/c', kind: 'only at the target' },
    ]),
  })
})

test('verification rechecks differences, so changes that were still in flight count as equal', async () => {
  const { rig, pass, table } = await start()
  const then = treeOf('/a=1', '/b=2')
  await pass(then)
  // The source has changed between the two readings, and the change is carried over while the paths are looked at.
  await rig.client.set('/a', 'later')
  await rig.client.delete('/b')
  let looks = 0
  const counts = newCounts()
  const left = new Set<number>()
  const peek = {
    source: async (path: string): Promise<TreeNode | undefined> => {
      looks += 1
      left.add(counts.left)
      return path === '/a' ? { path, dir: false, value: looks > 2 ? 'later' : '1', ttlSeconds: undefined } : undefined
    },
    target: (path: string) => rig.target.peek(path),
  }
  const { targetTree, over } = rig
  const options = { source: then, targetTree, table, mirror: false, peek, counts, signal: over.signal }
  expect(await verifyTrees(options)).toMatchObject({ equal: true, settled: 2, differenceCount: 0, differences: [] })
  // How many are left is shown meanwhile.
  expect([...left, counts.left]).toEqual([2, 1, 0])
})

test('an implicitly created directory that is removed and recreated still counts as copied by this run', async () => {
  const { rig, apply, verify, pass } = await start()
  await pass(treeOf())
  await apply([set('/d/deep/x', '1'), remove('/d', true), set('/d/deep/y', '2'), remove('/d/deep/y')])
  expect(await rig.show()).toEqual(['/d/', '/d/deep/'])
  expect(await verify(treeOf())).toMatchObject({ equal: false, extras: 0, differenceCount: 2 })
  await pass(treeOf())
  expect(await rig.show()).toEqual([])
})

const set = (key: string, value: string, ttl?: number): EventJson => ({
  action: 'set',
  node: { key, value, ...(ttl === undefined ? {} : { ttl, expiration: '2030-01-01T00:00:00Z' }) },
})
const makeDir = (key: string): EventJson => ({ action: 'create', node: { key, dir: true } })
const remove = (key: string, dir = false): EventJson => ({ action: 'delete', node: { key, ...(dir ? { dir } : {}) } })

test('events are applied in order, and the last change to a key wins', async () => {
  const { rig, pass, apply } = await start()
  await pass(treeOf('/a=1', '/b=2'))
  await apply([
    set('/a', '2'),
    set('/a', '3'),
    remove('/b'),
    makeDir('/d'),
    set('/d/x', '1', 50),
    remove('/d', true),
    set('/d', 'now a key'),
    set('/e/f/g', '4'),
    remove('/e/f/g'),
    set('/e/f/h', '5'),
  ])
  expect(await rig.show()).toEqual(['/a=3', '/d=now a key', '/e/', '/e/f/', '/e/f/h=5'])
})

test('removing a directory deletes only copied keys, or all keys in mirror mode', async () => {
  const { rig, pass, apply } = await start()
  await pass(treeOf('/d/', '/d/sub/', '/d/sub/x=1'))
  await rig.client.set('/d/sub/own', 'mine')
  await apply([set('/d/deep/er/y', '2'), remove('/d', true)])
  expect(await rig.show()).toEqual(['/d/', '/d/sub/', '/d/sub/own=mine'])
  await apply([{ action: 'expire', node: { key: '/d' }, prevNode: { key: '/d', dir: true } }], true)
  expect(await rig.show()).toEqual([])
})

test('events are mapped to the target prefix, and events outside the source prefix are ignored', async () => {
  const { rig, table } = await start()
  const options = {
    target: rig.target,
    targetTree: rig.targetTree,
    table,
    mirror: false,
    concurrency: 2,
    counts: newCounts(),
    ttls: new TtlKeeper(),
  }
  const queued = [set('/app/a', '1'), set('/apple', '2'), set('/app', '3')].map((event, index) => ({
    event,
    index,
    arrivedMs: 0,
  }))
  await applyEvents(queued.slice(0, 2), { ...options, paths: new PathMap('/app', '/old/app') })
  expect(await rig.show()).toEqual(['/old/', '/old/app/', '/old/app/a=1'])
})

test('removing an ancestor of the followed subtree removes the whole copy', async () => {
  for (const action of ['delete', 'expire'] as const) {
    const { rig, pass, apply } = await startAt(new PathMap('/a/b', '/moved/b'), '/moved/', '/moved/other=1')
    await pass(treeOf('/moved/b/', '/moved/b/k=1', '/moved/b/d/', '/moved/b/d/k=2'))
    await apply([{ action, node: { key: '/ab', dir: true } }])
    expect(await rig.show()).toContain('/moved/b/d/k=2')
    await apply([{ action, node: { key: '/a', dir: true } }])
    expect(await rig.show()).toEqual(['/moved/', '/moved/other=1'])
  }
})

test('verification fails when two source keys decode to the same path', async () => {
  const { pass, verify } = await start()
  const source = treeOf('/z/', '/z/a\ufffd=1', '/z/a\ufffd=2')
  await pass(source)
  expect(await verify(source)).toMatchObject({
    equal: false,
    sourceNodes: 3,
    targetNodes: 2,
    differences: expect.arrayContaining([{ path: '/z/a\ufffd', kind: 'twice at the source' }]),
  })
  const same = treeOf('/z/', '/z/a\ufffd=1', '/z/a\ufffd=1')
  await pass(same)
  expect((await verify(same)).equal).toBe(false)
})
