/** Tests that a tree's memory estimate is close to the real heap usage and does not depend on how the tree was built. */

import { join } from 'node:path'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { addedBytes } from '../../../src/store/commands/command-table.ts'
import type { StateMachine } from '../../../src/store/state-machine.ts'
import { nodeBytes, textBytes } from '../../../src/store/tree/footprint.ts'
import type { Node } from '../../../src/store/tree/node.ts'
import { RESERVED_ROOT, ROOT as TREE_ROOT } from '../../../src/store/tree/path.ts'
import { NODE, ROOT } from '../../support/child.ts'
import { chunksOf, received, SavedStore } from '../../support/saved-store.ts'
import { startChild } from '../../support/scratch.ts'
import { sized } from '../../support/search.ts'
import { anyCommand } from '../../support/store-arbitraries.ts'
import { command, StoreRig } from '../../support/store-rig.ts'

function recounted({ tree }: StateMachine): number {
  const below = (node: Node): number =>
    [...(node.children?.values() ?? [])].reduce((sum, child) => sum + nodeBytes(child) + below(child), 0)
  return below(tree.find(TREE_ROOT) as Node) + below(tree.find(RESERVED_ROOT) as Node)
}

function filled(): StoreRig {
  const rig = new StoreRig()
  for (let at = 0; at < 3000; at += 1) rig.do(command.set(`/k/${at % 7}/${at}`, at % 2 === 0 ? 'plain' : 'wide €'))
  return rig
}

test('the memory estimate is close to the real heap usage for keys of every shape', { timeout: 120_000 }, async () => {
  const child = startChild(NODE, ['--expose-gc', join(ROOT, 'tests/store/tree/footprint-probe.ts'), sized('12', '24')])
  expect({ code: (await child.exited).code, stderr: child.stderr }).toEqual({ code: 0, stderr: '' })
  const ratios = Object.entries(JSON.parse(child.stdout) as Record<string, number>)
  expect(ratios.length).toBeGreaterThan(5)
  expect(ratios.filter(([, ratio]) => ratio < 0.5 || ratio > 1.2)).toEqual([])
})

test('the running byte count matches a recount after every command, and no write exceeds its estimate', async () => {
  await fc.assert(
    fc.property(fc.array(anyCommand, { maxLength: 60 }), (commands) => {
      const rig = new StoreRig()
      for (const each of commands) {
        const most = rig.store.tree.bytes + addedBytes(each, rig.store.tree)
        rig.apply(each)
        rig.store.sweep()
        expect(rig.store.tree.bytes).toBe(recounted(rig.store))
        if ('path' in each) expect(rig.store.tree.bytes).toBeLessThanOrEqual(most)
      }
    }),
  )
})

test('the byte count after startup is approximate for packed files and exact once they are unpacked', async () => {
  const { store } = filled()
  const disk = new SavedStore()
  await disk.save(store)
  const { tree } = await disk.restore()
  expect(tree.bytes / store.tree.bytes).toBeCloseTo(1, 1)
  expect(tree.unpack(1)).toBe(true)
  tree.unpack(Number.POSITIVE_INFINITY)
  expect(tree.bytes).toBe(store.tree.bytes)
})

test('an incoming snapshot is measured as it arrives and aborted as soon as it exceeds the memory limit', async () => {
  const { store } = filled()
  const stage = (admitSnapshot: (bytes: number) => boolean) => received(chunksOf(store), { admitSnapshot })
  expect((await stage(() => true)).tree.bytes).toBe(store.tree.bytes)
  let most = 0
  const refused = stage((bytes) => {
    most = bytes
    return bytes < 1000
  })
  await expect(refused).rejects.toThrow('does not fit into the memory')
  expect(most).toBeLessThan(store.tree.bytes / 2)
})

test('the size estimate of text is never below its UTF-8 size on disk', () => {
  for (const length of [10, 10_000, 100_000]) expect(textBytes('語'.repeat(length))).toBe(3 * length)
})
