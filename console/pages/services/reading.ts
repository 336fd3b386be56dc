/**
 * Readings of what is registered.
 *
 * Owns: which listing shows what. Records stand in hidden directories, which a listing of the directory above leaves out: muster's export
 * has them all in one answer, for root alone where authentication is enabled; everywhere else each service is asked for its own.
 */
import { ApiError, askJson, type Cluster, loginOf, open } from '../../api/http.ts'
import { getKey, type KeyEvent, type Node } from '../../api/keys.ts'
import { type ServiceKeys, servicesIn, valuesOf } from './registry.ts'

export interface Reading {
  readonly services: ReadonlyMap<string, ServiceKeys>
  /** Of the store at that moment. */
  readonly index: number
  /** Whether the records are there as well. */
  readonly hasRecords: boolean
}

const KEY_NOT_FOUND = 100

/** @throws ApiError, or AbortError. */
export async function readServices(cluster: Cluster, directory: string, signal: AbortSignal): Promise<Reading> {
  const all = await exportOf(cluster, directory, signal)
  const listing = all ?? (await orNothing(getKey(cluster, directory, { recursive: 'true' }, signal)))
  const services = listing.node === undefined ? new Map() : servicesIn(directory, listing.node)
  return { services, index: listing.index, hasRecords: all !== undefined }
}

/** Records of one service, by id. @throws ApiError, or AbortError. */
export async function readRecords(
  cluster: Cluster,
  directory: string,
  signal: AbortSignal,
): Promise<{ readonly records: ReadonlyMap<string, string>; readonly index: number }> {
  const { node, index } = await orNothing(getKey(cluster, directory, {}, signal))
  return { records: node === undefined ? new Map() : valuesOf(node), index }
}

interface Listing {
  /** Undefined: there is no such directory. */
  readonly node: Node | undefined
  readonly index: number
}

/** Undefined: this user may not, or the server has none. */
async function exportOf(cluster: Cluster, directory: string, signal: AbortSignal): Promise<Listing | undefined> {
  // Nobody shall be asked for a login where he may read all the rest without one.
  if (loginOf(cluster) === undefined && (await hasUsers(cluster, signal))) return undefined
  const query = new URLSearchParams({ path: directory })
  const asked = open(cluster, `muster/v1/export?${query}`, { signal }).then(async (response) => {
    const { node } = (await response.json()) as KeyEvent
    return { node: { ...node, key: node.key ?? '/' }, index: Number(response.headers.get('X-Etcd-Index')) }
  })
  try {
    return await orNothing(asked)
  } catch (error) {
    if (error instanceof ApiError && [401, 403, 404].includes(error.status)) return undefined
    throw error
  }
}

async function hasUsers(cluster: Cluster, signal: AbortSignal): Promise<boolean> {
  const { enabled } = await askJson<{ readonly enabled: boolean }>(cluster, 'v2/auth/enable', { signal })
  return enabled
}

async function orNothing(asked: Promise<Listing>): Promise<Listing> {
  try {
    return await asked
  } catch (error) {
    if (error instanceof ApiError && error.code === KEY_NOT_FOUND) return { node: undefined, index: error.index }
    throw error
  }
}
