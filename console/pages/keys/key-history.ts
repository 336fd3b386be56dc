/**
 * Loads the past changes to a key or below a directory, and then follows new ones. It uses muster's history endpoint, or replays a v2 watch
 * on other servers.
 */
import { isRemoval } from '../../../src/client/keys/newest-change.ts'
import { isUnsupported, readHistory } from '../../api/changes.ts'
import { type KeyEvent, replayHistory } from '../../api/keys.ts'
import { isBelow } from './paths.ts'
import type { KeysSession } from './session.ts'

/** Only this many of the newest changes are kept. */
export const EVENTS_MAX = 1000

export interface KeyHistory {
  /** Newest first. */
  readonly events: readonly KeyEvent[]
  /** Whether older events exist that are not included. */
  readonly isTruncated: boolean
  /**
   * The index from which a v2 watch replayed the history. Undefined on a muster server, which has a history endpoint and supports reverts.
   */
  readonly replayStartIndex: number | undefined
}

/** Calls `onUpdate` once the history is loaded, and again at each change until the signal aborts. Rejects if the history cannot be read. */
export async function followHistory(
  session: KeysSession,
  path: string,
  signal: AbortSignal,
  onUpdate: (history: KeyHistory) => void,
): Promise<void> {
  const byIndex = new Map<number, KeyEvent>()
  let isTruncated = false
  let replayStartIndex: number | undefined
  let isLoaded = false
  const trimToNewest = (): KeyEvent[] => {
    const events = [...byIndex.values()].sort((a, b) => b.node.modifiedIndex - a.node.modifiedIndex)
    isTruncated ||= events.length > EVENTS_MAX
    for (const { node } of events.splice(EVENTS_MAX)) byIndex.delete(node.modifiedIndex)
    return events
  }
  const add = (event: KeyEvent): void => {
    byIndex.set(event.node.modifiedIndex, event)
    if (byIndex.size > 2 * EVENTS_MAX) trimToNewest()
  }
  let isScheduled = false
  const scheduleUpdate = (): void => {
    if (isScheduled) return
    isScheduled = true
    requestAnimationFrame(() => {
      isScheduled = false
      const events = trimToNewest()
      if (!signal.aborted) onUpdate({ events, isTruncated, replayStartIndex })
    })
  }
  const readPage = async (limit: number): Promise<boolean> => {
    const page = await readHistory(session.cluster, path, limit, signal)
    for (const event of page.events) add(event)
    return page.more
  }
  let isFetchingNote = false
  const unsubscribe = session.subscribe((event) => {
    const { key, modifiedIndex } = event.node
    if (key !== path && !isBelow(path, key) && !(isRemoval(event) && isBelow(key, path))) return
    if (!byIndex.has(modifiedIndex)) add(event)
    if (!isLoaded) return
    scheduleUpdate()
    // Streamed events do not include a transaction's note, so fetch it from the history.
    if (event.transaction === undefined || isFetchingNote) return
    isFetchingNote = true
    void readPage(1)
      .then(scheduleUpdate, () => {})
      .finally(() => {
        isFetchingNote = false
      })
  })
  signal.addEventListener('abort', unsubscribe)
  try {
    isTruncated = await readPage(EVENTS_MAX)
  } catch (error) {
    if (!isUnsupported(error)) throw error
    const selected = session.selected.value
    const node = selected.kind === 'found' ? selected.node : undefined
    replayStartIndex = await replayHistory(
      session.cluster,
      path,
      signal,
      add,
      node?.dir === true ? undefined : node?.modifiedIndex,
    )
  }
  isLoaded = true
  scheduleUpdate()
}
