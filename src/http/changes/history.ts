/**
 * `GET /muster/v1/history?key=/app`: lists the changes of a key and its descendants in pages, newest first.
 *
 * Callers never see a key here that they could not read or list.
 */

import { type Event, eventChars, matchesPastEvent } from '../../store/events/event.ts'
import { isBelow, isHiddenBelow } from '../../store/tree/path.ts'
import type { KeyAuthorizer } from '../access/key-authorizer.ts'
import type { RouteCall } from './call.ts'
import { parseKeyPath } from './call.ts'
import { DocumentKeys } from './document-keys.ts'
import { renderHistoryPage } from './event-json.ts'
import type { HistorySearcher } from './history-searcher.ts'
import type { HistoryQuerystring } from './schemas.ts'

/** A page also ends once its events reach this size. */
const PAGE_CHARS_MAX = 8 * 1024 * 1024

export async function serveHistory(
  call: RouteCall,
  query: HistoryQuerystring,
  history: HistorySearcher,
): Promise<void> {
  const { authorizer } = call
  const { before = Number.POSITIVE_INFINITY, limit } = query
  const path = parseKeyPath(query.key, 'the query', call.limits)
  authorizer.enforce('read', path)
  if (query.quorum) await call.quorumRead()
  const index = call.member.store.storeIndex
  const events: Event[] = []
  const documents = new DocumentKeys(path, call.member.store.tree)
  let chars = 0
  const more = await history.search(before, (event) => {
    const visible =
      matchesPastEvent(path, true, event) || documents.reveals(event) ? filterEvent(event, path, authorizer) : undefined
    if (visible === undefined) return call.reply.raw.destroyed
    if (events.length === limit || chars >= PAGE_CHARS_MAX) return true
    events.push(visible)
    chars += eventChars(visible)
    return false
  })
  call.respond(index, renderHistoryPage({ index, more }, events))
}

/**
 * Reduces an event that affects `path` to the parts that the caller may see. An event on an ancestor directory is included only if it
 * removed, or may have removed, keys at or below `path`.
 */
function filterEvent(event: Event, path: string, authorizer: KeyAuthorizer): Event | undefined {
  const { metadata, node } = event
  const isAncestor = isBelow(node.key, path)
  if (!isAncestor && !authorizer.may('read', node.key)) return undefined
  if (metadata?.removed === undefined) return event
  const removed = metadata.removed.filter(
    ({ key }) => (key === path || (isBelow(path, key) && !isHiddenBelow(path, key))) && authorizer.may('read', key),
  )
  return isAncestor && removed.length === 0 ? undefined : { ...event, metadata: { ...metadata, removed } }
}
