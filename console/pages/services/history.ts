/**
 * Finds the range of indexes in the server's event history. Also has helpers that retry a request and that run work only while the tab is
 * visible.
 */
import { pause as sleepUntilAborted } from '../../../src/platform/backoff.ts'
import { type ClusterTarget, HttpApiError } from '../../api/http.ts'
import { openEvents } from '../../api/keys.ts'

/** A range of store indexes. The store index increases with every change to any key. */
export interface HistoryRange {
  /** The oldest index from which a watch can still start. */
  readonly oldest: number
  /** The current store index. */
  readonly newest: number
}

const EVENT_INDEX_CLEARED = 401
/** The delay between attempts. */
const RETRY_MS = 1000

/** @param path A directory that the user may read. @throws HttpApiError, or AbortError. */
export async function fetchHistoryRange(
  cluster: ClusterTarget,
  path: string,
  signal: AbortSignal,
): Promise<HistoryRange> {
  const abortController = new AbortController()
  try {
    // No endpoint returns the oldest index, but the error for a watch from index 1 includes it.
    // Use muster's stream, because nginx withholds the headers of a v2 watch until its first event.
    const response = await openEvents(cluster, path, 1, AbortSignal.any([signal, abortController.signal]))
    return { oldest: 1, newest: Number(response.headers.get('X-Etcd-Index')) }
  } catch (error) {
    if (!(error instanceof HttpApiError) || error.code !== EVENT_INDEX_CLEARED) throw error
    return { oldest: Number(/\[(\d+)\//.exec(error.causeText)?.[1] ?? error.index + 1), newest: error.index }
  } finally {
    abortController.abort()
  }
}

/**
 * Retries a request until the server responds without a server error. @throws HttpApiError if the server refuses it, or the signal's
 * reason.
 */
export async function retryUntilReachable<T>(
  request: () => Promise<T>,
  signal: AbortSignal,
  onConnection: (isConnected: boolean) => void,
): Promise<T> {
  while (true) {
    try {
      const result = await request()
      signal.throwIfAborted()
      onConnection(true)
      return result
    } catch (error) {
      signal.throwIfAborted()
      if (!(error instanceof HttpApiError) || (error.status > 0 && error.status < 500)) throw error
      onConnection(false)
    }
    await sleepOrThrow(RETRY_MS, signal)
  }
}

/** Describes why a directory cannot be read, and what to do about it. */
export function describeReadError(path: string, { status, message }: HttpApiError): string {
  return status === 401 || status === 403
    ? `Permission denied for ${path}. Log in as a user who can read it, or choose another directory.`
    : `${path} cannot be read: ${message}. Choose another directory.`
}

/** Waits for `ms`. Rejects with the signal's reason if it is aborted first. */
export async function sleepOrThrow(ms: number, signal: AbortSignal): Promise<void> {
  await sleepUntilAborted(ms, signal)
  signal.throwIfAborted()
}

/**
 * Runs `work` each time the tab becomes visible, and aborts it when the tab is hidden. A browser allows six connections to a server across
 * all tabs, so hidden tabs must not hold any.
 *
 * @returns A function that stops it.
 */
export function runWhileVisible(work: (signal: AbortSignal) => void): () => void {
  let running: AbortController | undefined
  const onVisibilityChange = (): void => {
    if (document.hidden) {
      running?.abort()
      running = undefined
    } else if (running === undefined) {
      running = new AbortController()
      work(running.signal)
    }
  }
  document.addEventListener('visibilitychange', onVisibilityChange)
  onVisibilityChange()
  return () => {
    document.removeEventListener('visibilitychange', onVisibilityChange)
    running?.abort()
  }
}
