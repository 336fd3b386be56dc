/**
 * Encodes and decodes a block of history events.
 *
 * A block is the length of its events (u32), the events as encoded by `store/events/event-rows.ts`, and a value reference for each event. A
 * reference is a flags byte, followed by one location for each flag that is set. A location points to the log entry whose command holds the
 * value, and the event's own copy of that value is left empty.
 */
import { ByteReader, type ByteWriter } from '../../store/bytes.ts'
import { StoreError } from '../../store/errors.ts'
import { type Event, isRetained } from '../../store/events/event.ts'
import { rowBytes } from '../../store/events/event-blocks.ts'
import { decodeEvents, type EventRun, encodeEvents } from '../../store/events/event-rows.ts'
import type { EntryLocation } from '../wal/log.ts'

const RefFlag = { value: 1, prevValue: 2 } as const

/** The log locations of an event's values that its block omits. */
export interface ValueRef {
  readonly value: EntryLocation | undefined
  readonly prevValue: EntryLocation | undefined
}

/** Describes a block on disk. */
export interface StoredBlock {
  /** The store indexes of the block's events, as ranges without gaps. */
  readonly runs: readonly EventRun[]
  /** The size that counts against the history window: the recent events that are kept for watchers. */
  readonly bytes: number
  /** The number of the history file that holds the block. */
  readonly file: number
  /** The block's byte offset in that file. */
  readonly from: number
  readonly length: number
  readonly checksum: number
  /** The log segments that the block refers to. */
  readonly segments: readonly number[]
  /** The totals of the block's events that are retained beyond the window (`thinning.ts`). Missing if there are none. */
  readonly kept?: EventTotals
  /** The block has left the window, and holds only retained events. */
  readonly isThinned?: true
}

export interface EventTotals {
  readonly events: number
  readonly bytes: number
}

/** The field `kept` of a block with these events. */
export function retainedTotalsOf(events: readonly Event[]): Pick<StoredBlock, 'kept'> {
  const kept = { events: 0, bytes: 0 }
  for (const event of events) {
    if (!isRetained(event)) continue
    kept.events += 1
    kept.bytes += rowBytes(event)
  }
  return kept.events === 0 ? {} : { kept }
}

export function firstIndexOf({ runs }: StoredBlock): number {
  return (runs[0] as EventRun)[0]
}

export function lastIndexOf({ runs }: StoredBlock): number {
  return (runs.at(-1) as EventRun)[1]
}

export function runsOf(events: readonly Event[]): EventRun[] {
  const runs: [number, number][] = []
  for (const { index } of events) {
    const last = runs.at(-1)
    if (last?.[1] === index - 1) last[1] = index
    else runs.push([index, index])
  }
  return runs
}

/** @param valueRefs One for each event, or undefined for an event without references. */
export function encodeBlock(
  writer: ByteWriter,
  events: readonly Event[],
  valueRefs: readonly (ValueRef | undefined)[],
): Buffer {
  const row = encodeEvents(
    writer,
    events.map((event, at) => withValues(event, valueRefs[at], () => '')),
  )
  for (let at = 0; at < events.length; at += 1) {
    const { value, prevValue } = valueRefs[at] ?? {}
    writer.u8((value === undefined ? 0 : RefFlag.value) | (prevValue === undefined ? 0 : RefFlag.prevValue))
    if (value !== undefined) writeLocation(writer, value)
    if (prevValue !== undefined) writeLocation(writer, prevValue)
  }
  return join(row, writer.finish())
}

/** Builds a block from a row of events that contains all of its values. */
export function blockOfRow(row: Buffer, count: number): Buffer {
  return join(row, Buffer.alloc(count))
}

/** The returned events still lack the values that `valueRefs` point to. */
export function decodeBlock(bytes: Buffer): {
  readonly events: readonly Event[]
  readonly valueRefs: readonly ValueRef[]
} {
  const reader = new ByteReader(bytes)
  const events = decodeEvents(reader.bytes(reader.u32()))
  const valueRefs = events.map((): ValueRef => {
    const flags = reader.u8()
    if (flags > (RefFlag.value | RefFlag.prevValue)) {
      throw new StoreError('MUSTER_DATA_FORMAT_NEWER', 'cannot read past events: this data needs a newer muster')
    }
    const value = (flags & RefFlag.value) === 0 ? undefined : readLocation(reader)
    return { value, prevValue: (flags & RefFlag.prevValue) === 0 ? undefined : readLocation(reader) }
  })
  reader.end()
  return { events, valueRefs }
}

/** Returns the event with each referenced value replaced by the result of `at`. */
export function withValues(
  event: Event,
  valueRef: ValueRef | undefined,
  at: (location: EntryLocation) => string,
): Event {
  if (valueRef?.value === undefined && valueRef?.prevValue === undefined) return event
  const { value, prevValue } = valueRef
  const { node, prevNode } = event
  return {
    ...event,
    node: value === undefined ? node : { ...node, value: at(value) },
    prevNode: prevValue === undefined || prevNode === undefined ? prevNode : { ...prevNode, value: at(prevValue) },
  }
}

function join(row: Buffer, valueRefs: Buffer): Buffer {
  const length = Buffer.allocUnsafe(4)
  length.writeUInt32BE(row.length)
  return Buffer.concat([length, row, valueRefs])
}

function writeLocation(writer: ByteWriter, { segment, from, length, checksum }: EntryLocation): void {
  for (const field of [segment.number, segment.salt, from, length, checksum]) writer.u32(field)
}

function readLocation(reader: ByteReader): EntryLocation {
  const segment = { number: reader.u32(), salt: reader.u32() }
  return { segment, from: reader.u32(), length: reader.u32(), checksum: reader.u32() }
}
