/**
 * The key space: reading, writing, and following it.
 *
 * Owns: the shapes of the v2 API as pages use them. Leaves to others: errors and logins (`http.ts`).
 */
import { pause } from '../../src/platform/backoff.ts'
import { ApiError, type Ask, askJson, type Cluster, open } from './http.ts'

/** A key, or a directory with what was asked for of its children. */
export interface Node {
  readonly key: string
  readonly value?: string
  readonly dir?: boolean
  readonly nodes?: readonly Node[]
  /** Seconds that are left. */
  readonly ttl?: number
  readonly expiration?: string
  readonly createdIndex: number
  readonly modifiedIndex: number
}

export interface KeyEvent {
  readonly action: string
  readonly node: Node
  readonly prevNode?: Node
  /** The fields from here on do not come from etcd. */
  readonly time?: string
  readonly author?: string
  readonly transaction?: { readonly firstIndex: number; readonly lastIndex: number; readonly note?: string }
}

/** A path of the API for a key: its names are escaped, its slashes are not. */
export function keyPath(key: string, query: Readonly<Record<string, string>> = {}): string {
  const path = key.split('/').map(encodeURIComponent).join('/')
  const words = new URLSearchParams(query).toString()
  return `v2/keys${path === '/' ? '/' : path}${words === '' ? '' : `?${words}`}`
}

/** A key or directory and the store's index at that moment, from which a watch misses nothing. */
export async function getKey(
  cluster: Cluster,
  key: string,
  query: Readonly<Record<string, string>> = {},
  signal?: AbortSignal,
): Promise<{ readonly node: Node; readonly index: number }> {
  const response = await open(cluster, keyPath(key, query), { signal })
  const { node } = (await response.json()) as KeyEvent
  return { node: { ...node, key: node.key ?? '/' }, index: Number(response.headers.get('X-Etcd-Index')) }
}

/** @param form Fields of the v2 API: `value`, `ttl`, `prevIndex`, `prevExist`, `dir`, `refresh`. */
export function putKey(cluster: Cluster, key: string, form: Readonly<Record<string, string>>): Promise<KeyEvent> {
  return askJson(cluster, keyPath(key), { method: 'PUT', form })
}

/** @param query `recursive`, `dir`, `prevIndex`. */
export function deleteKey(cluster: Cluster, key: string, query: Readonly<Record<string, string>>): Promise<KeyEvent> {
  return askJson(cluster, keyPath(key, query), { method: 'DELETE' })
}

export interface FollowOptions {
  /** The first index that is wanted; undefined: from now on. */
  readonly from?: number | undefined
  /** Ends it. */
  readonly signal: AbortSignal
  readonly onEvent: (event: KeyEvent) => void
  /** The history no longer has what is wanted: events were missed, and it goes on from the present. */
  readonly onGap?: () => void
  /** Whether the server can be reached right now. */
  readonly onConnection?: (isThere: boolean) => void
}

/** Between two attempts, milliseconds. */
const RETRY_MS = 1000
const EVENT_INDEX_CLEARED = 401

/**
 * Follows everything at and below a path until it is told to end, over losses of the connection. Never rejects for these.
 *
 * A tab that nobody sees lets go of its connection and catches up later: browsers open six to a server at most, for all tabs.
 */
export async function follow(cluster: Cluster, path: string, options: FollowOptions): Promise<void> {
  const { signal, onEvent, onGap, onConnection } = options
  let next = options.from
  while (!signal.aborted) {
    await untilSeen(signal)
    const sight = new AbortController()
    const leave = (): void => {
      if (document.hidden && next !== undefined) sight.abort()
    }
    document.addEventListener('visibilitychange', leave)
    try {
      const response = await openEvents(cluster, path, next, AbortSignal.any([signal, sight.signal]))
      next ??= Number(response.headers.get('X-Etcd-Index')) + 1
      onConnection?.(true)
      for await (const line of lines(response)) {
        const told = JSON.parse(line) as KeyEvent | { readonly index: number; readonly events: readonly KeyEvent[] }
        for (const event of 'events' in told ? told.events : [told]) onEvent(event)
        next = Math.max(next, ('events' in told ? told.index : told.node.modifiedIndex) + 1)
      }
    } catch (error) {
      if (signal.aborted) return
      if (sight.signal.aborted) continue
      if (!(error instanceof ApiError)) onConnection?.(false)
      else if (error.code === EVENT_INDEX_CLEARED) {
        // What is listed from now on is at least as new as this, so nothing falls between the listing and the next event.
        next = error.index + 1
        onGap?.()
        continue
      } else if (error.status === 401 || error.status === 403) throw error
      else onConnection?.(false)
    } finally {
      document.removeEventListener('visibilitychange', leave)
    }
    await pause(RETRY_MS, signal)
  }
}

/** Silence after which the past counts as told: the last event that a watch wants may be older than the store's index. */
const PAST_QUIET_MS = 1500

/**
 * Tells what happened at and below a path as far back as the server remembers, oldest first, up to the present.
 *
 * @param last The index of the last event there, where it is known: nobody has to wait whether another comes.
 * @returns the index with which the server's memory begins.
 */
export async function tellPast(
  cluster: Cluster,
  path: string,
  signal: AbortSignal,
  onEvent: (event: KeyEvent) => void,
  last = Number.POSITIVE_INFINITY,
): Promise<number> {
  const over = new AbortController()
  const both = AbortSignal.any([signal, over.signal])
  const { response, first } = await openPast(cluster, path, both)
  const end = Math.min(last, Number(response.headers.get('X-Etcd-Index')))
  const finish = (): void => over.abort()
  let quiet = setTimeout(finish, PAST_QUIET_MS)
  try {
    for await (const line of lines(response)) {
      clearTimeout(quiet)
      const event = JSON.parse(line) as KeyEvent
      if (event.node.modifiedIndex <= end) onEvent(event)
      if (event.node.modifiedIndex >= end) break
      quiet = setTimeout(finish, PAST_QUIET_MS)
    }
  } catch (error) {
    if (signal.aborted || !over.signal.aborted) throw error
  } finally {
    clearTimeout(quiet)
    finish()
  }
  return first
}

/** A watch from the first index that is still there, which the refusal of an older one names: `[FIRST/ASKED]`. */
async function openPast(
  cluster: Cluster,
  path: string,
  signal: AbortSignal,
): Promise<{ readonly response: Response; readonly first: number }> {
  for (let first = 1; ; ) {
    try {
      return { response: await openWatch(cluster, path, first, signal), first }
    } catch (error) {
      const known = error instanceof ApiError && error.code === EVENT_INDEX_CLEARED && /\[(\d+)\//.exec(error.subject)
      // A busy store may have forgotten that one too by the time it is asked for; each answer is newer.
      if (!known || Number(known[1]) <= first) throw error
      first = Number(known[1])
    }
  }
}

/** The clusters that have answered that they have no stream of muster's. */
const WITHOUT_EVENTS = new Set<string>()

/** muster's stream, whose lines hold many events and move on also while nothing happens here; or else that of the v2 API. */
export async function openEvents(
  cluster: Cluster,
  key: string,
  from: number | undefined,
  signal: AbortSignal,
): Promise<Response> {
  if (WITHOUT_EVENTS.has(cluster.base)) return openWatch(cluster, key, from, signal)
  try {
    const query = new URLSearchParams({ key, recursive: 'true', waitIndex: `${from ?? 0}` })
    return await open(cluster, `muster/v1/events?${query}`, { signal })
  } catch (error) {
    if (!(error instanceof ApiError && error.code === 0 && error.status === 404)) throw error
    WITHOUT_EVENTS.add(cluster.base)
    return openWatch(cluster, key, from, signal)
  }
}

function openWatch(cluster: Cluster, path: string, from: number | undefined, signal: AbortSignal): Promise<Response> {
  const since = from === undefined ? {} : { waitIndex: `${from}` }
  return open(cluster, keyPath(path, { wait: 'true', stream: 'true', recursive: 'true', ...since }), { signal })
}

/** Until the tab is in sight, or nobody waits any more. */
function untilSeen(signal: AbortSignal): Promise<void> {
  if (!document.hidden) return Promise.resolve()
  const done = new AbortController()
  return new Promise((resolve) => {
    const look = (): void => {
      if (document.hidden && !signal.aborted) return
      done.abort()
      resolve()
    }
    document.addEventListener('visibilitychange', look, { signal: done.signal })
    signal.addEventListener('abort', look, { signal: done.signal })
  })
}

async function* lines(response: Response): AsyncGenerator<string> {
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

export type { Ask }
