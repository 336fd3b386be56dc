/**
 * Reads the registered services and their instance records (status, tags, weight and so on) from the store.
 *
 * Records are in hidden directories, which a listing of the parent omits. muster's export endpoint returns them all in one response, but
 * requires the root or backup role if authentication is enabled. Otherwise each service's records are read separately.
 */
import { type ClusterTarget, fetchApi, fetchJson, HttpApiError, loginOf } from '../../api/http.ts'
import { getKey, type KeyEvent, type KeyNode } from '../../api/keys.ts'
import { childValuesOf, type ServiceKeyValues, servicesIn } from './registry.ts'

export interface ServicesListing {
  readonly services: ReadonlyMap<string, ServiceKeyValues>
  /** The store index of the listing. */
  readonly index: number
  /** Whether the listing includes the records. */
  readonly hasRecords: boolean
}

const KEY_NOT_FOUND = 100

/** @throws HttpApiError, or AbortError. */
export async function readServices(
  cluster: ClusterTarget,
  directory: string,
  signal: AbortSignal,
): Promise<ServicesListing> {
  const exported = await tryExport(cluster, directory, signal)
  const listing = exported ?? (await allowMissing(getKey(cluster, directory, { recursive: 'true' }, signal)))
  const services = listing.node === undefined ? new Map() : servicesIn(directory, listing.node)
  return { services, index: listing.index, hasRecords: exported !== undefined }
}

/** Reads the records of one service, keyed by instance id. @throws HttpApiError, or AbortError. */
export async function readRecords(
  cluster: ClusterTarget,
  directory: string,
  signal: AbortSignal,
): Promise<{ readonly records: ReadonlyMap<string, string>; readonly index: number }> {
  const { node, index } = await allowMissing(getKey(cluster, directory, {}, signal))
  return { records: node === undefined ? new Map() : childValuesOf(node), index }
}

interface IndexedNode {
  /** Undefined if the directory does not exist. */
  readonly node: KeyNode | undefined
  readonly index: number
}

/** Returns undefined if the user may not export, or the server has no export endpoint. */
async function tryExport(
  cluster: ClusterTarget,
  directory: string,
  signal: AbortSignal,
): Promise<IndexedNode | undefined> {
  // Do not trigger a login prompt for a guest, who may be able to read everything else without one.
  if (loginOf(cluster) === undefined && (await isAuthEnabled(cluster, signal))) return undefined
  const query = new URLSearchParams({ path: directory })
  const request = fetchApi(cluster, `muster/v1/export?${query}`, { signal }).then(async (response) => {
    const { node } = (await response.json()) as KeyEvent
    return { node: { ...node, key: node.key ?? '/' }, index: Number(response.headers.get('X-Etcd-Index')) }
  })
  try {
    return await allowMissing(request)
  } catch (error) {
    if (error instanceof HttpApiError && [401, 403, 404].includes(error.status)) return undefined
    throw error
  }
}

async function isAuthEnabled(cluster: ClusterTarget, signal: AbortSignal): Promise<boolean> {
  const { enabled } = await fetchJson<{ readonly enabled: boolean }>(cluster, 'v2/auth/enable', { signal })
  return enabled
}

async function allowMissing(request: Promise<IndexedNode>): Promise<IndexedNode> {
  try {
    return await request
  } catch (error) {
    if (error instanceof HttpApiError && error.code === KEY_NOT_FOUND) return { node: undefined, index: error.index }
    throw error
  }
}
