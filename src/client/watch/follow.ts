/**
 * Keeps views of one or more subtrees up to date. It reads them, aligns them to one index, applies events, and reads again if events were
 * lost.
 *
 * A tree changes only while the reader is waiting for the next view, so a view stays stable while it is in use. Events in between are
 * buffered and make one view. If the buffer overflows, it is dropped and the tree is read again.
 */
import pMap from 'p-map'
import { scaledToHeap } from '../../platform/heap-scaling.ts'
import { ApiError, ClientError } from '../errors.ts'
import { type ChangeJson, type EventJson, type NodeJson, parseEvent, withoutMetadata } from '../keys/node.ts'
import type { Prefix } from '../keys/prefix.ts'
import { keyTarget } from '../keys/target.ts'
import { errorOf, staleError } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import type { Response } from '../transport/transport.ts'
import { WatchEventBuffer } from './event-buffer.ts'
import type { Position } from './history.ts'
import { NoStreams } from './stream.ts'
import { type ViewNode, ViewTree } from './view.ts'
import { affectsPath, eventIndexOf, normalizeKeyPath, type WatchOptions, watchBatches } from './watch.ts'

const NODES_MAX_DEFAULT = scaledToHeap(1_000_000, 1)
/** The default limit on the characters of all paths and values. */
const CHARS_MAX_DEFAULT = scaledToHeap(256 * 1024 * 1024, 2)
/** Concurrent reads are limited, because a read that waits for a connection could time out. */
const READ_CONCURRENCY = 16

export interface FollowOptions {
  /**
   * Read the first view linearizably, and wait for a leader if necessary. Otherwise it comes from any server, and may be older than what
   * another client has seen.
   */
  readonly quorum?: boolean
  /** The most nodes in a view. Default: 1,000,000, or fewer with a heap below 1 GiB. */
  readonly nodesMax?: number
  /** The most characters of all paths and values. Default: 268,435,456, or fewer with a heap below 2 GiB. */
  readonly charsMax?: number
  /** Overrides the client's timeout for reading the subtree. A server can take long to prepare a large one. */
  readonly timeoutMs?: number | undefined
  /** See `WatchOptions.pollMs`. */
  readonly pollMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** See `WatchOptions.onContact`. */
  readonly onContact?: WatchOptions['onContact']
}

/** A subtree at one moment. On muster it never holds a part of a transaction. */
export interface View {
  /** The view includes all changes up to this store index. */
  readonly index: number
  /**
   * Keys and directories by path, in no particular order, without hidden ones. The map is reused and changes when you request the next
   * view, so copy what you keep.
   */
  readonly nodes: ReadonlyMap<string, ViewNode>
  /** The events since the previous view, in order. Empty if `fresh`. */
  readonly events: readonly EventJson[]
  /** True if the tree was read in full, as for the first view and after lost events. Anything may have changed. */
  readonly fresh: boolean
}

export interface FollowTogetherOptions extends FollowOptions {
  /** Called for a path whose read fails permanently. That path is then left out. Without this callback, the error ends the loop. */
  readonly onRefused?: ((path: string, error: ClientError) => void) | undefined
}

/** See `Keys.follow`. */
export async function* followTree(
  http: Http,
  prefix: Prefix,
  path: string,
  options: FollowOptions,
): AsyncGenerator<View, void, void> {
  for await (const views of followTrees(http, prefix, [path], options)) yield* views.values()
}

/** One followed subtree, with the position at which it was read. */
interface FollowedTree {
  readonly path: string
  readonly rootPath: string
  readonly tree: ViewTree
  readonly readPosition: Position
}

/**
 * Follows several subtrees, all at one index. Yields the changed views by path.
 *
 * @throws NoStreams if the servers support only long polls, since a poll watches a single path.
 */
export async function* followTrees(
  http: Http,
  prefix: Prefix,
  paths: readonly string[],
  options: FollowTogetherOptions,
): AsyncGenerator<ReadonlyMap<string, View>, void, void> {
  const { nodesMax = NODES_MAX_DEFAULT, charsMax = CHARS_MAX_DEFAULT, pollMs, signal, onContact } = options
  let subtrees = paths.map((path) => {
    const rootPath = normalizeKeyPath(path.startsWith('/') ? path : `/${path}`)
    return { path, rootPath, tree: new ViewTree(rootPath, nodesMax, charsMax) }
  })
  // Consecutive losses of events. A very busy tree can lose them after every read, which must not become a tight loop.
  let losses = 0
  for (let isFirst = true; ; isFirst = false) {
    if (paths.length > 1) {
      if (!http.streamSupport.isWorthTrying) throw new NoStreams()
      // Read into new trees. Reading several takes a while, and the caller's last views must not change partly meanwhile.
      subtrees = subtrees.map((subtree) => ({ ...subtree, tree: new ViewTree(subtree.rootPath, nodesMax, charsMax) }))
    }
    const trees = await readTrees(http, prefix, subtrees, isFirst, options)
    if (trees?.[0] === undefined) return
    subtrees = trees
    const rootPaths = trees.map(({ rootPath }) => rootPath)
    const { readPosition: after } = trees.reduce((a, b) => (b.readPosition.index < a.readPosition.index ? b : a))
    const watchOptions = { after, pollMs, onContact, recursive: true }
    const buffer = new WatchEventBuffer(
      (stopSignal) => watchBatches(http, prefix, rootPaths, { ...watchOptions, signal: stopSignal }),
      signal,
    )
    try {
      const index = await alignToSameIndex(trees, after.index, buffer)
      if (index !== undefined) {
        yield new Map(trees.map(({ path, tree }) => [path, { index, nodes: tree.nodes, events: [], fresh: true }]))
        for (let batch = await buffer.take(); batch !== undefined; batch = await buffer.take()) {
          losses = 0
          yield applyTo(trees, batch.events)
        }
      }
      if (!buffer.hasLostEvents) return
    } finally {
      await buffer.close()
    }
    losses += 1
    const target = keyTarget(prefix.toFullKey(trees[0].rootPath), { wait: true, recursive: true })
    if (losses > 1) await http.backOff({ method: 'GET', target, signal }, losses - 1, eventsLostError())
  }
}

/**
 * The trees were read at different indexes, so this applies events until all are at the highest.
 * @returns their common index, or undefined if the watch has ended.
 */
async function alignToSameIndex(
  trees: readonly FollowedTree[],
  from: number,
  buffer: WatchEventBuffer,
): Promise<number | undefined> {
  const to = Math.max(...trees.map(({ readPosition }) => readPosition.index))
  let index = from
  while (index < to) {
    const batch = await buffer.take(to)
    if (batch === undefined) return undefined
    applyTo(trees, batch.events)
    index = batch.index
  }
  return index
}

function applyTo(trees: readonly FollowedTree[], changes: readonly ChangeJson[]): ReadonlyMap<string, View> {
  const views = new Map<string, View>()
  const index = eventIndexOf(changes.at(-1) ?? { action: 'get', node: {} })
  for (const { path, rootPath, tree, readPosition } of trees) {
    const affectsTree = (change: ChangeJson): boolean =>
      eventIndexOf(change) > readPosition.index && affectsPath(rootPath, true, change.node.key)
    const events = (trees.length === 1 ? changes : changes.filter(affectsTree)).map(withoutMetadata)
    for (const event of events) tree.apply(event)
    if (events.length > 0) views.set(path, { index, nodes: tree.nodes, events, fresh: false })
  }
  return views
}

/** Reads the trees, and returns those that could be read. Undefined if the signal aborted. */
async function readTrees(
  http: Http,
  prefix: Prefix,
  subtrees: readonly Omit<FollowedTree, 'readPosition'>[],
  isFirst: boolean,
  options: FollowTogetherOptions,
): Promise<FollowedTree[] | undefined> {
  const trees: FollowedTree[] = []
  const readOne = async (subtree: Omit<FollowedTree, 'readPosition'>): Promise<void> => {
    try {
      // Keep the trailing slash: a permission on `/app/*` covers a listing of `/app/`, but not of `/app`.
      const listed = subtree.path.endsWith('/') && subtree.rootPath !== '/' ? `${subtree.rootPath}/` : subtree.rootPath
      const readPosition = await readTree(http, prefix, listed, isFirst, options)
      if (readPosition === undefined) return
      subtree.tree.replace(readPosition.node)
      trees.push({ ...subtree, readPosition: { index: readPosition.index, clusterId: readPosition.clusterId } })
    } catch (error) {
      if (options.onRefused === undefined || !(error instanceof ClientError)) throw error
      options.onRefused(subtree.path, error)
    }
  }
  await pMap(subtrees, readOne, { concurrency: READ_CONCURRENCY })
  return http.interruption(options.signal) === undefined ? trees : undefined
}

/**
 * Retries the read until it succeeds. Undefined if the signal aborted. The first read may come from any server unless `quorum` is set.
 * Later ones are linearizable, so that views never go back in time.
 */
async function readTree(
  http: Http,
  prefix: Prefix,
  path: string,
  isFirst: boolean,
  { quorum, timeoutMs, signal, onContact }: FollowOptions,
): Promise<({ readonly node: NodeJson | undefined } & Position) | undefined> {
  const target = keyTarget(prefix.toFullKey(path), {
    recursive: true,
    quorum: !isFirst || quorum === true ? true : undefined,
  })
  const isStopped = (): boolean => signal?.aborted === true || http.closed.aborted
  for (let failures = 1; !isStopped(); failures += 1) {
    try {
      const response = await http.request({ method: 'GET', target, timeoutMs, signal })
      onContact?.(response.isStale ? staleError(response.endpoint) : undefined)
      return { node: nodeOf(response, prefix), index: response.index, clusterId: response.clusterId }
    } catch (error) {
      if (isStopped()) return undefined
      if (!(error instanceof ClientError) || !http.isTransient(error)) throw error
      onContact?.(error)
      await http.backOff({ method: 'GET', target, signal }, failures, error)
    }
  }
  return undefined
}

/** The root node of a response. Undefined if the path does not exist. */
function nodeOf(response: Response, prefix: Prefix): NodeJson | undefined {
  if (response.status === 200) return prefix.relativeNode(parseEvent(response.text, true).node)
  const error = errorOf(response)
  if (error instanceof ApiError && (error.code === 100 || error.code === 104)) return undefined
  throw error
}

function eventsLostError(): ClientError {
  return new ClientError('MUSTER_CLIENT_ANSWER_CUT', 'events were lost: more happened than was kept', {
    definite: true,
    retriable: true,
  })
}
