/**
 * `GET /muster/v1/history?key=/app`: what happened to a key and below it, newest first.
 *
 * Owns: the query, the size of a page, and that nobody sees a key here that they could not read or list.
 */

import { type Event, eventChars, matchesPastEvent } from '../../store/events/event.ts'
import { isBelow, isHiddenBelow } from '../../store/tree/path.ts'
import type { Rights } from '../access/rights.ts'
import type { Call } from './call.ts'
import { pathOf } from './call.ts'
import { DocumentKeys } from './document-keys.ts'
import { historyAnswer } from './event-json.ts'
import type { Past } from './past.ts'
import type { HistoryQuery } from './schemas.ts'

/** A page also ends with the event that reaches this. */
const PAGE_CHARS_MAX = 8 * 1024 * 1024

export async function serveHistory(call: Call, query: HistoryQuery, past: Past): Promise<void> {
  const { rights } = call
  const { before = Number.POSITIVE_INFINITY, limit } = query
  const path = pathOf(query.key, 'the query', call.limits)
  rights.demand('read', path)
  if (query.quorum) await call.quorumRead()
  const index = call.member.store.storeIndex
  const events: Event[] = []
  const documents = new DocumentKeys(path, call.member.store.tree)
  let chars = 0
  const more = await past.search(before, (event) => {
    const shown =
      matchesPastEvent(path, true, event) || documents.shows(event) ? shownOf(event, path, rights) : undefined
    if (shown === undefined) return call.reply.raw.destroyed
    if (events.length === limit || chars >= PAGE_CHARS_MAX) return true
    events.push(shown)
    chars += eventChars(shown)
    return false
  })
  call.answer(index, historyAnswer({ index, more }, events))
}

/** Of an event that concerns `path`. That of a directory above it is shown only if it took something of `path` along, or may have. */
function shownOf(event: Event, path: string, rights: Rights): Event | undefined {
  const { metadata, node } = event
  const isAbove = isBelow(node.key, path)
  if (!isAbove && !rights.may('read', node.key)) return undefined
  if (metadata?.removed === undefined) return event
  const removed = metadata.removed.filter(
    ({ key }) => (key === path || (isBelow(path, key) && !isHiddenBelow(path, key))) && rights.may('read', key),
  )
  return isAbove && removed.length === 0 ? undefined : { ...event, metadata: { ...metadata, removed } }
}
