/**
 * Reads a subtree of a running cluster, including its hidden keys, and maps its paths to those of the target. `hidden.ts` tracks the hidden
 * paths.
 */
import { ErrorCode } from '../../api.ts'
import type { MusterClient } from '../../client/client.ts'
import { ApiError } from '../../client/errors.ts'
import type { CallOptions } from '../../client/keys/key-options.ts'
import type { ListedNode } from '../../client/keys/listing-parser.ts'
import type { Listing } from '../../client/keys/listing-stream.ts'
import { TransferError } from './errors.ts'
import type { HiddenPaths } from './hidden.ts'
import type { ClusterReader } from './quorum-reader.ts'
import type { Retrier } from './retry.ts'
import type { PathMap, ReadableTree, TreeListing, TreeNode } from './tree.ts'

/**
 * Whether a server lists hidden keys for this client. muster does, but only for root if authentication is enabled.
 * @throws ClientError if no server responds.
 */
export async function listsHidden(client: MusterClient, options: CallOptions = {}): Promise<boolean> {
  try {
    await beginListing(client, '/', options)
    return true
  } catch (error) {
    if (error instanceof ApiError && (error.status === 404 || error.status === 401 || error.status === 403))
      return false
    throw error
  }
}

/**
 * Checks that a path given by the user exists, so that a typo is not mistaken for an empty tree.
 * @throws TransferError MUSTER_TRANSFER_NOTHING_THERE if it does not; ClientError.
 */
export async function requirePathExists(
  client: ClusterReader,
  path: string,
  options: CallOptions,
  byListing = false,
): Promise<void> {
  if (path === '/') return
  const found = byListing ? await beginListing(client, path, options).catch(ifAbsent) : await client.peek(path, options)
  if (found === undefined) throw new TransferError('MUSTER_TRANSFER_NOTHING_THERE', `the source has nothing at ${path}`)
}

async function beginListing(client: ClusterReader, path: string, options: CallOptions): Promise<Listing> {
  const listing = await client.list(path, { ...options, hidden: true })
  for await (const _ of listing.nodes) break
  return listing
}

function ifAbsent(error: unknown): undefined {
  const code = error instanceof ApiError && error.code
  if (code !== ErrorCode.keyNotFound && code !== ErrorCode.notDirectory) throw error
}

export interface LiveTreeOptions {
  readonly client: ClusterReader
  readonly paths: PathMap
  /** Whether this cluster is the source or the target of `paths`. */
  readonly side: 'source' | 'target'
  /** Whether a single listing includes hidden keys (see `listsHidden`). Otherwise each known hidden path is listed separately. */
  readonly listsHidden: boolean
  /** The known hidden paths, as paths of the source. If the source lists hidden keys, their paths are added. */
  readonly hidden: HiddenPaths
  readonly retry: Retrier
}

/** Reads a subtree of a cluster. A missing subtree has no nodes. */
export class LiveTree implements ReadableTree {
  readonly #options: LiveTreeOptions

  constructor(options: LiveTreeOptions) {
    this.#options = options
  }

  async list(signal?: AbortSignal): Promise<TreeListing> {
    const { paths, side } = this.#options
    const root = side === 'source' ? paths.from : paths.to
    const first = await this.#open(root, signal)
    if (first !== undefined) return { ...first, nodes: this.#withHiddenPaths(first, signal) }
    const { client, retry } = this.#options
    const position = await retry.run((retrySignal) => client.position({ signal: signal ?? retrySignal }))
    return { ...position, nodes: this.#withHiddenPaths(undefined, signal) }
  }

  /** Yields the nodes at and below a path of this cluster, including hidden paths. @throws as `list`. */
  async *nodesBelow(path: string, signal?: AbortSignal): AsyncGenerator<readonly TreeNode[], void, void> {
    yield* this.#withHiddenPaths(await this.#open(path, signal), signal, path)
  }

  /** @param under Include only the hidden paths below this path of this cluster. Undefined includes all. */
  async *#withHiddenPaths(
    first: Listing | undefined,
    signal: AbortSignal | undefined,
    under?: string,
  ): AsyncGenerator<readonly TreeNode[], void, void> {
    if (first !== undefined) yield* this.#toTargetNodes(first.nodes)
    if (this.#options.listsHidden) return
    const { hidden, paths, side } = this.#options
    for (const hiddenPath of hidden.toListSeparately) {
      const path = side === 'source' ? hiddenPath : paths.toTarget(hiddenPath)
      if (path === undefined || (under !== undefined && !path.startsWith(`${under}/`))) continue
      const listing = await this.#open(path, signal)
      if (listing !== undefined) yield* this.#toTargetNodes(listing.nodes)
    }
  }

  async #open(path: string, signal: AbortSignal | undefined): Promise<Listing | undefined> {
    try {
      const { client, listsHidden: hidden, retry } = this.#options
      return await retry.run((retrySignal) => client.list(path, { hidden, signal: signal ?? retrySignal }))
    } catch (error) {
      return ifAbsent(error)
    }
  }

  async *#toTargetNodes(
    batches: AsyncIterable<readonly ListedNode[]>,
  ): AsyncGenerator<readonly TreeNode[], void, void> {
    const { paths, side, listsHidden, hidden } = this.#options
    const listedAtMs = performance.now()
    for await (const batch of batches) {
      const nodes: TreeNode[] = []
      const ageSeconds = Math.floor((performance.now() - listedAtMs) / 1000)
      for (const node of batch) {
        if (listsHidden && side === 'source') hidden.observe(node.path)
        const path = side === 'source' ? paths.toTarget(node.path) : node.path
        if (path === undefined || path === '/') continue
        const ttlSeconds = remainingTtl(node.ttlSeconds, ageSeconds)
        const isSame = path === node.path && ttlSeconds === node.ttlSeconds
        nodes.push(isSame ? node : { path, dir: node.dir, value: node.value, ttlSeconds })
      }
      if (nodes.length > 0) yield nodes
    }
  }
}

/**
 * Subtracts the age of the listing from a TTL, since a large listing takes minutes to arrive. A key that would have expired by now may have
 * been refreshed, so it keeps its listed TTL. Events and the `TtlKeeper` soon correct it.
 */
function remainingTtl(ttlSeconds: number | undefined, ageSeconds: number): number | undefined {
  return ttlSeconds !== undefined && ttlSeconds > ageSeconds ? ttlSeconds - ageSeconds : ttlSeconds
}
