/**
 * The bytes of a block of events.
 *
 * Owns: the format. Leaves to others: which values stay in the log (`referrals.ts`), the files (`history-files.ts`).
 *
 * A block is: the length of its events (u32), the events as `store/events/event-rows.ts` has them, and a referral for each. That is a byte of
 * flags and the places that these name. A place is that of a log entry whose command holds a value, which the event then leaves empty.
 */
import { ByteReader, type ByteWriter } from '../../store/bytes.ts'
import { StoreError } from '../../store/errors.ts'
import { type Event, isRetained } from '../../store/events/event.ts'
import { rowBytes } from '../../store/events/event-blocks.ts'
import { decodeEvents, type EventRun, encodeEvents } from '../../store/events/event-rows.ts'
import type { EntryPlace } from '../wal/log.ts'

const Referred = { value: 1, prevValue: 2 } as const

/** Where the values of an event are that its block leaves out. */
export interface Referral {
  readonly value: EntryPlace | undefined
  readonly prevValue: EntryPlace | undefined
}

/** A block on the disk. */
export interface StoredBlock {
  readonly runs: readonly EventRun[]
  /** What it counts for in the window of the history. */
  readonly bytes: number
  readonly file: number
  readonly from: number
  readonly length: number
  readonly checksum: number
  /** Those of the log that it refers to. */
  readonly segments: readonly number[]
  /** Of its events that outlast the window (`thinning.ts`). Missing: there are none. */
  readonly kept?: Amount
  /** It has left the window, and holds only those. */
  readonly isThinned?: true
}

export interface Amount {
  readonly events: number
  readonly bytes: number
}

/** The field `kept` of a block with these events. */
export function keptOf(events: readonly Event[]): Pick<StoredBlock, 'kept'> {
  const kept = { events: 0, bytes: 0 }
  for (const event of events) {
    if (!isRetained(event)) continue
    kept.events += 1
    kept.bytes += rowBytes(event)
  }
  return kept.events === 0 ? {} : { kept }
}

export function firstOf({ runs }: StoredBlock): number {
  return (runs[0] as EventRun)[0]
}

export function lastOf({ runs }: StoredBlock): number {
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

/** @param referrals one for each event, where it has any. */
export function encodeBlock(
  writer: ByteWriter,
  events: readonly Event[],
  referrals: readonly (Referral | undefined)[],
): Buffer {
  const row = encodeEvents(
    writer,
    events.map((event, at) => withValues(event, referrals[at], () => '')),
  )
  for (let at = 0; at < events.length; at += 1) {
    const { value, prevValue } = referrals[at] ?? {}
    writer.u8((value === undefined ? 0 : Referred.value) | (prevValue === undefined ? 0 : Referred.prevValue))
    if (value !== undefined) writePlace(writer, value)
    if (prevValue !== undefined) writePlace(writer, prevValue)
  }
  return join(row, writer.finish())
}

/** The block of a row of events, which holds all of its values. */
export function blockOfRow(row: Buffer, count: number): Buffer {
  return join(row, Buffer.alloc(count))
}

/** The events still lack the values that the referrals name. */
export function decodeBlock(bytes: Buffer): {
  readonly events: readonly Event[]
  readonly referrals: readonly Referral[]
} {
  const reader = new ByteReader(bytes)
  const events = decodeEvents(reader.bytes(reader.u32()))
  const referrals = events.map((): Referral => {
    const flags = reader.u8()
    if (flags > (Referred.value | Referred.prevValue)) {
      throw new StoreError('MUSTER_DATA_FORMAT_NEWER', 'cannot read past events: this data needs a newer muster')
    }
    const value = (flags & Referred.value) === 0 ? undefined : readPlace(reader)
    return { value, prevValue: (flags & Referred.prevValue) === 0 ? undefined : readPlace(reader) }
  })
  reader.end()
  return { events, referrals }
}

/** The event with other values where `referral` names any. */
export function withValues(event: Event, referral: Referral | undefined, at: (place: EntryPlace) => string): Event {
  if (referral?.value === undefined && referral?.prevValue === undefined) return event
  const { value, prevValue } = referral
  const { node, prevNode } = event
  return {
    ...event,
    node: value === undefined ? node : { ...node, value: at(value) },
    prevNode: prevValue === undefined || prevNode === undefined ? prevNode : { ...prevNode, value: at(prevValue) },
  }
}

function join(row: Buffer, referrals: Buffer): Buffer {
  const length = Buffer.allocUnsafe(4)
  length.writeUInt32BE(row.length)
  return Buffer.concat([length, row, referrals])
}

function writePlace(writer: ByteWriter, { segment, from, length, checksum }: EntryPlace): void {
  for (const field of [segment.number, segment.salt, from, length, checksum]) writer.u32(field)
}

function readPlace(reader: ByteReader): EntryPlace {
  const segment = { number: reader.u32(), salt: reader.u32() }
  return { segment, from: reader.u32(), length: reader.u32(), checksum: reader.u32() }
}
