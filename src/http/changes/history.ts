/**
 * `GET /muster/v1/history?key=/app`: what happened to a key and below it, newest first.
 *
 * Owns: the query, the size of a page, and that nobody sees a key here that they could not read or list.
 */
import { type Event, eventChars, matchesPast } from '../../store/event.ts'
import { isBelow, isHiddenBelow } from '../../store/path.ts'
import type { Call } from './call.ts'
import { historyAnswer } from './event-json.ts'
import { Fields } from './fields.ts'
import type { Past } from './past.ts'
import type { Rights } from './rights.ts'

/** Events of a page. It also ends with the one that reaches `PAGE_CHARS_MAX`. */
const PAGE_EVENTS = { fallback: 100, max: 10_000 } as const
const PAGE_CHARS_MAX = 8 * 1024 * 1024

export async function serveHistory(call: Call, past: Past): Promise<void> {
  const fields = Fields.ofQuery(call.query, ['key', 'before', 'limit', 'quorum'])
  const path = fields.path(call.limits, fields.text('key') ?? '/')
  const before = fields.whole('before', 1) ?? Number.POSITIVE_INFINITY
  const limit = fields.whole('limit', 1, PAGE_EVENTS.max) ?? PAGE_EVENTS.fallback
  const isQuorum = fields.flag('quorum') ?? false
  const rights = await call.rights()
  rights.demand('read', path)
  if (isQuorum) await call.quorumRead()
  const index = call.member.store.storeIndex
  const events: Event[] = []
  let chars = 0
  const more = await past.search(before, (event) => {
    const shown = matchesPast(path, true, event) ? shownOf(event, path, rights) : undefined
    if (shown === undefined) return call.response.destroyed
    if (events.length === limit || chars >= PAGE_CHARS_MAX) return true
    events.push(shown)
    chars += eventChars(shown)
    return false
  })
  await call.answer(index, historyAnswer({ index, more }, events))
}

/** Of an event that concerns `path`. That of a directory above it is shown only if it took something of `path` along, or may have. */
function shownOf(event: Event, path: string, rights: Rights): Event | undefined {
  const { annex, node } = event
  const isAbove = isBelow(node.key, path)
  if (!isAbove && !rights.may('read', node.key)) return undefined
  if (annex?.removed === undefined) return event
  const removed = annex.removed.filter(
    ({ key }) => (key === path || (isBelow(path, key) && !isHiddenBelow(path, key))) && rights.may('read', key),
  )
  return isAbove && removed.length === 0 ? undefined : { ...event, annex: { ...annex, removed } }
}
