/** Tests checkpoint data and state images. Each reflects a single point in time, and checkpoint data has one change per path. */

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { NodeChange } from '../../../src/store/tree/changed-nodes.ts'
import { type Node, viewNode } from '../../../src/store/tree/node.ts'
import { cases } from '../../support/search.ts'
import { anyCommand } from '../../support/store-arbitraries.ts'
import { command, StoreRig, ttl } from '../../support/store-rig.ts'
import { limits } from '../../support/watch-rig.ts'

const { set, remove } = command

function shown(changes: Iterable<NodeChange>): string[] {
  return Array.from(changes, ([path, node]) => `${path} ${node === undefined ? 'gone' : (node.value ?? 'dir')}`).sort()
}

/** Writes `changes` over `rows`, as a checkpoint does. */
function keep(rows: Map<string, unknown>, changes: Iterable<NodeChange>): Map<string, unknown> {
  for (const [path, node] of changes) {
    if (node === undefined) rows.delete(path)
    else rows.set(path, { ...viewNode(node, 0), deadlineMs: node.deadlineMs })
  }
  return rows
}

test('a key that changed a thousand times yields one change and a thousand events in a checkpoint', () => {
  const rig = new StoreRig()
  for (let at = 1; at <= 1000; at += 1) rig.do(set('/d/k', String(at)))
  const { changes, blocks } = rig.store.captureCheckpoint()
  expect(shown(changes)).toEqual(['/d dir', '/d/k 1000'])
  expect(blocks.flatMap(({ events }) => events)).toHaveLength(1000)
})

test('an incremental checkpoint has only the changes since the last one, and a full one has every node', () => {
  const rig = new StoreRig()
  for (const path of ['/same', '/_hidden', '/changed', '/removed', '/d/e/f']) rig.do(set(path, 'old'))
  rig.store.captureCheckpoint()
  rig.do(set('/changed', 'new'))
  rig.do(remove('/removed'))
  rig.do(remove('/d', { recursive: true }))
  expect(shown(rig.store.captureCheckpoint().changes)).toEqual([
    '/changed new',
    '/d gone',
    '/d/e gone',
    '/d/e/f gone',
    '/removed gone',
  ])
  expect([shown(rig.store.captureCheckpoint().changes), rig.store.unsavedBytes]).toEqual([[], 0])
  expect(shown(rig.store.captureCheckpoint(true).changes)).toEqual(['/_hidden old', '/changed new', '/same old'])
})

test("a checkpoint's metadata and tree checksum are not affected by later writes", () => {
  const rig = new StoreRig()
  rig.do(set('/a'))
  const { stateMeta, checksum } = rig.store.captureCheckpoint()
  const before = structuredClone({ marks: stateMeta, checksum })
  rig.do(set('/b'))
  rig.store.countGet(true)
  expect({ marks: stateMeta, checksum }).toEqual(before)
  expect([stateMeta.storeIndex, stateMeta.counters.setsSuccess, checksum.count]).toEqual([1, 1, 1])
})

test('each captured event records the index of the log entry that produced it', () => {
  const rig = new StoreRig()
  rig.apply(undefined)
  for (const path of ['/a', '/b']) rig.do(set(path, 'v', { ttl: ttl(5) }))
  rig.do(set('/a', '', { ttl: ttl(5), refresh: true }))
  rig.expireAt(5)
  expect(rig.store.captureCheckpoint().blocks.map(({ entryIndexes }) => entryIndexes)).toEqual([[2, 3, 5, 5]])
})

test('events that have left the history window are not captured', () => {
  const rig = new StoreRig({ history: limits({ eventsMax: 3 }) })
  for (let at = 0; at < 10; at += 1) rig.do(set('/k'))
  const { blocks } = rig.store.captureCheckpoint()
  expect(blocks).toMatchObject([{ events: [{ index: 8 }, { index: 9 }, { index: 10 }], entryIndexes: [8, 9, 10] }])
})

test('a state image lists each directory before its contents', () => {
  const rig = new StoreRig()
  for (const path of ['/b/c/d', '/a/_e/f', '/b/a']) rig.do(set(path))
  const seen = new Set([''])
  for (const [path, node] of rig.store.captureImage().nodes) {
    expect([seen.has(path.slice(0, path.lastIndexOf('/'))), (node as Node).key]).toEqual([true, path])
    seen.add(path)
  }
  expect(seen.size).toBe(8)
})

test.each(['cut', 'whole cut', 'image'])(
  'a state capture (%s) that is read incrementally is not affected by concurrent writes',
  async (kind) => {
    const commands = fc.array(anyCommand, { maxLength: 40, size: 'max' })
    await fc.assert(
      fc.property(commands, commands, commands, (first, second, later) => {
        const rig = new StoreRig()
        for (const each of first) rig.apply(each)
        const saved = keep(new Map(), rig.store.captureCheckpoint().changes)
        for (const each of second) rig.apply(each)
        const wanted = keep(new Map(), rig.store.captureImage().nodes)
        const changes =
          kind === 'image' ? rig.store.captureImage().nodes : rig.store.captureCheckpoint(kind === 'whole cut').changes
        const rows = kind === 'cut' ? saved : new Map()
        const pending = [...later]
        const goOn = (): void => {
          for (const each of pending.splice(0, 4)) rig.apply(each)
          rig.store.sweep()
        }
        goOn()
        for (const change of changes) {
          keep(rows, [change])
          goOn()
        }
        expect(rows).toEqual(wanted)
        if (kind !== 'image')
          expect(keep(rows, rig.store.captureCheckpoint().changes)).toEqual(
            keep(new Map(), rig.store.captureImage().nodes),
          )
      }),
      { numRuns: cases(300) },
    )
  },
)
