/**
 * Pages through the history of one path.
 *
 * The console runs this too, so it imports nothing of Node.js.
 */
import { type ChangeJson, eventIndexOf } from './node.ts'

/** The size of later pages. The first has only one event, because a page that cannot be filled makes the member scan its whole history. */
const PAGE_EVENTS_MAX = 1000

/** The reads that a search needs. `Keys` has them. A read that is refused throws an error with the HTTP `status`. */
export interface HistorySource {
  history(
    path: string,
    query: { before?: number | undefined; limit: number; quorum?: boolean; signal?: AbortSignal | undefined },
  ): Promise<{ readonly events: readonly ChangeJson[]; readonly more: boolean }>
  peek(
    path: string,
    options: { signal?: AbortSignal | undefined },
  ): Promise<{ readonly ttlSeconds?: number | undefined } | undefined>
}

export interface EventRange {
  /** Only events with a higher store index. */
  readonly after?: number | undefined
  /** Only events with a lower store index. */
  readonly before?: number | undefined
  readonly signal?: AbortSignal | undefined
}

/** Yields the events at and below a path, newest first. */
export async function* pastEvents(
  source: HistorySource,
  path: string,
  range: EventRange = {},
): AsyncGenerator<ChangeJson, void, void> {
  const { after = 0, signal } = range
  for (let { before } = range, limit = 1, more = true; more; limit = PAGE_EVENTS_MAX) {
    const page = await source.history(path, { before, limit, quorum: true, signal })
    for (const event of page.events) {
      before = eventIndexOf(event)
      if (before <= after) return
      yield event
    }
    more = page.more
  }
}

/**
 * Whether the history is known to reach back to `index`. Members drop the oldest changes first, so any event up to that index shows it.
 * @param paths Where to look if the user may not read the root.
 */
export async function reachesBack(source: HistorySource, paths: readonly string[], index: number): Promise<boolean> {
  const hasOlderEvent = async (path: string) =>
    (await unlessDenied(source.history(path, { before: index + 1, limit: 1 })))?.events.some(Boolean)
  const inRoot = await hasOlderEvent('/')
  if (inRoot !== undefined) return inRoot
  for (const path of paths) if ((await hasOlderEvent(path)) === true) return true
  return false
}

/** Whether the member refused a request because of the login. */
export function isDenied(error: unknown): boolean {
  return error instanceof Error && 'status' in error && (error.status === 401 || error.status === 403)
}

/** Resolves to undefined if the user may not make the request. */
export async function unlessDenied<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request
  } catch (error) {
    if (isDenied(error)) return undefined
    throw error
  }
}
