/** Tests that incoming rows are loaded into a new store and written to disk in bounded batches. */
import { expect, test } from 'vitest'
import { ByteWriter } from '../../../src/store/bytes.ts'
import { encodeEvents, eventKey } from '../../../src/store/events/event-rows.ts'
import { RowImporter } from '../../../src/store/saving/row-importer.ts'
import {
  encodeNode,
  encodeStateMetadata,
  nodeKey,
  STATE_METADATA_KEY,
  type StateRow,
} from '../../../src/store/saving/rows.ts'
import type { Node } from '../../../src/store/tree/node.ts'
import { command, StoreRig } from '../../support/store-rig.ts'

function rowsOf({ store }: StoreRig): { readonly stateMeta: StateRow; readonly nodes: StateRow[] } {
  const writer = new ByteWriter()
  const { stateMeta, nodes } = store.captureImage()
  return {
    stateMeta: [STATE_METADATA_KEY, encodeStateMetadata(writer, stateMeta)],
    nodes: Array.from(nodes, ([path, node]) => [nodeKey(writer, path), encodeNode(writer, node as Node)]),
  }
}

async function takeIn(rows: readonly StateRow[]) {
  const batches: (readonly StateRow[])[] = []
  const intake = new RowImporter({ add: async (batch) => void batches.push(batch) }, {})
  for (const [key, value] of rows) if (intake.add(key, value)) await intake.flush()
  return { store: await intake.finish(), batches, bytes: intake.bytes }
}

test('the store receives every row, and the disk every row except the state metadata', async () => {
  const rig = new StoreRig()
  const events = ['/a', '/d/b'].map((path) => rig.do(command.set(path, 'v')))
  const { stateMeta, nodes } = rowsOf(rig)
  const past: StateRow = [eventKey(1), encodeEvents(new ByteWriter(), events)]
  const { store, batches, bytes } = await takeIn([stateMeta, past, ...nodes])
  expect(batches).toEqual([[past, ...nodes]])
  expect([store.digest(), store.history.inMemory(), bytes]).toEqual([rig.store.digest(), events, rig.store.tree.bytes])
  expect(store.captureCheckpoint()).toMatchObject({
    stateMeta: rig.store.stateMeta,
    checksum: rig.store.tree.checksum.data,
    blocks: [],
  })
})

test.each([
  ['1,000 rows', 2500, 1, [1000, 1000, 500]],
  ['1 MiB', 7, 400_000, [3, 3, 1]],
])('a batch of imported rows is limited to %s', async (_, count, length, sizes) => {
  const rig = new StoreRig()
  for (let at = 0; at < count; at += 1) rig.do(command.set(`/${at}`, 'v'.repeat(length)))
  const { stateMeta, nodes } = rowsOf(rig)
  expect((await takeIn([stateMeta, ...nodes])).batches.map((batch) => batch.length)).toEqual(sizes)
})

test('leftover rows of a removed directory in a format 2 snapshot reach neither the store nor the disk', async () => {
  const rig = new StoreRig()
  for (const path of ['/gone/old', '/back/old', '/back/sub/old']) rig.do(command.set(path, 'v'))
  const left = rowsOf(rig).nodes.filter(([key]) => key.lastIndexOf('/') > 1)
  for (const path of ['/gone', '/back']) rig.do(command.remove(path, { recursive: true }))
  rig.do(command.set('/back/new', 'v'))
  const { stateMeta, nodes } = rowsOf(rig)
  const { store, batches } = await takeIn([stateMeta, ...[...nodes, ...left].sort(([a], [b]) => a.compare(b))])
  expect([left.length, store.digest(), batches]).toEqual([4, rig.store.digest(), [nodes]])
})

test('importing no rows gives an empty store and writes no batch', async () => {
  const { store, batches } = await takeIn([])
  expect([store.digest(), batches]).toEqual([new StoreRig().store.digest(), []])
})

test('a malformed node row fails with MUSTER_DATA_DAMAGED', async () => {
  const row: StateRow = [nodeKey(new ByteWriter(), '/k'), Buffer.alloc(3)]
  await expect(takeIn([row])).rejects.toMatchObject({ code: 'MUSTER_DATA_DAMAGED' })
})
