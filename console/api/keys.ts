/**
 * API calls and types for reading, writing and watching keys through the v2 API. `http.ts` handles errors and logins.
 */
import type { ChangeJson, NodeJson } from '../../src/client/keys/node.ts'
import { type Position, WatchedHistory } from '../../src/client/watch/history.ts'
import { pause } from '../../src/platform/backoff.ts'
import { type ApiResponse, type ClusterTarget, fetchApi, fetchJson, HttpApiError, positionOf } from './http.ts'
import { isPermissionDenied } from './messages.ts'
import { RETRY_MS, waitUntilVisible } from './polling.ts'

/** A key, or a directory with the requested children. Only the root lacks indexes. */
export interface KeyNode extends NodeJson {
  readonly key: string
  readonly nodes?: readonly KeyNode[]
  readonly createdIndex: number
  readonly modifiedIndex: number
}

export interface KeyEvent extends ChangeJson {
  readonly node: KeyNode
  readonly prevNode?: KeyNode
}

/**
 * Builds the API path for a key. Each path segment is escaped.
 *
 * A recursive request gets a trailing slash, because a pattern such as `/services/*` covers `/services/` but not `/services`.
 */
export function keyPath(key: string, query: Readonly<Record<string, string>> = {}): string {
  const path = ('recursive' in query ? key.replace(/\/?$/, '/') : key).split('/').map(encodeURIComponent).join('/')
  const queryString = new URLSearchParams(query).toString()
  return `v2/keys${path}${queryString === '' ? '' : `?${queryString}`}`
}

/** A key or directory, with the position of the read, from which a watch can continue without a gap. */
export interface KeyRead extends Position {
  readonly node: KeyNode
}

export async function getKey(
  cluster: ClusterTarget,
  key: string,
  query: Readonly<Record<string, string>> = {},
  signal?: AbortSignal,
): Promise<KeyRead> {
  const response = await fetchApi(cluster, keyPath(key, query), { signal })
  const { node } = await response.json<KeyEvent>()
  return { node: { ...node, key: node.key ?? '/' }, ...positionOf(response) }
}

/** @param form Fields of the v2 API: `value`, `ttl`, `prevIndex`, `prevExist`, `dir`, `refresh`. */
export function putKey(cluster: ClusterTarget, key: string, form: Readonly<Record<string, string>>): Promise<KeyEvent> {
  return fetchJson(cluster, keyPath(key), { method: 'PUT', form })
}

/** @param query `recursive`, `dir`, `prevIndex`. */
export function deleteKey(
  cluster: ClusterTarget,
  key: string,
  query: Readonly<Record<string, string>>,
): Promise<KeyEvent> {
  return fetchJson(cluster, keyPath(key, query), { method: 'DELETE' })
}

export interface FollowKeysOptions {
  /** The index of the first event to deliver. If undefined, only new events are delivered. */
  readonly fromIndex?: number | undefined
  /** The position of the caller's last read. It lets the first connection notice a store that was replaced since then. */
  readonly readAt?: Position
  /** Hidden names, such as `_meta`, whose keys are included. etcd and muster 1.3.0 do not support this. */
  readonly hiddenNames?: readonly string[]
  /** Stops the watch. */
  readonly signal: AbortSignal
  /** `isPast` is true for an event that happened before the connection was opened. */
  readonly onEvent: (event: KeyEvent, isPast: boolean) => void
  /** Called with the index up to which all events have been delivered. */
  readonly onProgress?: (index: number) => void
  /** Called when the caller has to read its keys again. */
  readonly onGap?: (gap: WatchGap) => void
  /** Called with whether the server is currently reachable. */
  readonly onConnection?: (isConnected: boolean) => void
}

/**
 * - `cleared`: the history no longer has the next events. The watch continues from the current index.
 * - `replaced`: the store was emptied or restored, so its index may be lower than before. The watch continues from the current index.
 * - `reconnected`: the watch continues where it was. But an emptied etcd that has passed its old index looks just the same.
 */
export type WatchGap = 'cleared' | 'replaced' | 'reconnected'

/** Three heartbeats of muster's stream. A machine that loses power never closes its connections. */
const SILENT_MS_MAX = 15_000
const EVENT_INDEX_CLEARED = 401

/**
 * Watches a path recursively until the signal is aborted. It reconnects after a lost connection, and rejects only if it is denied.
 *
 * A hidden tab closes its connection and catches up later, because browsers allow at most six connections to a server across all tabs.
 */
export async function followKeys(cluster: ClusterTarget, path: string, options: FollowKeysOptions): Promise<void> {
  const { signal, onEvent, onProgress, onGap, onConnection } = options
  let nextIndex = options.fromIndex
  let isResuming = false
  const history = new WatchedHistory({ index: (nextIndex ?? 1) - 1, clusterId: '' })
  if (options.readAt !== undefined) history.observe(options.readAt)
  const skipTo = (position: Position, gap: WatchGap): void => {
    // Any listing from now on is at least as new as this index, so no event falls between the listing and the watch.
    history.restart(position)
    nextIndex = position.index + 1
    isResuming = false
    onGap?.(gap)
  }
  while (!signal.aborted) {
    await waitUntilVisible(signal)
    const connection = new AbortController()
    const connected = AbortSignal.any([signal, connection.signal])
    const closeIfHidden = (): void => {
      if (document.hidden && nextIndex !== undefined) connection.abort()
    }
    document.addEventListener('visibilitychange', closeIfHidden, { signal: connected })
    let silence: ReturnType<typeof setTimeout> | undefined
    try {
      const response = await openEvents(cluster, path, nextIndex, connected, options.hiddenNames)
      const start = positionOf(response)
      const check = await history.verify({ ...start, events: [] }, () => readQuorumPosition(cluster, path, connected))
      if (check.kind === 'gone') {
        skipTo(check.now, 'replaced')
        continue
      }
      if (check.kind === 'lagging') throw new HttpApiError(0, 'This member is behind the others.')
      history.observe(start)
      nextIndex ??= start.index + 1
      onConnection?.(true)
      if (isResuming) onGap?.('reconnected')
      isResuming = true
      for await (const line of readLines(response)) {
        const message = JSON.parse(line) as KeyEvent | { readonly index: number; readonly events: readonly KeyEvent[] }
        const { index, events } =
          'events' in message ? message : { index: message.node.modifiedIndex, events: [message] }
        for (const event of events) if (!signal.aborted) onEvent(event, event.node.modifiedIndex <= start.index)
        signal.throwIfAborted()
        history.observe({ ...start, index })
        nextIndex = Math.max(nextIndex, index + 1)
        onProgress?.(nextIndex - 1)
        clearTimeout(silence)
        // A v2 watch has no heartbeats. And etcd sends nothing more on a watch that it has answered from its history.
        if ('events' in message) silence = setTimeout(() => connection.abort(), SILENT_MS_MAX)
        else if (index <= start.index) {
          isResuming = false
          break
        }
      }
      if (!isResuming) continue
    } catch (error) {
      if (signal.aborted || document.hidden) continue
      if (oldestIndexOf(error) !== undefined) {
        skipTo(error as HttpApiError, 'cleared')
        continue
      }
      if (isPermissionDenied(error)) throw error
      onConnection?.(false)
    } finally {
      clearTimeout(silence)
      connection.abort()
    }
    await pause(RETRY_MS, signal)
  }
}

/** The store's position from a linearizable read. The trailing slash makes the permission for the watch cover this read too. */
async function readQuorumPosition(cluster: ClusterTarget, path: string, signal: AbortSignal): Promise<Position> {
  try {
    const response = await fetchApi(cluster, keyPath(path.replace(/\/?$/, '/'), { quorum: 'true' }), { signal })
    response.discardBody()
    return positionOf(response)
  } catch (error) {
    if (error instanceof HttpApiError && error.status < 500 && error.index > 0) return error
    throw error
  }
}

/** If a watch has failed because its index is too old: the oldest index in the history. The error has it as `[OLDEST/REQUESTED]`. */
function oldestIndexOf(error: unknown): number | undefined {
  if (!(error instanceof HttpApiError) || error.code !== EVENT_INDEX_CLEARED) return undefined
  return Number(/\[(\d+)\//.exec(error.causeText)?.[1] ?? error.index + 1)
}

/** The store's current position, and the oldest index from which a watch can still start. */
export interface HistoryRange extends Position {
  readonly oldest: number
}

/** @param path A directory that the user may read. */
export async function readHistoryRange(
  cluster: ClusterTarget,
  path: string,
  signal: AbortSignal,
): Promise<HistoryRange> {
  try {
    // No endpoint returns the oldest index, but the error for a watch from index 1 includes it.
    // Use muster's stream, because nginx withholds the headers of a v2 watch until its first event.
    const response = await openEvents(cluster, path, 1, signal)
    response.discardBody()
    return { oldest: 1, ...positionOf(response) }
  } catch (error) {
    const oldest = oldestIndexOf(error)
    if (oldest === undefined) throw error
    const { index, clusterId } = error as HttpApiError
    return { oldest, index, clusterId }
  }
}

/** The replay ends after this long without an event, because the last matching event may be older than the store index. */
const HISTORY_QUIET_MS = 1500

/**
 * Replays all events at and below a path that are still in the server's history, oldest first.
 *
 * @param lastIndex The index of the last matching event, if known. It avoids waiting for further events.
 * @returns The index at which the server's history begins.
 */
export async function replayHistory(
  cluster: ClusterTarget,
  path: string,
  signal: AbortSignal,
  onEvent: (event: KeyEvent) => void,
  lastIndex = Number.POSITIVE_INFINITY,
): Promise<number> {
  let oldestIndex = 1
  for (let nextIndex = 1, endIndex = lastIndex; nextIndex <= endIndex;) {
    const quiet = new AbortController()
    let quietTimer: ReturnType<typeof setTimeout> | undefined
    try {
      const response = await openWatch(cluster, path, nextIndex, AbortSignal.any([signal, quiet.signal]))
      quietTimer = setTimeout(() => quiet.abort(), HISTORY_QUIET_MS)
      endIndex = Math.min(endIndex, positionOf(response).index)
      // etcd sends only one past event to each watch.
      const { value: line } = await readLines(response).next()
      if (line === undefined) throw new HttpApiError(0, 'The server ended the replay.')
      const event = JSON.parse(line) as KeyEvent
      if (event.node.modifiedIndex <= endIndex) onEvent(event)
      nextIndex = event.node.modifiedIndex + 1
    } catch (error) {
      if (quiet.signal.aborted && !signal.aborted) break
      // A busy store may have dropped that index too by the time of the retry. Each error reports a newer one.
      oldestIndex = oldestIndexOf(error) ?? 0
      if (oldestIndex <= nextIndex) throw error
      nextIndex = oldestIndex
    } finally {
      clearTimeout(quietTimer)
      quiet.abort()
    }
  }
  return oldestIndex
}

/** The clusters that have responded with 404 to muster's events endpoint. */
const CLUSTERS_WITHOUT_EVENTS_API = new Set<string>()

/** Opens muster's event stream, which batches events and reports the index even when no key matches. Falls back to a v2 streaming watch. */
async function openEvents(
  cluster: ClusterTarget,
  key: string,
  fromIndex: number | undefined,
  signal: AbortSignal,
  hiddenNames: readonly string[] = [],
): Promise<ApiResponse> {
  if (CLUSTERS_WITHOUT_EVENTS_API.has(cluster.base)) return openWatch(cluster, key, fromIndex, signal)
  try {
    const query = new URLSearchParams({ key, recursive: 'true', waitIndex: `${fromIndex ?? 0}` })
    for (const name of hiddenNames) query.append('hidden', name)
    return await fetchApi(cluster, `muster/v1/events?${query}`, { signal })
  } catch (error) {
    if (!(error instanceof HttpApiError && error.code === 0 && error.status === 404)) throw error
    CLUSTERS_WITHOUT_EVENTS_API.add(cluster.base)
    return openWatch(cluster, key, fromIndex, signal)
  }
}

function openWatch(
  cluster: ClusterTarget,
  path: string,
  fromIndex: number | undefined,
  signal: AbortSignal,
): Promise<ApiResponse> {
  const since = fromIndex === undefined ? {} : { waitIndex: `${fromIndex}` }
  return fetchApi(cluster, keyPath(path, { wait: 'true', stream: 'true', recursive: 'true', ...since }), { signal })
}

async function* readLines(response: ApiResponse): AsyncGenerator<string> {
  let rest = ''
  for await (const chunk of response.chunks()) {
    const parts = (rest + chunk).split('\n')
    rest = parts.pop() ?? ''
    for (const part of parts) if (part !== '') yield part
  }
}
