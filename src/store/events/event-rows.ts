/**
 * Encodes consecutive events as one row, and decodes them.
 *
 * Version 2 includes event metadata (event-metadata.ts). A row without any is written as version 1.
 */
import assert from 'node:assert'
import { ByteReader, type ByteWriter, f64At } from '../bytes.ts'
import { StoreError } from '../errors.ts'
import { Section } from '../saving/rows.ts'
import type { NodeView } from '../tree/node.ts'
import { type Event, makeEvent } from './event.ts'
import { type EventMetadata, readEventMetadata, writeEventMetadata } from './event-metadata.ts'

const Version = { plain: 1, withMetadata: 2 } as const
/** The offset of the indexes, after the version and the count. */
const INDEXES_AT = 5

/** An action is stored as its position in this list. Never reuse a position. */
const ACTIONS = ['set', 'create', 'update', 'compareAndSwap', 'delete', 'compareAndDelete', 'expire'] as const

/** Added to the number of the action. */
const HAS_METADATA = 128

const DIR = 1
const VALUE = 2
const TTL = 4
const CREATED = 8
const PREV = 16
const PREV_DIR = 32
const PREV_VALUE = 64
const PREV_TTL = 128

/** The key of the row whose first event has `index`. */
export function eventKey(index: number): Buffer {
  const key = Buffer.alloc(9)
  key[0] = Section.events
  key.writeBigUInt64BE(BigInt(index), 1)
  return key
}

/** The index of the first event of the row with this key. */
export function indexOfEventKey(key: Buffer): number {
  return Number(key.readBigUInt64BE(1))
}

/** Encodes a row's value. The indexes come first, so that a reader can get the row's range without decoding its events. */
export function encodeEvents(writer: ByteWriter, events: readonly Event[]): Buffer {
  writer.u8(events.some(({ metadata }) => metadata !== undefined) ? Version.withMetadata : Version.plain)
  writer.u32(events.length)
  for (const event of events) writer.f64(event.index)
  let previous: EventMetadata | undefined
  for (const event of events) {
    encodeEvent(writer, event)
    if (event.metadata !== undefined) writeEventMetadata(writer, event.metadata, previous)
    previous = event.metadata
  }
  return writer.finish()
}

/** How many bytes of a row's value `decodeEventRuns` reads. */
export function eventHeaderBytes(value: Buffer): number {
  return INDEXES_AT + 8 * value.readUInt32BE(1)
}

/** Indexes from `first` to `last`, without a gap. */
export type EventRun = readonly [first: number, last: number]

/** Returns the index ranges of the events in a row. Throws StoreError MUSTER_DATA_DAMAGED or MUSTER_DATA_FORMAT_NEWER. */
export function decodeEventRuns(header: Buffer): EventRun[] {
  const count = readCount(new ByteReader(header))
  const indexAt = (at: number): number => f64At(header, INDEXES_AT + 8 * at)
  const runs: EventRun[] = []
  for (let from = 0; from < count;) {
    const first = indexAt(from)
    // Indexes ascend, so the last one reveals whether the row has gaps. Most rows have none.
    let length = indexAt(count - 1) - first === count - 1 - from ? count - from : 1
    while (from + length < count && indexAt(from + length) === first + length) length += 1
    runs.push([first, first + length - 1])
    from += length
  }
  return runs
}

/** All events of a row, in order. Throws as `decodeEventRuns` does. */
export function decodeEvents(value: Buffer): Event[] {
  const reader = new ByteReader(value)
  const indexes: number[] = []
  for (let left = readCount(reader); left > 0; left -= 1) indexes.push(reader.f64())
  const events: Event[] = []
  for (const index of indexes) events.push(decodeEvent(reader, index, events.at(-1)?.metadata))
  reader.end()
  return events
}

function readCount(reader: ByteReader): number {
  const version = reader.u8()
  if (version !== Version.plain && version !== Version.withMetadata) {
    throw new StoreError(
      'MUSTER_DATA_FORMAT_NEWER',
      `cannot read events of version ${version}: this data needs a newer muster`,
    )
  }
  const count = reader.u32()
  if (count * 8 > reader.remaining) throw new StoreError('MUSTER_DATA_DAMAGED', 'cannot read events: cut short')
  return count
}

function encodeEvent(writer: ByteWriter, event: Event): void {
  const { node, prevNode } = event
  assert(
    !event.refresh && node.modifiedIndex === event.index,
    'a stored event must not be a refresh, and its index must equal node.modifiedIndex',
  )
  writer.u8(ACTIONS.indexOf(event.action) | (event.metadata === undefined ? 0 : HAS_METADATA))
  writer.u8(
    nodeFlags(node, DIR, VALUE, TTL) |
      (event.created ? CREATED : 0) |
      (prevNode === undefined ? 0 : PREV | nodeFlags(prevNode, PREV_DIR, PREV_VALUE, PREV_TTL)),
  )
  writer.string(node.key)
  encodeView(writer, node)
  if (prevNode === undefined) return
  encodeView(writer, prevNode)
  writer.f64(prevNode.modifiedIndex)
}

function nodeFlags(node: NodeView, dir: number, value: number, ttl: number): number {
  return (node.dir ? dir : 0) | (node.value === undefined ? 0 : value) | (node.expirationMs === undefined ? 0 : ttl)
}

function encodeView(writer: ByteWriter, node: NodeView): void {
  writer.f64(node.createdIndex)
  if (node.expirationMs !== undefined) {
    writer.f64(node.expirationMs)
    writer.f64(node.ttlSeconds)
  }
  if (node.value !== undefined) writer.string(node.value)
}

function decodeEvent(reader: ByteReader, index: number, previous: EventMetadata | undefined): Event {
  const kind = reader.u8()
  const action = ACTIONS[kind & ~HAS_METADATA]
  if (action === undefined) throw new StoreError('MUSTER_DATA_DAMAGED', 'cannot read events: unknown action')
  const flags = reader.u8()
  const key = reader.string()
  const node = decodeView(reader, key, index, flags & DIR, flags & VALUE, flags & TTL)
  const prevNode =
    (flags & PREV) === 0
      ? undefined
      : decodeView(reader, key, undefined, flags & PREV_DIR, flags & PREV_VALUE, flags & PREV_TTL)
  const event = makeEvent(index, action, node, prevNode, (flags & CREATED) !== 0, false)
  if ((kind & HAS_METADATA) !== 0) event.metadata = readEventMetadata(reader, previous)
  return event
}

/** @param index The modified index, or undefined if it is encoded after the other fields. */
function decodeView(
  reader: ByteReader,
  key: string,
  index: number | undefined,
  dir: number,
  hasValue: number,
  hasTtl: number,
): NodeView {
  const createdIndex = reader.f64()
  const expirationMs = hasTtl === 0 ? undefined : reader.f64()
  const ttlSeconds = hasTtl === 0 ? 0 : reader.f64()
  const value = hasValue === 0 ? undefined : reader.string()
  const modifiedIndex = index ?? reader.f64()
  return { key, value, dir: dir !== 0, expirationMs, ttlSeconds, modifiedIndex, createdIndex }
}
