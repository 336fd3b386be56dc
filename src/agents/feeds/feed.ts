/**
 * Holds the current contents of a subtree of the store, shared by all templates that use it.
 *
 * The client handles resuming and resyncing. Listeners decide what to do about changes.
 */
import { ApiError } from '../../client/errors.ts'
import type { NodeJson } from '../../client/keys/node.ts'
import type { FollowTogetherOptions, View } from '../../client/watch/follow.ts'
import { hasTtl } from '../../client/watch/view.ts'
import { parentOf } from '../../document/node.ts'

/** After this many updates since the last rendering, the next rendering reads the whole path instead. */
const CATCH_UP_THRESHOLD = 20

/** The fields that `DocumentSource` adds to the view of a path. */
export interface DocumentPart {
  /** The hidden keys of the path's document, and its shape: the key that records the document's lists, order and types. */
  readonly hidden?: ReadonlyMap<string, string> | undefined
  /** Hidden keys of the last transaction are still being read. Another view follows. */
  readonly isPartial?: true
  /** The stream was restarted on purpose. So the view's `fresh` flag, which marks a full read, does not mean that events were lost. */
  readonly isRestart?: true
}

export type FeedView = View & DocumentPart

/** The part of the client that a feed needs. */
export interface FeedSource {
  /** Whether the last watch got an event stream, as it does on muster. Views then never show a partial transaction. */
  readonly hasStreams: boolean
  followTogether(paths: readonly string[], options: FollowTogetherOptions): AsyncIterable<ReadonlyMap<string, FeedView>>
  get(
    path: string,
    options: { readonly recursive: boolean; readonly quorum: boolean; readonly signal?: AbortSignal },
  ): Promise<{ readonly node: NodeJson; readonly index: number } & DocumentPart>
}

/** Keys with their values at one index. */
export interface Snapshot {
  readonly index: number
  /** The path does not exist, not even as a directory. */
  readonly missing: boolean
  /** The followed path was empty when it was read in full, so no event shows that its keys were deleted. */
  readonly isReread?: true
  readonly values: ReadonlyMap<string, string>
  /** Keys and directories that have a TTL, or lie in a directory with one. */
  readonly expiring?: ReadonlySet<string>
}

/** Reads a path once. @throws ClientError */
export async function readSnapshot(source: FeedSource, path: string, signal: AbortSignal): Promise<Snapshot> {
  try {
    const { node, index, hidden } = await source.get(path, { recursive: true, quorum: true, signal })
    const values = new Map(hidden)
    const expiring = new Set<string>()
    collect(node, values, expiring)
    return { index, missing: false, values, ...(expiring.size > 0 && { expiring }) }
  } catch (error) {
    if (error instanceof ApiError && error.code === 100) return { index: error.index, missing: true, values: new Map() }
    throw error
  }
}

/** Copies a view, because views are updated in place. */
export function snapshotOf(top: string, { index, nodes, hidden }: FeedView): Snapshot {
  const values = new Map(hidden)
  const expiring = new Set<string>()
  for (const node of nodes.values()) {
    if (hasTtl(node) || (expiring.size > 0 && expiring.has(parentOf(node.path)))) expiring.add(node.path)
    if (!node.dir) values.set(node.path, node.value)
  }
  return {
    index,
    missing: nodes.size + values.size === 0 && top !== '/',
    values,
    ...(expiring.size > 0 && { expiring }),
  }
}

function collect(node: NodeJson, values: Map<string, string>, expiring: Set<string>): void {
  const { key, dir, value = '', expiration, nodes = [] } = node
  if (key !== undefined && (expiration !== undefined || expiring.has(parentOf(key)))) expiring.add(key)
  for (const each of nodes) collect(each, values, expiring)
  if (dir !== true && key !== undefined) values.set(key, value)
}

/** One path that is followed. */
export class PathFeed {
  readonly path: string
  readonly #source: FeedSource
  readonly #listeners = new Set<() => void>()
  #view: FeedView | undefined
  /** A direct read that is newer than the events received so far. */
  #readAhead: Snapshot | undefined
  #viewsSinceRead = 0
  #error: unknown

  constructor(path: string, source: FeedSource) {
    this.path = path
    this.#source = source
  }

  /** The store index of the current contents, or undefined before the first response. */
  get index(): number | undefined {
    return this.#readAhead?.index ?? this.#view?.index
  }

  /**
   * Reads the whole path if many events have arrived by long polling. Each event takes one poll, so the view may lag far behind, and a
   * rendering needs the current state. Never rejects: if the read fails, the feed is unchanged.
   */
  async catchUp(signal: AbortSignal): Promise<void> {
    const isBehind = this.#viewsSinceRead >= CATCH_UP_THRESHOLD && !this.#source.hasStreams
    this.#viewsSinceRead = 0
    if (!isBehind) return
    try {
      const read = await readSnapshot(this.#source, this.path, signal)
      if (read.index > (this.#view?.index ?? 0)) this.#readAhead = read
    } catch {
      // Events keep arriving, and the client reports an unreachable store.
    }
  }

  /** The current contents, or undefined before the first response. @throws the error that stopped the feed, if any. */
  snapshot(): Snapshot | undefined {
    if (this.#error !== undefined) throw this.#error
    if (this.#readAhead !== undefined) return this.#readAhead
    if (this.#view === undefined || this.#view.isPartial) return undefined
    const snapshot = snapshotOf(this.path, this.#view)
    return this.#view.fresh && snapshot.values.size === 0 ? { ...snapshot, isReread: true } : snapshot
  }

  /** Calls the listener on each update, including the first. Returns a function that unsubscribes. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  update(view: FeedView): void {
    this.#view = view
    this.#viewsSinceRead += 1
    this.#error = undefined
    if (this.#readAhead !== undefined && view.index <= this.#readAhead.index && !view.fresh) return
    this.#readAhead = undefined
    this.#notify()
  }

  fail(error: unknown): void {
    this.#error = error
    this.#notify()
  }

  #notify(): void {
    for (const listener of this.#listeners) listener()
  }
}
