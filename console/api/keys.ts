/**
 * API calls and types for reading, writing and watching keys through the v2 API. `http.ts` handles errors and logins.
 */
import { pause } from '../../src/platform/backoff.ts'
import { type ApiRequestOptions, type ClusterTarget, fetchApi, fetchJson, HttpApiError } from './http.ts'

/** A key, or a directory with the requested children. */
export interface KeyNode {
  readonly key: string
  readonly value?: string
  readonly dir?: boolean
  readonly nodes?: readonly KeyNode[]
  /** The remaining TTL in seconds. */
  readonly ttl?: number
  readonly expiration?: string
  readonly createdIndex: number
  readonly modifiedIndex: number
}

export interface KeyEvent {
  readonly action: string
  readonly node: KeyNode
  readonly prevNode?: KeyNode
  /** This field and the following ones are muster extensions that etcd does not send. */
  readonly time?: string
  readonly author?: string
  readonly transaction?: { readonly firstIndex: number; readonly lastIndex: number; readonly note?: string }
}

/** Builds the API path for a key. Each path segment is escaped. */
export function keyPath(key: string, query: Readonly<Record<string, string>> = {}): string {
  const path = key.split('/').map(encodeURIComponent).join('/')
  const queryString = new URLSearchParams(query).toString()
  return `v2/keys${path === '/' ? '/' : path}${queryString === '' ? '' : `?${queryString}`}`
}

/** Reads a key or directory. Also returns the store index of the read, from which a watch can continue without a gap. */
export async function getKey(
  cluster: ClusterTarget,
  key: string,
  query: Readonly<Record<string, string>> = {},
  signal?: AbortSignal,
): Promise<{ readonly node: KeyNode; readonly index: number }> {
  const response = await fetchApi(cluster, keyPath(key, query), { signal })
  const { node } = (await response.json()) as KeyEvent
  return { node: { ...node, key: node.key ?? '/' }, index: Number(response.headers.get('X-Etcd-Index')) }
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
  /** Stops the watch. */
  readonly signal: AbortSignal
  readonly onEvent: (event: KeyEvent) => void
  /** Called when events were missed because they are no longer in the history. The watch continues from the current index. */
  readonly onGap?: () => void
  /** Called with whether the server is currently reachable. */
  readonly onConnection?: (isConnected: boolean) => void
}

/** The delay between connection attempts. */
const RETRY_MS = 1000
const EVENT_INDEX_CLEARED = 401

/**
 * Watches a path recursively until the signal is aborted. It reconnects after a lost connection instead of rejecting.
 *
 * A hidden tab closes its connection and catches up later, because browsers allow at most six connections to a server across all tabs.
 */
export async function followKeys(cluster: ClusterTarget, path: string, options: FollowKeysOptions): Promise<void> {
  const { signal, onEvent, onGap, onConnection } = options
  let nextIndex = options.fromIndex
  while (!signal.aborted) {
    await waitUntilVisible(signal)
    const hiddenController = new AbortController()
    const abortIfHidden = (): void => {
      if (document.hidden && nextIndex !== undefined) hiddenController.abort()
    }
    document.addEventListener('visibilitychange', abortIfHidden)
    try {
      const response = await openEvents(cluster, path, nextIndex, AbortSignal.any([signal, hiddenController.signal]))
      nextIndex ??= Number(response.headers.get('X-Etcd-Index')) + 1
      onConnection?.(true)
      for await (const line of readLines(response)) {
        const message = JSON.parse(line) as KeyEvent | { readonly index: number; readonly events: readonly KeyEvent[] }
        for (const event of 'events' in message ? message.events : [message]) onEvent(event)
        nextIndex = Math.max(nextIndex, ('events' in message ? message.index : message.node.modifiedIndex) + 1)
      }
    } catch (error) {
      if (signal.aborted) return
      if (hiddenController.signal.aborted) continue
      if (!(error instanceof HttpApiError)) onConnection?.(false)
      else if (error.code === EVENT_INDEX_CLEARED) {
        // Any listing from now on is at least as new as this index, so no event falls between the listing and the watch.
        nextIndex = error.index + 1
        onGap?.()
        continue
      } else if (error.status === 401 || error.status === 403) throw error
      else onConnection?.(false)
    } finally {
      document.removeEventListener('visibilitychange', abortIfHidden)
    }
    await pause(RETRY_MS, signal)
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
  const abortController = new AbortController()
  const combinedSignal = AbortSignal.any([signal, abortController.signal])
  const { response, oldestIndex } = await openOldestWatch(cluster, path, combinedSignal)
  const endIndex = Math.min(lastIndex, Number(response.headers.get('X-Etcd-Index')))
  const finish = (): void => abortController.abort()
  let quietTimer = setTimeout(finish, HISTORY_QUIET_MS)
  try {
    for await (const line of readLines(response)) {
      clearTimeout(quietTimer)
      const event = JSON.parse(line) as KeyEvent
      if (event.node.modifiedIndex <= endIndex) onEvent(event)
      if (event.node.modifiedIndex >= endIndex) break
      quietTimer = setTimeout(finish, HISTORY_QUIET_MS)
    }
  } catch (error) {
    if (signal.aborted || !abortController.signal.aborted) throw error
  } finally {
    clearTimeout(quietTimer)
    finish()
  }
  return oldestIndex
}

/** Opens a watch from the oldest index in the history. The error for an older index reports it as `[OLDEST/REQUESTED]`. */
async function openOldestWatch(
  cluster: ClusterTarget,
  path: string,
  signal: AbortSignal,
): Promise<{ readonly response: Response; readonly oldestIndex: number }> {
  for (let oldestIndex = 1; ;) {
    try {
      return { response: await openWatch(cluster, path, oldestIndex, signal), oldestIndex }
    } catch (error) {
      const match =
        error instanceof HttpApiError && error.code === EVENT_INDEX_CLEARED && /\[(\d+)\//.exec(error.causeText)
      // A busy store may have dropped that index too by the time of the retry. Each error reports a newer one.
      if (!match || Number(match[1]) <= oldestIndex) throw error
      oldestIndex = Number(match[1])
    }
  }
}

/** The clusters that have responded with 404 to muster's events endpoint. */
const CLUSTERS_WITHOUT_EVENTS_API = new Set<string>()

/** Opens muster's event stream, which batches events and reports the index even when no key matches. Falls back to a v2 streaming watch. */
export async function openEvents(
  cluster: ClusterTarget,
  key: string,
  fromIndex: number | undefined,
  signal: AbortSignal,
): Promise<Response> {
  if (CLUSTERS_WITHOUT_EVENTS_API.has(cluster.base)) return openWatch(cluster, key, fromIndex, signal)
  try {
    const query = new URLSearchParams({ key, recursive: 'true', waitIndex: `${fromIndex ?? 0}` })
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
): Promise<Response> {
  const since = fromIndex === undefined ? {} : { waitIndex: `${fromIndex}` }
  return fetchApi(cluster, keyPath(path, { wait: 'true', stream: 'true', recursive: 'true', ...since }), { signal })
}

/** Resolves when the tab is visible or the signal is aborted. */
function waitUntilVisible(signal: AbortSignal): Promise<void> {
  if (!document.hidden) return Promise.resolve()
  const done = new AbortController()
  return new Promise((resolve) => {
    const check = (): void => {
      if (document.hidden && !signal.aborted) return
      done.abort()
      resolve()
    }
    document.addEventListener('visibilitychange', check, { signal: done.signal })
    signal.addEventListener('abort', check, { signal: done.signal })
  })
}

async function* readLines(response: Response): AsyncGenerator<string> {
  if (response.body === null) return
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  while (true) {
    const { done, value } = await reader.read()
    if (done) return
    const parts = (rest + value).split('\n')
    rest = parts.pop() ?? ''
    for (const part of parts) if (part !== '') yield part
  }
}

export type { ApiRequestOptions }
