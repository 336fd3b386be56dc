/**
 * Subtrees of the store as they are now, shared by all who look at them.
 *
 * Owns: following or reading one path, what it held last. Leaves to others: resuming and reading again (the client), what to
 * do about changes.
 */
import { ApiError } from '../../client/errors.ts'
import type { NodeJson } from '../../client/keys/node.ts'
import type { FollowTogetherOptions, View } from '../../client/watch/follow.ts'
import { hasTtl } from '../../client/watch/view.ts'
import { parentOf } from '../../document/node.ts'

/** After so many views since the last rendering the next one reads everything instead. */
const VIEWS_BEHIND = 20

/** What `DocumentSource` adds to a path. */
export interface DocumentPart {
  /** The hidden keys of its document, and its shape. */
  readonly hidden?: ReadonlyMap<string, string> | undefined
  /** Hidden keys of the last transaction are still being read. Another view follows. */
  readonly isPartial?: true
  /** If it is `fresh`, that is not because events were lost. */
  readonly isAnew?: true
}

export type FeedView = View & DocumentPart

/** What a feed needs of the client. */
export interface FeedSource {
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
  /** Nothing is there, not even a directory. */
  readonly missing: boolean
  /** It is followed and empty, and no event says how it came to be so. */
  readonly isReread?: true
  readonly values: ReadonlyMap<string, string>
  /** Keys and directories that have a TTL, or lie in a directory with one. */
  readonly expiring?: ReadonlySet<string>
}

/** Reads a path once. @throws ClientError */
export async function readOnce(source: FeedSource, path: string, signal: AbortSignal): Promise<Snapshot> {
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

/** A copy, since a view moves on. */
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
export class Feed {
  readonly path: string
  readonly #source: FeedSource
  readonly #listeners = new Set<() => void>()
  #view: FeedView | undefined
  /** What was read past the events that are still to come. */
  #ahead: Snapshot | undefined
  #viewsSinceRead = 0
  #problem: unknown

  constructor(path: string, source: FeedSource) {
    this.path = path
    this.#source = source
  }

  /** Index of what is known; undefined before the first answer. */
  get index(): number | undefined {
    return this.#ahead?.index ?? this.#view?.index
  }

  /**
   * Reads the path as a whole when events have come thick by polls: each takes an answer of its own, so that many are behind, and
   * whoever renders now wants what is, not what was. Never rejects: without an answer it is what it was.
   */
  async catchUp(signal: AbortSignal): Promise<void> {
    const isBehind = this.#viewsSinceRead >= VIEWS_BEHIND && !this.#source.hasStreams
    this.#viewsSinceRead = 0
    if (!isBehind) return
    try {
      const read = await readOnce(this.#source, this.path, signal)
      if (read.index > (this.#view?.index ?? 0)) this.#ahead = read
    } catch {
      // The events go on coming, and the client tells of a store that does not answer.
    }
  }

  /** What is there now; undefined before the first answer. @throws what ended the following, when something did. */
  snapshot(): Snapshot | undefined {
    if (this.#problem !== undefined) throw this.#problem
    if (this.#ahead !== undefined) return this.#ahead
    if (this.#view === undefined || this.#view.isPartial) return undefined
    const snapshot = snapshotOf(this.path, this.#view)
    return this.#view.fresh && snapshot.values.size === 0 ? { ...snapshot, isReread: true } : snapshot
  }

  /** Calls back at each change, also the first. Returns what ends that. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  take(view: FeedView): void {
    this.#view = view
    this.#viewsSinceRead += 1
    this.#problem = undefined
    if (this.#ahead !== undefined && view.index <= this.#ahead.index && !view.fresh) return
    this.#ahead = undefined
    this.#tell()
  }

  fail(problem: unknown): void {
    this.#problem = problem
    this.#tell()
  }

  #tell(): void {
    for (const listener of this.#listeners) listener()
  }
}
