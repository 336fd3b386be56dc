/** Tests files that stay packed (not yet decoded) after startup. They behave exactly like ordinary nodes, and their number is bounded. */

import * as fc from 'fast-check'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Database } from '../../../src/disk/database.ts'
import { saveState } from '../../../src/replica/saving/save-state.ts'
import { unpackInSlices } from '../../../src/server/start/unpacking.ts'
import { ByteWriter } from '../../../src/store/bytes.ts'
import { PACKING_BOUNDS, Packer, type PackingBounds } from '../../../src/store/saving/packer.ts'
import { Rebuilder } from '../../../src/store/saving/rebuild.ts'
import { DELETED, RowBlock } from '../../../src/store/saving/row-block.ts'
import * as rowFormat from '../../../src/store/saving/rows.ts'
import {
  encodeNode,
  encodeStateMetadata,
  nodeKey,
  type Row,
  STATE_METADATA_KEY,
} from '../../../src/store/saving/rows.ts'
import type { StateMachine } from '../../../src/store/state-machine.ts'
import { captureListing } from '../../../src/store/tree/listing.ts'
import { makeFile, type Node } from '../../../src/store/tree/node.ts'
import { loneState } from '../../support/saved-store.ts'
import { scratchDir } from '../../support/scratch.ts'
import { cases } from '../../support/search.ts'
import { anyCommand, anyPath, anyStep } from '../../support/store-arbitraries.ts'
import { command, StoreRig, ttl } from '../../support/store-rig.ts'

/** The state of `rows`, of which later ones win. Without bounds nothing is packed. */
function rebuild(rows: readonly Row[], bounds?: PackingBounds): StateMachine {
  const rebuilder = new Rebuilder({}, bounds && new Packer(bounds))
  const block = RowBlock.of(rows)
  for (let at = 0; at < block.count; at += 1) {
    const deleted = block.valueTo.subarray(0, block.count).indexOf(DELETED, at)
    const to = deleted === -1 ? block.count : deleted
    at = rebuilder.pack(block, at, to)
    if (at < to) rebuilder.add(block.span(at).key(), block.span(at).value())
  }
  return rebuilder.finish()
}

/** What has changed since the last cut, with the marks. */
function cutRows(store: StateMachine): Row[] {
  const writer = new ByteWriter()
  const { stateMeta, changes } = store.captureCheckpoint()
  const rows = Array.from(changes, ([path, node]): Row => {
    const key = nodeKey(writer, path)
    return node === undefined ? { type: 'del', key } : { type: 'put', key, value: encodeNode(writer, node) }
  })
  return [...rows, { type: 'put', key: STATE_METADATA_KEY, value: encodeStateMetadata(writer, stateMeta) }]
}

function rowsOf(names: readonly string[]): Row[] {
  const rig = new StoreRig()
  for (const name of names) rig.do(command.set(`/d/${name}`, name))
  return cutRows(rig.store)
}

function packedIn(store: StateMachine, path: string): number {
  return store.tree.find(path)?.children?.packed?.size ?? 0
}

const ROOMY: PackingBounds = { filesMax: 1000, bytesMax: 10_000 }
const NUMBERS = Array.from({ length: 50 }, (_, at) => `${at}`)

test('a store with packed files behaves like an unpacked one under random commands and unpacking', async () => {
  const files = fc
    .array(anyPath, { minLength: 10, maxLength: 40 })
    .map((paths) => paths.map((path) => command.set(path, path)))
  let packed = 0
  await fc.assert(
    fc.property(
      fc.tuple(files, fc.array(anyCommand)),
      fc.array(fc.tuple(anyStep, anyPath, fc.nat({ max: 9 })), { maxLength: 20 }),
      (before, after) => {
        const first = new StoreRig()
        for (const each of before.flat()) first.apply(each)
        const rows = cutRows(first.store)
        const rigs = [new StoreRig({}, rebuild(rows)), new StoreRig({}, rebuild(rows, ROOMY))]
        packed += packedIn(rigs[1]?.store as StateMachine, '/')
        for (const [step, path, look] of after) {
          const [expected, seen] = rigs.map((rig) => {
            const { tree } = rig.store
            if (step.kind !== 'command') rig.expireAt(rig.clockMs + step.elapsedMs)
            const outcome = step.kind === 'command' ? rig.apply(step.command) : undefined
            if (look === 0) tree.unpack(1)
            const node = tree.find(path)
            const listed = look === 1 && node?.dir ? captureListing(node, { recursive: false }).nodes : []
            return [outcome, node?.value, node?.children?.size, listed.map(({ key }) => key).sort()]
          })
          expect(seen).toEqual(expected)
        }
        const [expected, seen] = rigs.map(({ store }) => [
          rebuild([...rows, ...cutRows(store)]).digest(),
          store.digest(),
        ])
        expect(seen).toEqual(expected)
      },
    ),
    { numRuns: cases(300) },
  )
  expect(packed).toBeGreaterThan(0)
})

test('looking up a packed file by name unpacks only that file', () => {
  const store = rebuild(rowsOf(NUMBERS), ROOMY)
  for (const name of ['', '-', '4a', '50', 'ä']) expect(store.tree.find(`/d/${name}`)).toBeUndefined()
  // The first file of a directory is a node from the start.
  for (const [at, name] of NUMBERS.entries()) {
    expect(store.tree.find(`/d/${name}`)).toMatchObject({ key: `/d/${name}`, value: name, createdIndex: at + 1 })
    expect(packedIn(store, '/d')).toBe(49 - at)
  }
})

test('ancestor directories track the newest index of files that are still packed', () => {
  const rig = new StoreRig()
  for (const name of [...NUMBERS, '25']) rig.do(command.set(`/top/d/${name}`, name))
  rig.do(command.update('/top/d/30', 'changed'))
  const store = rebuild(cutRows(rig.store), ROOMY)
  expect([store.tree.find('/top')?.children?.newestIndex, packedIn(store, '/top/d')]).toEqual([52, 49])
})

test('a key that is replaced or removed before it was decoded does not reappear', () => {
  const children = rebuild(rowsOf(['0', '1', '2']), ROOMY).tree.find('/d')?.children
  children?.set('1', makeFile('/d/1', 'new', 9, 9, 0, 0))
  children?.delete('2')
  expect(children?.visible().map(({ value }) => value)).toEqual(['0', 'new'])
})

test('hidden files, directories, files with a TTL and non-ASCII names are never packed', () => {
  const rig = new StoreRig()
  for (const name of ['0', '_hidden', 'plain', 'ä', '\u{1f600}', '\uffff']) rig.do(command.set(`/d/${name}`, 'v'))
  rig.do(command.set('/d/dir', '', { dir: true }))
  rig.do(command.set('/d/lease', 'v', { ttl: ttl(500) }))
  const store = rebuild(cutRows(rig.store), ROOMY)
  expect([packedIn(store, '/d'), store.nextDeadlineMs()]).toEqual([1, 500])
  expect(store.digest()).toBe(rig.store.digest())
})

test('leftover rows of a removed directory do not reappear in a new directory with the same name', () => {
  const rig = new StoreRig()
  rig.do(command.set('/d/old', 'v'))
  const left = cutRows(rig.store)
  rig.do(command.remove('/d', { recursive: true }))
  rig.do(command.set('/d/new', 'v'))
  const unswept = cutRows(rig.store).filter(({ type }) => type === 'put')
  expect(rebuild([...left, ...unswept], ROOMY).digest()).toBe(rig.store.digest())
})

test.each([
  ['hidden', '_', ROOMY],
  ['over the byte limit', '', { ...ROOMY, bytesMax: 30 }],
])('rows that are %s are not rescanned for every preceding row', (_, mark, bounds) => {
  const rows = rowsOf(Array.from({ length: 500 }, (_, at) => `${mark}${at}`))
  const look = vi.spyOn(rowFormat, 'createdIndexOfPermanentFile')
  onTestFinished(() => look.mockRestore())
  rebuild(rows, bounds)
  expect(look).toHaveBeenCalled()
  expect(look.mock.calls.length).toBeLessThanOrEqual(2 * rows.length)
})

test('a malformed node row is rejected at startup, not on first access', () => {
  const key = nodeKey(new ByteWriter(), '/d/7')
  for (const value of [
    Buffer.alloc(3),
    Buffer.alloc(20, 255).fill(0, 0, 1),
    Buffer.alloc(20, 127).fill(0, 1, 9).fill(4, 0, 1),
  ]) {
    expect(() => rebuild([...rowsOf(NUMBERS), { type: 'put', key, value }], ROOMY)).toThrow('it holds no node')
  }
})

test.each([
  ['files', { ...ROOMY, filesMax: 7 }, 7],
  ['bytes', { ...ROOMY, bytesMax: 30 }, 2],
])('rows beyond the packing limit in %s are decoded into nodes', (_, bounds, count) => {
  const store = rebuild(rowsOf(NUMBERS), bounds)
  expect(packedIn(store, '/d')).toBe(count)
  expect(store.digest()).toBe(rebuild(rowsOf(NUMBERS)).digest())
})

test('files are packed at startup and then all unpacked in the background', async () => {
  const names = Array.from({ length: 2500 }, (_, at) => `${at}`)
  const directory = await scratchDir()
  const before = await Database.open(directory)
  await before.load()
  await saveState(before, loneState(rebuild(rowsOf(names))))
  await before.close()
  const disk = await Database.open(directory)
  onTestFinished(() => disk.close())
  const store = (await disk.load())?.store as StateMachine
  expect(packedIn(store, '/d')).toBe(Math.min(names.length - 1, PACKING_BOUNDS.filesMax))
  unpackInSlices(store)
  await expect.poll(() => (store.tree.find('/d') as Node).children?.packed).toBeUndefined()
  expect(store.digest()).toBe(rebuild(rowsOf(names)).digest())
})
