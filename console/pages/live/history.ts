/**
 * How far back the server can tell what happened.
 *
 * Owns: that question, and asking until somebody answers. Leaves to others: the events themselves (`follow`).
 */
import { pause as pauseQuietly } from '../../../src/platform/backoff.ts'
import { ApiError, type Cluster } from '../../api/http.ts'
import { openEvents } from '../../api/keys.ts'

/** Indexes of the store, which count every change of any key. */
export interface History {
  /** The first index that can still be asked for. */
  readonly oldest: number
  /** The last one that has happened. */
  readonly newest: number
}

const EVENT_INDEX_CLEARED = 401
/** Between two attempts, milliseconds. */
const RETRY_MS = 1000

/** @param path Of a directory that the user may read. @throws ApiError, or AbortError. */
export async function historyOf(cluster: Cluster, path: string, signal: AbortSignal): Promise<History> {
  const enough = new AbortController()
  try {
    // Nobody tells the oldest index, but a server that no longer has the first one says what it has instead.
    // muster's stream, since nginx holds back the headers of a v2 watch until its first event.
    const response = await openEvents(cluster, path, 1, AbortSignal.any([signal, enough.signal]))
    return { oldest: 1, newest: Number(response.headers.get('X-Etcd-Index')) }
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== EVENT_INDEX_CLEARED) throw error
    return { oldest: Number(/\[(\d+)\//.exec(error.subject)?.[1] ?? error.index + 1), newest: error.index }
  } finally {
    enough.abort()
  }
}

/** Asks again until the server answers. @throws ApiError when it refuses, or the signal's reason. */
export async function untilAnswered<T>(
  ask: () => Promise<T>,
  signal: AbortSignal,
  onConnection: (isThere: boolean) => void,
): Promise<T> {
  while (true) {
    try {
      const answer = await ask()
      signal.throwIfAborted()
      onConnection(true)
      return answer
    } catch (error) {
      signal.throwIfAborted()
      if (!(error instanceof ApiError) || (error.status > 0 && error.status < 500)) throw error
      onConnection(false)
    }
    await pause(RETRY_MS, signal)
  }
}

/** Why a directory cannot be shown, and what to do. */
export function refusalOf(path: string, { status, message }: ApiError): string {
  return status === 401 || status === 403
    ? `Permission denied for ${path}. Log in as a user who can read it, or choose another directory.`
    : `${path} cannot be read: ${message}. Choose another directory.`
}

/** Rejects with the signal's reason when that comes first. */
export async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await pauseQuietly(ms, signal)
  signal.throwIfAborted()
}

/**
 * Does something while the tab is in sight, anew each time that it is. A browser has six connections to a server for all its tabs
 * together: those that nobody looks at must not hold them.
 *
 * @returns what ends it.
 */
export function whileInSight(work: (signal: AbortSignal) => void): () => void {
  let now: AbortController | undefined
  const look = (): void => {
    if (document.hidden) {
      now?.abort()
      now = undefined
    } else if (now === undefined) {
      now = new AbortController()
      work(now.signal)
    }
  }
  document.addEventListener('visibilitychange', look)
  look()
  return () => {
    document.removeEventListener('visibilitychange', look)
    now?.abort()
  }
}
