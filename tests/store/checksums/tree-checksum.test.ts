/** Tests the tree checksum (a node count and a sum): which differences it detects, and that a state with a mismatch is rejected. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { writeSnapshot } from '../../../src/disk/backup/format.ts'
import { ByteWriter } from '../../../src/store/bytes.ts'
import { TreeChecksum } from '../../../src/store/checksums/tree-checksum.ts'
import { addRowToChecksum, encodeNode } from '../../../src/store/saving/rows.ts'
import { makeFile, type Node } from '../../../src/store/tree/node.ts'
import { chunksOf, received, SavedStore } from '../../support/saved-store.ts'
import { anyStep } from '../../support/store-arbitraries.ts'
import { command, StoreRig } from '../../support/store-rig.ts'

function proofOf(nodes: readonly Node[]): TreeChecksum {
  const proof = new TreeChecksum()
  for (const node of nodes) proof.add(node)
  return proof
}

const file = (created: number, modified = created, deadlineMs = 0): Node =>
  makeFile('/k', 'v', created, modified, deadlineMs, deadlineMs)
const [A, B, C] = [file(1), file(2, 5), file(3, 4, 900)]

test('the checksum is independent of node order, and a removal undoes an addition', () => {
  const proof = proofOf([C, file(9), B, A])
  proof.remove(file(9))
  expect(proof.equals(proofOf([A, B, C]).data)).toBe(true)
})

test.each([
  ['is missing', [A, C]],
  ['has reappeared after deletion', [A, B, C, file(6)]],
  ['is duplicated in place of another node', [A, C, C]],
  ['is stale', [A, file(2), C]],
  ['was created at another index', [A, file(1, 5), C]],
  ['has a different expiry time', [A, B, file(3, 4, 901)]],
  ['differs only beyond 32 bits', [A, file(2, 5 + 2 ** 32), C]],
  ['has swapped its version with another', [A, file(2, 4), file(3, 5, 900)]],
])('the checksum detects a node that %s', (_, nodes) => {
  expect(proofOf(nodes).equals(proofOf([A, B, C]).data)).toBe(false)
})

test('checksums with equal sums but different node counts are not equal', () => {
  expect(proofOf([A]).equals({ ...proofOf([A]).data, count: 2 })).toBe(false)
})

test('the checksum of known nodes is stable, because checkpoints store it', () => {
  expect(proofOf([A, B, C, file(2 ** 40, 2 ** 41, 2 ** 42)]).data).toEqual({ count: 4, sum: 1024303451 })
})

test('the incrementally maintained checksum matches one recomputed from the nodes or their encoded rows', async () => {
  await fc.assert(
    fc.property(fc.array(anyStep, { maxLength: 60, size: 'max' }), (steps) => {
      const rig = new StoreRig()
      for (const step of steps) {
        if (step.kind === 'command') rig.apply(step.command)
        else if (step.kind === 'expire') rig.expireAt(rig.clockMs + step.elapsedMs)
      }
      const image = rig.store.captureImage()
      const nodes = Array.from(image.nodes, ([, node]) => node as Node)
      const ofRows = new TreeChecksum()
      const writer = new ByteWriter()
      for (const node of nodes) addRowToChecksum(ofRows, encodeNode(writer, node), 0)
      expect([proofOf(nodes).data, ofRows.data]).toEqual([image.checksum, image.checksum])
    }),
  )
})

describe('loading a checkpoint', () => {
  test.each([
    ['is missing', 'n/same', 'it has 1 keys and directories, and had 2'],
    ['has reappeared after deletion', 'n/removed', 'it has 3 keys and directories, and had 2'],
    ['is stale', 'n/changed', 'do not add up'],
  ])('fails the tree checksum when a row %s, even though every row is intact', async (_, key, what) => {
    const disk = new SavedStore()
    const rig = new StoreRig()
    for (const path of ['/same', '/removed', '/changed']) rig.do(command.set(path, 'v'))
    await disk.save(rig.store)
    const [rows = new Map<string, Buffer>()] = disk.files.tables.values()
    const old = rows.get(key) as Buffer
    rig.do(command.remove('/removed'))
    rig.do(command.set('/changed', 'v'))
    await disk.save(rig.store)
    expect((await disk.restore()).digest()).toBe(rig.store.digest())
    if (key === 'n/same') rows.delete(key)
    else rows.set(key, old)
    await expect(disk.restore()).rejects.toMatchObject({
      code: 'MUSTER_DATA_DAMAGED',
      message: expect.stringContaining(what),
    })
  })
})

describe.each([
  ['has lost a node', (directory: Node) => directory.children?.delete('a')],
  ['has an extra node', (directory: Node) => directory.children?.set('c', makeFile('/d/c', 'v', 2, 2, 0, 0))],
  [
    'has another version of a node',
    (directory: Node) => directory.children?.set('a', makeFile('/d/a', 'v', 1, 2, 0, 0)),
  ],
])('an in-memory tree that %s', (_, spoil) => {
  function spoiled(): AsyncIterable<Buffer> {
    const rig = new StoreRig()
    for (const path of ['/d/a', '/d/b']) rig.do(command.set(path, 'v'))
    spoil(rig.store.tree.find('/d') as Node)
    return chunksOf(rig.store)
  }

  test('cannot be transferred as a snapshot', async () => {
    await expect(received(spoiled())).rejects.toThrow('every node that the state has counted')
  })

  test('cannot be written as a backup', async () => {
    const head = {
      takenAt: '2026-11-21T17:25:00.000Z',
      version: '0.0.0',
      clusterId: 'c1',
      member: 'm1',
      index: 2,
      clockMs: 0,
    }
    const write = async (): Promise<void> => {
      for await (const _piece of writeSnapshot(head, spoiled()));
    }
    await expect(write()).rejects.toThrow('every node that the state has counted')
  })
})
