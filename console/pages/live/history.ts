/** Finds the range of indexes in the server's event history. */
import type { Position } from '../../../src/client/watch/history.ts'
import { pause } from '../../../src/platform/backoff.ts'
import { type ClusterTarget, HttpApiError, positionOf } from '../../api/http.ts'
import { oldestIndexOf, openEvents } from '../../api/keys.ts'

/** The store's current position, and the oldest index from which a watch can still start. */
export interface HistoryRange extends Position {
  readonly oldest: number
}

/** The delay between attempts. */
const RETRY_MS = 1000

/**
 * Retries until the server responds.
 *
 * @param path A directory that the user may read. @throws HttpApiError if the server refuses it, or the signal's reason.
 */
export async function fetchHistoryRange(
  cluster: ClusterTarget,
  path: string,
  signal: AbortSignal,
  onUnreachable: () => void,
): Promise<HistoryRange> {
  for (; ; await pause(RETRY_MS, signal)) {
    try {
      // No endpoint returns the oldest index, but the error for a watch from index 1 includes it.
      // Use muster's stream, because nginx withholds the headers of a v2 watch until its first event.
      const response = await openEvents(cluster, path, 1, signal)
      await response.body?.cancel()
      return { oldest: 1, ...positionOf(response) }
    } catch (error) {
      if (signal.aborted || !(error instanceof HttpApiError)) throw error
      const oldest = oldestIndexOf(error)
      if (oldest !== undefined) return { oldest, index: error.index, clusterId: error.clusterId }
      if (error.status > 0 && error.status < 500) throw error
      onUnreachable()
    }
  }
}
