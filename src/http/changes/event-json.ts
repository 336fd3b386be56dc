/**
 * Events with their annexes, as JSON.
 *
 * Owns: the fields that follow those of the v2 API: `time`, `author`, `transaction` and `removed`.
 */

import type { Event } from '../../store/events/event.ts'
import type { EventMetadata, RemovedNode } from '../../store/events/event-metadata.ts'
import { isShort, jsonString, jsonTime, renderEvent, renderEventInPieces } from '../keys/json.ts'
import type { Pieces } from '../keys/pieces.ts'

/** How the JSON of a v2 event ends. */
const END = '}\n'

/** For a stream. It has no note, which would come again with each event of a transaction. */
export function renderStreamed(event: Event): string {
  return `${renderEvent(event).slice(0, -END.length)}${annexFields(event.metadata, false)}}`
}

/** An object with the fields of `head` and then `events`, as `/v2/keys` shows them. */
export function eventsAnswer(head: object, events: readonly Event[]): Pieces {
  return listAnswer(head, events, () => '')
}

/** The same with everything that is known of each. */
export function historyAnswer(head: object, events: readonly Event[]): Pieces {
  return listAnswer(head, events, ({ metadata }) => annexFields(metadata, true) + removedField(metadata?.removed))
}

function* listAnswer(head: object, events: readonly Event[], moreOf: (event: Event) => string): Pieces {
  yield `${JSON.stringify(head).slice(0, -1)},"events":[`
  for (const [at, event] of events.entries()) {
    if (at > 0) yield ','
    const isWhole = isShort(event.node.value) && isShort(event.prevNode?.value)
    const last = isWhole ? renderEvent(event) : yield* renderEventInPieces(event)
    yield `${last.slice(0, -END.length)}${moreOf(event)}}`
  }
  return ']}\n'
}

function annexFields(annex: EventMetadata | undefined, hasNote: boolean): string {
  if (annex === undefined) return ''
  const { timeMs, author, transaction } = annex
  const byline = `,"time":"${jsonTime(timeMs)}"${author === '' ? '' : `,"author":${jsonString(author)}`}`
  if (transaction === undefined) return byline
  const { firstIndex, lastIndex, note } = transaction
  const noted = hasNote && note !== '' ? `,"note":${jsonString(note)}` : ''
  return `${byline},"transaction":{"firstIndex":${firstIndex},"lastIndex":${lastIndex}${noted}}`
}

function removedField(removed: readonly RemovedNode[] | undefined): string {
  if (removed === undefined) return ''
  return `,"removed":${JSON.stringify(removed.map(({ key, value }) => (value === undefined ? { key, dir: true } : { key, value })))}`
}
