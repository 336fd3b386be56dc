/**
 * The single reads behind the service registry.
 *
 * Records and drain keys are in hidden directories, which a listing of the parent omits. muster's export endpoint returns them all in one
 * response, but requires the root or backup role if authentication is enabled. Otherwise each directory is read separately.
 */
import { pause } from '../../../src/platform/backoff.ts'
import { type ClusterTarget, fetchApi, fetchJson, HttpApiError, loginOf } from '../../api/http.ts'
import { type KeyEvent, keyPath, oldestIndexOf, openEvents } from '../../api/keys.ts'
import { V2ErrorCode } from '../../api/messages.ts'
import { HIDDEN_NAMES, type Listing } from './registry.ts'

const RETRY_MS = 1000

/** @throws HttpApiError, or AbortError. */
export async function readServices(cluster: ClusterTarget, path: string, signal: AbortSignal): Promise<Listing> {
  // Do not trigger a login prompt for a guest, who may be able to read everything else without one.
  const isGuest =
    loginOf(cluster) === undefined &&
    (await fetchJson<{ readonly enabled: boolean }>(cluster, 'v2/auth/enable', { signal })).enabled
  try {
    const target = `muster/v1/export?${new URLSearchParams({ path })}`
    if (!isGuest) return { ...(await listingOf(fetchApi(cluster, target, { signal }))), hasHidden: true }
  } catch (error) {
    if (!(error instanceof HttpApiError && [401, 403, 404].includes(error.status))) throw error
  }
  return listingOf(fetchApi(cluster, keyPath(path, { recursive: 'true' }), { signal }))
}

/** Reads one hidden directory. It does not prompt a guest to log in. @throws HttpApiError, or AbortError. */
export function readHidden(cluster: ClusterTarget, path: string, signal: AbortSignal): Promise<Listing> {
  return listingOf(fetchApi(cluster, keyPath(path), { signal, ...(loginOf(cluster) === undefined && { login: '' }) }))
}

/** Whether the server's event stream can include hidden keys. Those of etcd and of muster 1.3.0 cannot. @throws as `readServices`. */
export async function streamsHiddenKeys(cluster: ClusterTarget, key: string, signal: AbortSignal): Promise<boolean> {
  try {
    const query = new URLSearchParams({ key, recursive: 'true', hidden: HIDDEN_NAMES[0] })
    await (await fetchApi(cluster, `muster/v1/events?${query}`, { signal })).body?.cancel()
    return true
  } catch (error) {
    if (error instanceof HttpApiError && [400, 404].includes(error.status)) return false
    throw error
  }
}

/** The oldest index from which a watch can start. Only the error for an older one tells it. @throws as `readServices`. */
export async function readOldestIndex(cluster: ClusterTarget, path: string, signal: AbortSignal): Promise<number> {
  try {
    await (await openEvents(cluster, path, 1, signal)).body?.cancel()
    return 1
  } catch (error) {
    const oldestIndex = oldestIndexOf(error)
    if (oldestIndex === undefined) throw error
    return oldestIndex
  }
}

/** Retries a request until it gets no server error. @throws HttpApiError if the server refuses it, or the signal's reason. */
export async function retryUntilReachable<T>(
  request: () => Promise<T>,
  signal: AbortSignal,
  onFailure?: () => void,
): Promise<T> {
  while (true) {
    try {
      return await request()
    } catch (error) {
      signal.throwIfAborted()
      if (!(error instanceof HttpApiError) || (error.status > 0 && error.status < 500)) throw error
      onFailure?.()
    }
    await pause(RETRY_MS, signal)
  }
}

async function listingOf(request: Promise<Response>): Promise<Listing> {
  try {
    const response = await request
    const { node } = (await response.json().catch(() => {
      throw new HttpApiError(0, 'The answer was cut off.')
    })) as KeyEvent
    return { node: { ...node, key: node.key ?? '/' }, index: Number(response.headers.get('X-Etcd-Index')) }
  } catch (error) {
    if (error instanceof HttpApiError && error.code === V2ErrorCode.notFound)
      return { node: undefined, index: error.index }
    throw error
  }
}
