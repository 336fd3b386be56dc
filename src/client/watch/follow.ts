/**
 * A subtree that is kept up to date.
 *
 * Owns: reading it, bringing several to one index, reading again when events were lost. Leaves to others: events (watch, inbox),
 * what they do to the tree (view).
 *
 * The tree changes only while the reader waits for the next view, so a view is complete and stays as it is in between; what
 * happens meanwhile is queued, and makes one view. A queue that is full is thrown away and the tree read again.
 */
import pMap from 'p-map'
import { scaledToHeap } from '../../platform/heap-scaling.ts'
import { ApiError, ClientError } from '../errors.ts'
import { type ChangeJson, type EventJson, type NodeJson, parseEvent, plainEvent } from '../keys/node.ts'
import type { Prefix } from '../keys/prefix.ts'
import { keyTarget } from '../keys/target.ts'
import type { Answer } from '../transport/carrier.ts'
import { errorOf, staleError } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import type { Position } from './history.ts'
import { Inbox } from './inbox.ts'
import { NoStreams } from './stream.ts'
import { type ViewNode, ViewTree } from './view.ts'
import { cleaned, indexOf, isAbout, type WatchOptions, watchBatches } from './watch.ts'

const NODES_MAX_DEFAULT = scaledToHeap(1_000_000, 1)
/** Characters of paths and values together. */
const CHARS_MAX_DEFAULT = scaledToHeap(256 * 1024 * 1024, 2)
/** Paths that are read side by side: one that waits for a connection would run out of its time. */
const READS_AT_ONCE = 16

export interface FollowOptions {
  /**
   * The first view too holds everything that was ever acknowledged; without a leader it is waited for. Otherwise it is what any
   * server has, which may lie behind what somebody else has seen.
   */
  readonly quorum?: boolean
  /** Nodes that a view may have. 1,000,000 by default, and fewer with a heap below 1 GiB. */
  readonly nodesMax?: number
  /** Characters of their paths and values. 268,435,456 by default, and fewer with a heap below 2 GiB. */
  readonly charsMax?: number
  /** For reading, instead of the client's: a server prepares a large tree for long before it sends a byte. Milliseconds. */
  readonly timeoutMs?: number | undefined
  /** As of `watch`. */
  readonly pollMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** As of `watch`. */
  readonly onContact?: WatchOptions['onContact']
}

/** A subtree at one moment. On muster it never holds a part of a transaction. */
export interface View {
  /** Store index: everything up to here is in it. */
  readonly index: number
  /**
   * Nodes by path, directories too, in no order; hidden ones are left out. The same object each time: it changes when you ask
   * for the next view, so copy what you keep.
   */
  readonly nodes: ReadonlyMap<string, ViewNode>
  /** What has happened since the view before, in order. Empty when `fresh`. */
  readonly events: readonly EventJson[]
  /** It was read as a whole: the first view, and those after events were lost. Anything may differ. */
  readonly fresh: boolean
}

export interface FollowTogetherOptions extends FollowOptions {
  /** Hears of a path that cannot be read for good. It is left out then. Without this the error ends the loop. */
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

/** One subtree, as far as it is known. */
interface Followed {
  readonly path: string
  readonly top: string
  readonly tree: ViewTree
  readonly read: Position
}

/**
 * Several subtrees, all at one index. Yields the views of those that have changed, by their paths.
 *
 * @throws NoStreams where the servers can only be polled, since a poll watches one path.
 */
export async function* followTrees(
  http: Http,
  prefix: Prefix,
  paths: readonly string[],
  options: FollowTogetherOptions,
): AsyncGenerator<ReadonlyMap<string, View>, void, void> {
  const { nodesMax = NODES_MAX_DEFAULT, charsMax = CHARS_MAX_DEFAULT, pollMs, signal, onContact } = options
  let wanted = paths.map((path) => {
    const top = cleaned(path.startsWith('/') ? path : `/${path}`)
    return { path, top, tree: new ViewTree(top, nodesMax, charsMax) }
  })
  // Events lost again and again: the tree is too busy for one reading, which must not become a tight loop.
  let losses = 0
  for (let isFirst = true; ; isFirst = false) {
    if (paths.length > 1) {
      if (!http.streams.isWorthTrying) throw new NoStreams()
      // Reading several takes a while, in which whoever holds the last views must not find some of them new.
      wanted = wanted.map((one) => ({ ...one, tree: new ViewTree(one.top, nodesMax, charsMax) }))
    }
    const all = await readTrees(http, prefix, wanted, isFirst, options)
    if (all?.[0] === undefined) return
    wanted = all
    const tops = all.map(({ top }) => top)
    const { read: after } = all.reduce((a, b) => (b.read.index < a.read.index ? b : a))
    const watching = { after, pollMs, onContact, recursive: true }
    const inbox = new Inbox((over) => watchBatches(http, prefix, tops, { ...watching, signal: over }), signal)
    try {
      const index = await align(all, after.index, inbox)
      if (index !== undefined) {
        yield new Map(all.map(({ path, tree }) => [path, { index, nodes: tree.nodes, events: [], fresh: true }]))
        for (let taken = await inbox.take(); taken !== undefined; taken = await inbox.take()) {
          losses = 0
          yield applyTo(all, taken.events)
        }
      }
      if (!inbox.isLost) return
    } finally {
      await inbox.close()
    }
    losses += 1
    const target = keyTarget(prefix.full(all[0].top), { wait: true, recursive: true })
    if (losses > 1) await http.rest({ method: 'GET', target, signal }, losses - 1, eventsLost())
  }
}

/** The trees were read one after the other: brings each up to the last. @returns where all stand; undefined: the inbox has ended. */
async function align(all: readonly Followed[], from: number, inbox: Inbox): Promise<number | undefined> {
  const to = Math.max(...all.map(({ read }) => read.index))
  let index = from
  while (index < to) {
    const taken = await inbox.take(to)
    if (taken === undefined) return undefined
    applyTo(all, taken.events)
    index = taken.index
  }
  return index
}

function applyTo(all: readonly Followed[], changes: readonly ChangeJson[]): ReadonlyMap<string, View> {
  const views = new Map<string, View>()
  const index = indexOf(changes.at(-1) ?? { action: 'get', node: {} })
  for (const { path, top, tree, read } of all) {
    const isOwn = (change: ChangeJson): boolean => indexOf(change) > read.index && isAbout(top, true, change.node.key)
    const events = (all.length === 1 ? changes : changes.filter(isOwn)).map(plainEvent)
    for (const event of events) tree.apply(event)
    if (events.length > 0) views.set(path, { index, nodes: tree.nodes, events, fresh: false })
  }
  return views
}

/** Those that can be read; undefined: the signal aborted. */
async function readTrees(
  http: Http,
  prefix: Prefix,
  wanted: readonly Omit<Followed, 'read'>[],
  isFirst: boolean,
  options: FollowTogetherOptions,
): Promise<Followed[] | undefined> {
  const all: Followed[] = []
  const readOne = async (one: Omit<Followed, 'read'>): Promise<void> => {
    try {
      // The right on `/app/*` covers a listing of `/app/`, and not one of `/app`.
      const listed = one.path.endsWith('/') && one.top !== '/' ? `${one.top}/` : one.top
      const read = await readTree(http, prefix, listed, isFirst, options)
      if (read === undefined) return
      one.tree.replace(read.node)
      all.push({ ...one, read: { index: read.index, clusterId: read.clusterId } })
    } catch (error) {
      if (options.onRefused === undefined || !(error instanceof ClientError)) throw error
      options.onRefused(one.path, error)
    }
  }
  await pMap(wanted, readOne, { concurrency: READS_AT_ONCE })
  return http.interruption(options.signal) === undefined ? all : undefined
}

/**
 * Reads until it succeeds; undefined: the signal aborted. The first time from any server, unless told otherwise; later views must not
 * be older than those before.
 */
async function readTree(
  http: Http,
  prefix: Prefix,
  path: string,
  isFirst: boolean,
  { quorum, timeoutMs, signal, onContact }: FollowOptions,
): Promise<({ readonly node: NodeJson | undefined } & Position) | undefined> {
  const target = keyTarget(prefix.full(path), {
    recursive: true,
    quorum: !isFirst || quorum === true ? true : undefined,
  })
  const isOver = (): boolean => signal?.aborted === true || http.over.aborted
  for (let failures = 1; !isOver(); failures += 1) {
    try {
      const answer = await http.ask({ method: 'GET', target, timeoutMs, signal })
      onContact?.(answer.isStale ? staleError(answer.endpoint) : undefined)
      return { node: nodeOf(answer, prefix), index: answer.index, clusterId: answer.clusterId }
    } catch (error) {
      if (isOver()) return undefined
      if (!(error instanceof ClientError) || !http.isPassing(error)) throw error
      onContact?.(error)
      await http.rest({ method: 'GET', target, signal }, failures, error)
    }
  }
  return undefined
}

/** What was read; undefined when nothing is there. */
function nodeOf(answer: Answer, prefix: Prefix): NodeJson | undefined {
  if (answer.status === 200) return prefix.node(parseEvent(answer.text, true).node)
  const error = errorOf(answer)
  if (error instanceof ApiError && (error.code === 100 || error.code === 104)) return undefined
  throw error
}

function eventsLost(): ClientError {
  return new ClientError('MUSTER_CLIENT_ANSWER_CUT', 'events were lost: more happened than was kept', {
    definite: true,
    retriable: true,
  })
}
