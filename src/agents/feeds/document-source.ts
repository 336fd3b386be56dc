/**
 * A `FeedSource` that adds to each path the shape and the hidden keys of the document that it belongs to. A document is a file stored by
 * `muster apply`, and its shape is a hidden key that records its lists, order and types.
 *
 * They are followed on the same stream, so that a transaction still arrives whole. The stream restarts when a shape names a new hidden key.
 */
import { ErrorCode } from '../../api.ts'
import { ApiError } from '../../client/errors.ts'
import { readStoredDocument } from '../../client/keys/document.ts'
import type { FollowTogetherOptions, View } from '../../client/watch/follow.ts'
import { NoStreams } from '../../client/watch/stream.ts'
import {
  type DocumentNode,
  isWithin,
  type KeyValues,
  mapTree,
  parentOf,
  selfAndAncestors,
} from '../../document/node.ts'
import { decodeShape, encodeShape, hiddenPaths, type Shapes, shapeAt, shapeKey } from '../../document/shape.ts'
import type { AgentLog } from '../log.ts'
import type { FeedSource, FeedView } from './feed.ts'

type FeedViews = ReadonlyMap<string, FeedView>

/** The placeholder for the shape of a document whose hidden keys are not followed. */
export const LACKS_HIDDEN_KEYS = 'incomplete'

export class DocumentSource implements FeedSource {
  readonly #client: FeedSource
  readonly #log: AgentLog

  constructor(client: FeedSource, log: AgentLog) {
    this.#client = client
    this.#log = log
  }

  get hasStreams(): boolean {
    return this.#client.hasStreams
  }

  get: FeedSource['get'] = async (path, options) => {
    const reader = { get: (key: string) => this.#client.get(key, options) }
    const { root, index, keys, shapes } = await readStoredDocument(reader, path, { mayHaveShape: () => false })
    if (root === undefined) throw new ApiError(404, ErrorCode.keyNotFound, 'Key not found', path, index)
    const hidden = [...keys].flatMap(([key, { value }]) =>
      key.includes('/_', path.length - 1) ? [[key, value] as const] : [],
    )
    return {
      node: root,
      index,
      hidden: withShape(path, shapes, new Map(hidden), (key) => key === path || keys.has(key)),
    }
  }

  async *followTogether(
    paths: readonly string[],
    options: FollowTogetherOptions,
  ): AsyncGenerator<FeedViews, void, void> {
    const documents = new FollowedDocuments(paths)
    for (let mustRestart = true; mustRestart;) {
      try {
        mustRestart = yield* this.#withDocuments(documents, paths, options)
      } catch (error) {
        if (!(error instanceof NoStreams) || (paths.length > 1 && !error.isTooLong)) throw error
        if (error.isTooLong && documents.hasShapes)
          this.#log.warn({}, 'too many keys for one stream: names that begin with _ are left out, and document fails')
        mustRestart = false
        documents.markRestart()
        for await (const views of this.#client.followTogether(paths, options)) {
          // Streams become available when the members have been upgraded.
          mustRestart = !error.isTooLong && this.hasStreams
          if (mustRestart) break
          yield documents.withoutShapes(views)
        }
      }
    }
  }

  /** @returns whether there are more keys to follow. */
  async *#withDocuments(
    documents: FollowedDocuments,
    paths: readonly string[],
    options: FollowTogetherOptions,
  ): AsyncGenerator<FeedViews, boolean, void> {
    const followed = new Set([...paths, ...documents.extraPaths()])
    const refused = new Set<string>()
    const onRefused: FollowTogetherOptions['onRefused'] = (path, error) => {
      // The user may lack permission to read a shape above a path.
      if (!paths.includes(path)) return
      if (options.onRefused === undefined) throw error
      refused.add(path)
      options.onRefused(path, error)
    }
    documents.markRestart()
    for await (const views of this.#client.followTogether([...followed], { ...options, onRefused })) {
      if (refused.size === paths.length) return false
      if (documents.update(views) && documents.extraPaths().some((path) => !followed.has(path))) {
        yield documents.partialViews()
        return true
      }
      yield documents.affectedViews(views)
    }
    return false
  }
}

class FollowedDocuments {
  readonly #paths: readonly string[]
  readonly #shapeKeys: ReadonlySet<string>
  readonly #views = new Map<string, View>()
  readonly #shapes = new Map<string, DocumentNode>()
  /** The hidden paths below each followed path. */
  readonly #hiddenPaths = new Map<string, readonly string[]>()
  #isRestart = false

  constructor(paths: readonly string[]) {
    this.#paths = paths
    this.#shapeKeys = new Set(paths.flatMap(selfAndAncestors).map(shapeKey))
  }

  get hasShapes(): boolean {
    return this.#shapes.size > 0
  }

  extraPaths(): readonly string[] {
    return [...this.#shapeKeys, ...[...this.#hiddenPaths.values()].flat()]
  }

  markRestart(): void {
    this.#isRestart = true
  }

  /** @returns whether a shape has changed. */
  update(views: ReadonlyMap<string, View>): boolean {
    let hasShapeChanged = false
    for (const [path, view] of views) {
      this.#views.set(path, view)
      if (!this.#shapeKeys.has(path)) continue
      hasShapeChanged = true
      const shape = decodeShape(view.nodes.get(path)?.value)
      if (shape === undefined) this.#shapes.delete(parentOf(path))
      else this.#shapes.set(parentOf(path), shape)
    }
    if (!hasShapeChanged) return false
    const hiddenKeys = [...this.#shapes].flatMap(([directory, shape]) => [...hiddenPaths(shape, directory)])
    for (const path of this.#paths)
      this.#hiddenPaths.set(
        path,
        hiddenKeys.filter((key) => key !== path && isWithin(path, key)),
      )
    return true
  }

  partialViews(): FeedViews {
    return new Map(
      this.#paths.flatMap((path) => {
        const view = this.#views.get(path)
        return view === undefined ? [] : [[path, { ...view, isPartial: true, isRestart: true }] as const]
      }),
    )
  }

  /** Returns the views of the followed paths that these updates affect. */
  affectedViews(views: ReadonlyMap<string, View>): FeedViews {
    const changed = new Map<string, FeedView>()
    const index = views.values().next().value?.index ?? 0
    const isOnlyFollowedPaths = [...views.keys()].every((key) => this.#hiddenPaths.has(key) && !key.includes('/_'))
    for (const path of isOnlyFollowedPaths ? views.keys() : this.#paths) {
      const own = this.#views.get(path)
      const hiddenKeys = this.#hiddenPaths.get(path) ?? []
      if (
        own === undefined ||
        ![path, ...hiddenKeys, ...selfAndAncestors(path).map(shapeKey)].some((key) => views.has(key))
      )
        continue
      const nodes = hiddenKeys.flatMap((key) => [...(this.#views.get(key)?.nodes.values() ?? [])])
      const keys = new Map(nodes.map(({ path: key, dir, value }) => [key, dir ? undefined : value]))
      const hidden = withShape(path, this.#shapes, keys, (key) => own.nodes.has(key) || keys.has(key))
      changed.set(path, { ...own, index, hidden, fresh: own.fresh && views.has(path) })
    }
    return this.#flagRestart(changed)
  }

  /**
   * Handles views that come without their shapes. A placeholder shape that cannot be decoded makes the template function `document` fail,
   * which would otherwise turn lists into maps.
   */
  withoutShapes(views: FeedViews): FeedViews {
    const placeholder = (path: string): string => (this.#hiddenPaths.get(path)?.length ? LACKS_HIDDEN_KEYS : '')
    const placeholderShapeOf = (path: string) =>
      shapeAt(this.#shapes, path) && new Map([[shapeKey(path), placeholder(path)]])
    return this.#flagRestart(
      new Map([...views].map(([path, view]) => [path, { ...view, hidden: placeholderShapeOf(path) }])),
    )
  }

  #flagRestart(views: FeedViews): FeedViews {
    const isRestart = this.#isRestart
    this.#isRestart = false
    return isRestart ? new Map([...views].map(([path, view]) => [path, { ...view, isRestart }])) : views
  }
}

/** Returns the values, plus the part of the shape that describes this path and its existing keys. */
function withShape(
  path: string,
  shapes: Shapes,
  keys: KeyValues,
  exists: (key: string) => boolean,
): ReadonlyMap<string, string> {
  const values = new Map([...keys].filter((pair): pair is [string, string] => pair[1] !== undefined))
  const whole = shapeAt(shapes, path)
  const shape =
    whole && mapTree(whole, path, (node, key) => (node.children.length > 0 || exists(key) ? node : undefined))
  return shape === undefined ? values : values.set(shapeKey(path), encodeShape(shape))
}
