/**
 * Renders events as JSON with their metadata: the v2 fields, followed by `time`, `author`, `transaction` and `removed`.
 */

import type { Event } from '../../store/events/event.ts'
import type { EventMetadata, RemovedNode } from '../../store/events/event-metadata.ts'
import type { Chunks } from '../keys/chunks.ts'
import { fitsOneChunk, jsonString, jsonTime, renderEvent, renderEventInChunks } from '../keys/json.ts'

/** The suffix of a rendered v2 event. */
const EVENT_SUFFIX = '}\n'

/** Renders an event for a stream. A transaction's note is omitted, because it would be repeated for each of its events. */
export function renderStreamed(event: Event): string {
  return `${renderEvent(event).slice(0, -EVENT_SUFFIX.length)}${metadataFields(event.metadata, false)}}`
}

/** Renders an object with `fields`, followed by `events` in the format of `/v2/keys`. */
export function renderEventList(fields: object, events: readonly Event[]): Chunks {
  return renderList(fields, events, () => '')
}

/** Like `renderEventList`, but includes each event's metadata. */
export function renderHistoryPage(fields: object, events: readonly Event[]): Chunks {
  return renderList(fields, events, ({ metadata }) => metadataFields(metadata, true) + removedField(metadata?.removed))
}

function* renderList(fields: object, events: readonly Event[], extraFieldsOf: (event: Event) => string): Chunks {
  yield `${JSON.stringify(fields).slice(0, -1)},"events":[`
  for (const [at, event] of events.entries()) {
    if (at > 0) yield ','
    const isSmall = fitsOneChunk(event.node.value) && fitsOneChunk(event.prevNode?.value)
    const last = isSmall ? renderEvent(event) : yield* renderEventInChunks(event)
    yield `${last.slice(0, -EVENT_SUFFIX.length)}${extraFieldsOf(event)}}`
  }
  return ']}\n'
}

function metadataFields(metadata: EventMetadata | undefined, hasNote: boolean): string {
  if (metadata === undefined) return ''
  const { timeMs, author, transaction } = metadata
  const authorship = `,"time":"${jsonTime(timeMs)}"${author === '' ? '' : `,"author":${jsonString(author)}`}`
  if (transaction === undefined) return authorship
  const { firstIndex, lastIndex, note } = transaction
  const noteField = hasNote && note !== '' ? `,"note":${jsonString(note)}` : ''
  return `${authorship},"transaction":{"firstIndex":${firstIndex},"lastIndex":${lastIndex}${noteField}}`
}

function removedField(removed: readonly RemovedNode[] | undefined): string {
  if (removed === undefined) return ''
  return `,"removed":${JSON.stringify(removed.map(({ key, value }) => (value === undefined ? { key, dir: true } : { key, value })))}`
}
