/**
 * Encodes the state as key-value rows, the form in which snapshots carry it and checkpoints store its nodes. Event rows are in
 * event-rows.ts.
 *
 * A key begins with a section byte. In byte order of the keys, a parent always comes before its children.
 */
import assert from 'node:assert'
import type { StoreStatsJson } from '../../api.ts'
import { ByteReader, type ByteWriter, f64At, utf8At } from '../bytes.ts'
import type { TreeChecksum } from '../checksums/tree-checksum.ts'
import { StoreError } from '../errors.ts'
import { Children } from '../tree/children.ts'
import { makeDirectory, makeFile, type Node } from '../tree/node.ts'

/** One change of one key, to be written. The property names are those of LevelDB batches. */
export type Row =
  | { readonly type: 'put'; readonly key: Buffer; readonly value: Buffer }
  | { readonly type: 'del'; readonly key: Buffer }

/** An existing row, as opposed to a put or a delete. */
export type StateRow = readonly [key: Buffer, value: Buffer]

/** First byte of every key. On disk and in snapshots; never reuse one. */
export const Section = {
  /** `d <number u32>`: deadlines of renewed nodes. Only in checkpoints (`disk/checkpoint/deadlines.ts`). */
  deadlines: 0x64,
  /** `e <index u64>`: events that follow each other, by their first index. */
  events: 0x65,
  /** `m`: the state metadata. */
  stateMeta: 0x6d,
  /** `n <path>`: a node. */
  nodes: 0x6e,
} as const
export type Section = (typeof Section)[keyof typeof Section]

/** The counters that are kept: all of `/v2/stats/store` but the number of watchers. */
export type Counters = Omit<StoreStatsJson, 'watchers'>

/** The indexes, clock and counters of a state. They take one row. Checkpoint headers and error messages call them `marks`. */
export interface StateMetadata {
  readonly appliedIndex: number
  /** Term of the entry at `appliedIndex`. */
  readonly appliedTerm: number
  /** The replicated clock, by which keys expire, in milliseconds: the timestamp of that entry. */
  readonly stampMs: number
  readonly storeIndex: number
  /** Events up to this store index are no longer available to watchers. */
  readonly clearedTo: number
  /** The counters of `/v2/stats/store`. */
  readonly counters: Counters
}

export const STATE_METADATA_KEY: Buffer = Buffer.from([Section.stateMeta])

/** The key of the node at `path`. */
export function nodeKey(writer: ByteWriter, path: string): Buffer {
  writer.u8(Section.nodes)
  writer.text(path)
  return writer.finish()
}

/** The path in a node's key. */
export function pathOfKey(key: Buffer, from = 0, to = key.length): string {
  return utf8At(key, from + 1, to)
}

const NODE_DIR = 1
const NODE_TTL = 2
const NODE_CHANGED = 4

/** A node's row value. Children are rows of their own. */
export function encodeNode(writer: ByteWriter, node: Node): Buffer {
  writeNode(writer, node)
  return writer.finish()
}

/** Like `encodeNode`, but appends to the record that `writer` is building. */
export function writeNode(writer: ByteWriter, node: Node): void {
  const changed = node.modifiedIndex !== node.createdIndex
  const hasTtl = node.deadlineMs !== 0
  writer.u8((node.dir ? NODE_DIR : 0) | (hasTtl ? NODE_TTL : 0) | (changed ? NODE_CHANGED : 0))
  writer.f64(node.createdIndex)
  if (changed) writer.f64(node.modifiedIndex)
  if (hasTtl) {
    writer.f64(node.deadlineMs)
    writer.f64(node.expirationMs)
  }
  if (node.value !== undefined) writer.text(node.value)
}

/** Adds the node whose row begins at `from` to the tree checksum, without decoding it. The row's own checksum must be verified already. */
export function addRowToChecksum(checksum: TreeChecksum, bytes: Buffer, from: number): void {
  const modifiedAt = modifiedIndexAt(bytes, from)
  const deadlineMs = rowHasTtl(bytes, from) ? f64At(bytes, modifiedAt + 8) : 0
  checksum.addVersion(f64At(bytes, from + 1), f64At(bytes, modifiedAt), deadlineMs)
}

/** The modified index of the node whose row begins at `from`. */
export function modifiedIndexOfRow(bytes: Buffer, from: number): number {
  return f64At(bytes, modifiedIndexAt(bytes, from))
}

/** A node that was never changed has one index for both. */
function modifiedIndexAt(bytes: Buffer, from: number): number {
  return from + (((bytes[from] as number) & NODE_CHANGED) === 0 ? 1 : 9)
}

/** Whether the node whose row begins at `from` has a TTL. */
export function rowHasTtl(bytes: Buffer, from: number): boolean {
  return ((bytes[from] as number) & NODE_TTL) !== 0
}

/** Rebuilds a node from its row; a directory comes back empty. Throws StoreError MUSTER_DATA_DAMAGED. */
export function decodeNode(path: string, bytes: Buffer, from = 0, to = bytes.length): Node {
  try {
    return readNode(path, new ByteReader(bytes, from, to))
  } catch (error) {
    throw new StoreError('MUSTER_DATA_DAMAGED', `cannot read the row of "${path}": it holds no node`, { cause: error })
  }
}

/** The created index of a file without a TTL. Returns -1 for any other row, and for one that `decodeNode` would reject. */
export function createdIndexOfPermanentFile(bytes: Buffer, from: number, to: number): number {
  const flags = bytes[from]
  if ((flags !== 0 && flags !== NODE_CHANGED) || to - from < (flags === 0 ? 9 : 17)) return -1
  const createdIndex = f64At(bytes, from + 1)
  const isValid = Number.isSafeInteger(createdIndex) && (flags === 0 || Number.isSafeInteger(f64At(bytes, from + 9)))
  return isValid ? createdIndex : -1
}

function readNode(path: string, reader: ByteReader): Node {
  const flags = reader.u8()
  assert(flags <= (NODE_DIR | NODE_TTL | NODE_CHANGED), 'a node row must have no unknown flags')
  const createdIndex = reader.f64()
  const modifiedIndex = (flags & NODE_CHANGED) === 0 ? createdIndex : reader.f64()
  const hasTtl = (flags & NODE_TTL) !== 0
  const deadlineMs = hasTtl ? reader.f64() : 0
  const expirationMs = hasTtl ? reader.f64() : 0
  assert(Number.isSafeInteger(createdIndex) && Number.isSafeInteger(modifiedIndex), 'indexes are safe integers')
  if ((flags & NODE_DIR) === 0) {
    return makeFile(path, reader.text(), createdIndex, modifiedIndex, deadlineMs, expirationMs)
  }
  reader.end()
  return makeDirectory(path, createdIndex, deadlineMs, expirationMs, new Children(), modifiedIndex)
}

const METADATA_VERSION = 1

/** The order of the counters in the JSON and in the row. Add new ones at the end, with a new `METADATA_VERSION`. */
const COUNTER_NAMES = [
  'getsSuccess',
  'getsFail',
  'setsSuccess',
  'setsFail',
  'deleteSuccess',
  'deleteFail',
  'updateSuccess',
  'updateFail',
  'createSuccess',
  'createFail',
  'compareAndSwapSuccess',
  'compareAndSwapFail',
  'compareAndDeleteSuccess',
  'compareAndDeleteFail',
  'expireCount',
] as const

export function zeroCounters(): Counters {
  return Object.fromEntries(COUNTER_NAMES.map((name) => [name, 0])) as unknown as Counters
}

export function encodeStateMetadata(writer: ByteWriter, metadata: StateMetadata): Buffer {
  writer.u8(METADATA_VERSION)
  writer.f64(metadata.appliedIndex)
  writer.f64(metadata.appliedTerm)
  writer.f64(metadata.stampMs)
  writer.f64(metadata.storeIndex)
  writer.f64(metadata.clearedTo)
  for (const name of COUNTER_NAMES) writer.f64(metadata.counters[name])
  return writer.finish()
}

/** Throws StoreError MUSTER_DATA_DAMAGED or MUSTER_DATA_FORMAT_NEWER. */
export function decodeStateMetadata(value: Buffer): StateMetadata {
  const reader = new ByteReader(value)
  const version = reader.u8()
  if (version !== METADATA_VERSION) {
    throw new StoreError(
      'MUSTER_DATA_FORMAT_NEWER',
      `cannot read marks of version ${version}: this data needs a newer muster`,
    )
  }
  const appliedIndex = reader.f64()
  const appliedTerm = reader.f64()
  const stampMs = reader.f64()
  const storeIndex = reader.f64()
  const clearedTo = reader.f64()
  const counters = zeroCounters()
  for (const name of COUNTER_NAMES) counters[name] = reader.f64()
  reader.end()
  return { appliedIndex, appliedTerm, stampMs, storeIndex, clearedTo, counters }
}

/** The metadata of a store to which nothing was applied. */
export function emptyStateMetadata(): StateMetadata {
  return { appliedIndex: 0, appliedTerm: 0, stampMs: 0, storeIndex: 0, clearedTo: 0, counters: zeroCounters() }
}
