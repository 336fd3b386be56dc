/**
 * The single reads behind the service registry.
 *
 * Records and drain keys are in hidden directories, which a listing of the parent omits. muster's export endpoint returns them all in one
 * response, but requires the root or backup role if authentication is enabled. Otherwise each directory is read separately.
 */
import type { Position } from '../../../src/client/watch/history.ts'
import { type ApiResponse, type ClusterTarget, fetchApi, HttpApiError, positionOf } from '../../api/http.ts'
import { type KeyEvent, keyPath } from '../../api/keys.ts'
import { V2ErrorCode } from '../../api/messages.ts'
import { HIDDEN_NAMES, type Listing } from './registry.ts'

/** @throws HttpApiError, or AbortError. */
export async function readServices(
  cluster: ClusterTarget,
  path: string,
  signal: AbortSignal,
): Promise<Listing & Position> {
  try {
    const target = `muster/v1/export?${new URLSearchParams({ path })}`
    return { ...(await listingOf(fetchApi(cluster, target, { signal, isOptional: true }))), hasHidden: true }
  } catch (error) {
    if (!(error instanceof HttpApiError && [401, 403, 404].includes(error.status))) throw error
  }
  return listingOf(fetchApi(cluster, keyPath(path, { recursive: 'true' }), { signal }))
}

/** Reads one hidden directory. It does not prompt a guest to log in. @throws HttpApiError, or AbortError. */
export function readHidden(cluster: ClusterTarget, path: string, signal: AbortSignal): Promise<Listing> {
  return listingOf(fetchApi(cluster, keyPath(path), { signal, isOptional: true }))
}

/** Whether the server's event stream can include hidden keys. Those of etcd and of muster 1.3.0 cannot. @throws as `readServices`. */
export async function streamsHiddenKeys(cluster: ClusterTarget, key: string, signal: AbortSignal): Promise<boolean> {
  try {
    const query = new URLSearchParams({ key, recursive: 'true', hidden: HIDDEN_NAMES[0] })
    const response = await fetchApi(cluster, `muster/v1/events?${query}`, { signal })
    response.discardBody()
    return true
  } catch (error) {
    if (error instanceof HttpApiError && [400, 404].includes(error.status)) return false
    throw error
  }
}

async function listingOf(request: Promise<ApiResponse>): Promise<Listing & Position> {
  try {
    const response = await request
    const { node } = await response.json<KeyEvent>()
    return { node: { ...node, key: node.key ?? '/' }, ...positionOf(response) }
  } catch (error) {
    if (error instanceof HttpApiError && error.code === V2ErrorCode.notFound)
      return { node: undefined, index: error.index, clusterId: error.clusterId }
    throw error
  }
}
