/**
 * Reads everything below a directory at once, for searching, counting, moving and exporting. It limits the size of the listing, and
 * includes hidden keys (those whose name begins with `_`) where possible.
 */

import type { TxnSet } from '../../../src/client/keys/changes.ts'
import { parentOf } from '../../../src/document/node.ts'
import { decodeShape, hiddenPaths, shapeKey } from '../../../src/document/shape.ts'
import {
  type ApiRequestOptions,
  type ApiResponse,
  type ClusterTarget,
  fetchApi,
  HttpApiError,
  positionOf,
} from '../../api/http.ts'
import { type KeyNode, keyPath } from '../../api/keys.ts'
import { inParallel } from './in-parallel.ts'
import { isHidden } from './paths.ts'

/**
 * The maximum number of directories that are checked for a shape key, the hidden key in which `muster apply` records a document's
 * structure. Further shape keys are not found.
 */
const SHAPE_LOOKUPS_MAX = 200
/** The maximum length of a listing in characters. A longer listing fails with an error. */
const LISTING_LENGTH_MAX = 64 * 1024 * 1024

/** All nodes below a directory as a flat list, with each directory before its children. */
export interface SubtreeListing {
  /** The directory itself, without its children. */
  readonly top: KeyNode
  /** The store index of the read. */
  readonly index: number
  readonly clusterId: string
  /** When the remaining TTLs were read, by the browser's clock. */
  readonly takenAtMs: number
  readonly nodes: readonly KeyNode[]
  /** Whether the list includes all hidden keys. That requires the root or backup role, and a muster server. */
  readonly includesHiddenKeys: boolean
}

/** @throws HttpApiError if the request fails or the listing is too large. */
export async function readSubtree(cluster: ClusterTarget, path: string, signal?: AbortSignal): Promise<SubtreeListing> {
  try {
    // Do not prompt a guest to log in. The keys that guests may read are enough.
    const response = await fetchApi(cluster, exportPath(path), { signal, isOptional: true })
    return { ...(await readListing(response, path)), includesHiddenKeys: true }
  } catch (error) {
    if (!(error instanceof HttpApiError) || ![401, 403, 404, 503].includes(error.status) || error.code !== 0)
      throw error
  }
  const response = await fetchApi(cluster, keyPath(path, { recursive: 'true' }), { signal })
  const listing = await readListing(response, path)
  const directories = [path, ...directoriesOf(listing.nodes).map(({ key }) => key)].slice(0, SHAPE_LOOKUPS_MAX)
  const hidden = await readHiddenDocumentKeys(cluster, directories, signal)
  return { ...listing, nodes: [...listing.nodes, ...hidden], includesHiddenKeys: false }
}

async function readListing(response: ApiResponse, path: string) {
  const takenAtMs = Date.now()
  const node = await readNode(response, path)
  const { nodes: _children, ...top } = node
  const index = positionOf(response).index
  return { top, nodes: flatten(node), index, takenAtMs, clusterId: response.headers.get('X-Etcd-Cluster-Id') ?? '' }
}

/**
 * Reads the hidden keys that `muster apply` has written in these directories. They can be found without a special role, and a move must
 * include them.
 */
async function readHiddenDocumentKeys(
  cluster: ClusterTarget,
  directories: readonly string[],
  signal?: AbortSignal,
): Promise<readonly KeyNode[]> {
  const found: KeyNode[] = []
  const read = async (key: string): Promise<void> => {
    try {
      const node = await readNode(await fetchApi(cluster, keyPath(key, { recursive: 'true' }), { signal }), key)
      found.push(node, ...flatten(node))
    } catch (error) {
      if (!(error instanceof HttpApiError) || ![400, 404].includes(error.status)) throw error
    }
  }
  await inParallel(directories.map(shapeKey), read)
  const referencedPaths = found.flatMap(({ key, value }) => {
    const shape = decodeShape(value)
    return shape === undefined ? [] : [...hiddenPaths(shape, parentOf(key))]
  })
  await inParallel([...new Set(referencedPaths)], read)
  return found.sort((a, b) => (a.key < b.key ? -1 : 1))
}

/** Reads a directory recursively, including hidden keys. Requires the root or backup role. */
export async function readExport(
  cluster: ClusterTarget,
  path: string,
  options: ApiRequestOptions = {},
): Promise<KeyNode> {
  return readNode(await fetchApi(cluster, exportPath(path), options), path)
}

function exportPath(path: string): string {
  return `muster/v1/export?${new URLSearchParams({ path })}`
}

export function directoriesOf<T extends Pick<TxnSet, 'dir'>>(nodes: readonly T[]): readonly T[] {
  return nodes.filter(({ dir }) => dir === true)
}

export function leavesOf<T extends Pick<TxnSet, 'dir'>>(nodes: readonly T[]): readonly T[] {
  return nodes.filter(({ dir }) => dir !== true)
}

/** Formats counts such as `3 keys and 1 directory`, followed by the number of hidden nodes if there are any. */
export function describeCounts(nodes: readonly Pick<TxnSet, 'key' | 'dir'>[]): string {
  const leaves = leavesOf(nodes)
  const hidden = nodes.filter(({ key }) => isHidden(key)).length
  const directories = nodes.length - leaves.length
  const text = `${plural(leaves.length, 'key', 'keys')}${directories === 0 ? '' : ` and ${plural(directories, 'directory', 'directories')}`}`
  return hidden === 0 ? text : `${text} (${hidden.toLocaleString('en')} hidden)`
}

export function plural(count: number, one: string, many: string): string {
  return `${count.toLocaleString('en')} ${count === 1 ? one : many}`
}

/** Lists all descendants of a directory, without the directory itself. */
function flatten(directory: KeyNode): readonly KeyNode[] {
  const nodes: KeyNode[] = []
  const add = ({ nodes: children, ...node }: KeyNode): void => {
    nodes.push(node)
    for (const child of children ?? []) add(child)
  }
  for (const child of directory.nodes ?? []) add(child)
  return nodes
}

async function readNode(response: ApiResponse, path: string): Promise<KeyNode> {
  const parts: string[] = []
  let length = 0
  for await (const chunk of response.chunks()) {
    parts.push(chunk)
    length += chunk.length
    if (length <= LISTING_LENGTH_MAX) continue
    const size = LISTING_LENGTH_MAX / 1024 / 1024
    throw new HttpApiError(
      0,
      `There are more than ${size} MB below ${path}. Open a directory further down and try there.`,
    )
  }
  const { node } = JSON.parse(parts.join('')) as { readonly node: KeyNode }
  return { ...node, key: node.key ?? '/' }
}
