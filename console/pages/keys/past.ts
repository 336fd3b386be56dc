/**
 * What happened to a key or below a directory, as far back as the server remembers, and from then on.
 *
 * Owns: how much of it is kept, and where it comes from: muster's history, or a watch of the past on other servers.
 */
import { isUnknownHere, readHistory } from '../../api/changes.ts'
import { type KeyEvent, tellPast } from '../../api/keys.ts'
import { isRemoval } from './levels.ts'
import { isBelow } from './paths.ts'
import type { KeysSession } from './session.ts'

/** The newest so many changes are kept. */
export const KEPT_MAX = 1000

export interface Past {
  /** Newest first. */
  readonly events: readonly KeyEvent[]
  /** There are older ones than these. */
  readonly isCut: boolean
  /** The index with which the server's memory begins. Undefined on a muster, which can also take changes back. */
  readonly first: number | undefined
}

/** Calls `show` once the past is read, and again at each change until the signal aborts. Rejects if the past cannot be read. */
export async function followPast(
  session: KeysSession,
  path: string,
  signal: AbortSignal,
  show: (past: Past) => void,
): Promise<void> {
  const byIndex = new Map<number, KeyEvent>()
  let isCut = false
  let first: number | undefined
  let isRead = false
  const newest = (): KeyEvent[] => {
    const events = [...byIndex.values()].sort((a, b) => b.node.modifiedIndex - a.node.modifiedIndex)
    isCut ||= events.length > KEPT_MAX
    for (const { node } of events.splice(KEPT_MAX)) byIndex.delete(node.modifiedIndex)
    return events
  }
  const add = (event: KeyEvent): void => {
    byIndex.set(event.node.modifiedIndex, event)
    if (byIndex.size > 2 * KEPT_MAX) newest()
  }
  let isDue = false
  const draw = (): void => {
    if (isDue) return
    isDue = true
    requestAnimationFrame(() => {
      isDue = false
      const events = newest()
      if (!signal.aborted) show({ events, isCut, first })
    })
  }
  const readPage = async (limit: number): Promise<boolean> => {
    const page = await readHistory(session.cluster, path, limit, signal)
    for (const event of page.events) add(event)
    return page.more
  }
  let isAskingNote = false
  const unlisten = session.listen((event) => {
    const { key, modifiedIndex } = event.node
    if (key !== path && !isBelow(path, key) && !(isRemoval(event) && isBelow(key, path))) return
    if (!byIndex.has(modifiedIndex)) add(event)
    if (!isRead) return
    draw()
    // A stream does not tell the note of a transaction.
    if (event.transaction === undefined || isAskingNote) return
    isAskingNote = true
    void readPage(1)
      .then(draw, () => {})
      .finally(() => {
        isAskingNote = false
      })
  })
  signal.addEventListener('abort', unlisten)
  try {
    isCut = await readPage(KEPT_MAX)
  } catch (error) {
    if (!isUnknownHere(error)) throw error
    const opened = session.opened.value
    const node = opened.kind === 'there' ? opened.node : undefined
    const watched = node?.dir === true && path !== '/' ? `${path}/` : path
    first = await tellPast(session.cluster, watched, signal, add, node?.dir === true ? undefined : node?.modifiedIndex)
  }
  isRead = true
  draw()
}
