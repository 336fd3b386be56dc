/**
 * A state as rows: the form in which snapshots carry it, and in which a checkpoint keeps its nodes.
 *
 * Owns: the sections, keys, and the rows of nodes and marks. Leaves to others: event rows (event-rows.ts), writing them (disk/checkpoint/).
 *
 * A key is `<section> …`. In byte order of the keys a parent always comes before its children.
 */
import assert from 'node:assert'
import type { StoreStatsJson } from '../../api.ts'
import { ByteReader, type ByteWriter, f64At, utf8At } from '../bytes.ts'
import type { Proof } from '../checksums/proof.ts'
import { StoreError } from '../errors.ts'
import { Children } from '../tree/children.ts'
import { makeDirectory, makeFile, type Node } from '../tree/node.ts'

/** One change of one key, to be written. The property names are those of LevelDB batches. */
export type Row =
  | { readonly type: 'put'; readonly key: Buffer; readonly value: Buffer }
  | { readonly type: 'del'; readonly key: Buffer }

/** A row that is there. */
export type StateRow = readonly [key: Buffer, value: Buffer]

/** First byte of every key. On disk and in snapshots; never reuse one. */
export const Section = {
  /** `d <number u32>`: deadlines of renewed nodes. Only in checkpoints (`disk/checkpoint/deadlines.ts`). */
  deadlines: 0x64,
  /** `e <index u64>`: events that follow each other, by their first index. */
  events: 0x65,
  /** `m`: the marks. */
  marks: 0x6d,
  /** `n <path>`: a node. */
  nodes: 0x6e,
} as const
export type Section = (typeof Section)[keyof typeof Section]

/** The counters that are kept: all of `/v2/stats/store` but the number of watchers. */
export type Counters = Omit<StoreStatsJson, 'watchers'>

/** Where a state stands. One row. */
export interface Marks {
  readonly appliedIndex: number
  /** Term of the entry at `appliedIndex`. */
  readonly appliedTerm: number
  /** The replicated clock in milliseconds: the stamp of that entry. */
  readonly stampMs: number
  readonly storeIndex: number
  /** Events up to this store index can no longer be looked back to. */
  readonly clearedTo: number
  /** Of `/v2/stats/store`. */
  readonly counters: Counters
}

export const MARKS_KEY: Buffer = Buffer.from([Section.marks])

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

/** The same, as a part of the piece that `writer` builds. */
export function writeNode(writer: ByteWriter, node: Node): void {
  const changed = node.modifiedIndex !== node.createdIndex
  const due = node.deadlineMs !== 0
  writer.u8((node.dir ? NODE_DIR : 0) | (due ? NODE_TTL : 0) | (changed ? NODE_CHANGED : 0))
  writer.f64(node.createdIndex)
  if (changed) writer.f64(node.modifiedIndex)
  if (due) {
    writer.f64(node.deadlineMs)
    writer.f64(node.expirationMs)
  }
  if (node.value !== undefined) writer.text(node.value)
}

/** Counts the node whose row begins at `from`, without making it. The row has passed its checksum. */
export function proveRow(proof: Proof, bytes: Buffer, from: number): void {
  const modifiedAt = modifiedIndexAt(bytes, from)
  const deadlineMs = isTimedRow(bytes, from) ? f64At(bytes, modifiedAt + 8) : 0
  proof.addVersion(f64At(bytes, from + 1), f64At(bytes, modifiedAt), deadlineMs)
}

/** Of the node whose row begins at `from`. */
export function modifiedIndexOfRow(bytes: Buffer, from: number): number {
  return f64At(bytes, modifiedIndexAt(bytes, from))
}

/** A node that was never changed has one index for both. */
function modifiedIndexAt(bytes: Buffer, from: number): number {
  return from + (((bytes[from] as number) & NODE_CHANGED) === 0 ? 1 : 9)
}

/** Whether the node whose row begins at `from` has a TTL. */
export function isTimedRow(bytes: Buffer, from: number): boolean {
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

/** Of the row of a file without a TTL; -1 for every other row, and for one that `decodeNode` would refuse. */
export function createdIndexOfPermanentFile(bytes: Buffer, from: number, to: number): number {
  const flags = bytes[from]
  if ((flags !== 0 && flags !== NODE_CHANGED) || to - from < (flags === 0 ? 9 : 17)) return -1
  const createdIndex = f64At(bytes, from + 1)
  const isSound = Number.isSafeInteger(createdIndex) && (flags === 0 || Number.isSafeInteger(f64At(bytes, from + 9)))
  return isSound ? createdIndex : -1
}

function readNode(path: string, reader: ByteReader): Node {
  const flags = reader.u8()
  assert(flags <= (NODE_DIR | NODE_TTL | NODE_CHANGED), 'flags of a node are known')
  const createdIndex = reader.f64()
  const modifiedIndex = (flags & NODE_CHANGED) === 0 ? createdIndex : reader.f64()
  const due = (flags & NODE_TTL) !== 0
  const deadlineMs = due ? reader.f64() : 0
  const expirationMs = due ? reader.f64() : 0
  assert(Number.isSafeInteger(createdIndex) && Number.isSafeInteger(modifiedIndex), 'indexes are safe integers')
  if ((flags & NODE_DIR) === 0) {
    return makeFile(path, reader.text(), createdIndex, modifiedIndex, deadlineMs, expirationMs)
  }
  reader.end()
  return makeDirectory(path, createdIndex, deadlineMs, expirationMs, new Children(), modifiedIndex)
}

const MARKS_VERSION = 1

/** In the order of the wire, and of the row. Add at the end, with a new marks version. */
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

/** Counters of a store that never did anything. */
export function zeroCounters(): Counters {
  return Object.fromEntries(COUNTER_NAMES.map((name) => [name, 0])) as unknown as Counters
}

/** The marks' row value. */
export function encodeMarks(writer: ByteWriter, marks: Marks): Buffer {
  writer.u8(MARKS_VERSION)
  writer.f64(marks.appliedIndex)
  writer.f64(marks.appliedTerm)
  writer.f64(marks.stampMs)
  writer.f64(marks.storeIndex)
  writer.f64(marks.clearedTo)
  for (const name of COUNTER_NAMES) writer.f64(marks.counters[name])
  return writer.finish()
}

/** Reads the marks. Throws StoreError MUSTER_DATA_DAMAGED or MUSTER_DATA_FORMAT_NEWER. */
export function decodeMarks(value: Buffer): Marks {
  const reader = new ByteReader(value)
  const version = reader.u8()
  if (version !== MARKS_VERSION) {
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

/** Marks of a store to which nothing was applied. */
export function zeroMarks(): Marks {
  return { appliedIndex: 0, appliedTerm: 0, stampMs: 0, storeIndex: 0, clearedTo: 0, counters: zeroCounters() }
}
