/**
 * Works out from the history what changed keys held at an earlier store index.
 *
 * A shape is the hidden key that records the lists, order and types of a document (a configuration file stored as keys). The history of a
 * directory leaves shapes out, and does not show every change of a document's hidden keys. So each takes a search of its own.
 */
import { isWithin, parentOf, selfAndAncestors } from '../../document/node.ts'
import { decodeShape, hiddenPaths, isShapeKey, shapeKey } from '../../document/shape.ts'
import { type ChangeScope, changesIn, isInScope, isRemoval } from './newest-change.ts'
import type { ChangeJson, NodeJson } from './node.ts'
import { type HistorySource, pastEvents, unlessDenied } from './past-events.ts'

/** The most shapes, and the most hidden keys, that are searched. Each search may scan the member's whole history. */
export const HIDDEN_SEARCHES_MAX = 200

/** What a key held. Undefined if it did not exist, or had a TTL and so was no configuration. */
export type PastContent = Pick<NodeJson, 'value' | 'dir'> | undefined

export class PastKeys {
  /** The keys of the scope that have changed since. A directory that only held such keys may be left out. */
  readonly contents = new Map<string, PastContent>()
  /** The shapes that have changed since, by directory. They may describe more than the scope. */
  readonly shapes = new Map<string, string | undefined>()
  /** Changed keys whose earlier content the history does not have. */
  readonly unknown = new Set<string>()
  /** There were too many shapes or hidden keys to search. */
  hasSkippedHidden = false
  readonly #source: HistorySource
  readonly #scope: ChangeScope & { readonly after: number }
  /** The directories whose shapes may have changed. A plain write changes none. */
  readonly #shapeDirectories: Set<string>
  /** Removed directories for which the history does not say when they were made. */
  readonly #undated = new Set<string>()
  #hasRemovedDirectory = false

  constructor(source: HistorySource, scope: ChangeScope & { readonly after: number }) {
    this.#source = source
    this.#scope = scope
    this.#shapeDirectories = new Set(scope.paths.flatMap(selfAndAncestors))
  }

  /** @param before Later events are ignored. @param currentValue Reads a key. @throws ClientError */
  async read(before: number, currentValue: (key: string) => Promise<string | undefined>): Promise<void> {
    const { paths, after } = this.#scope
    // The events of a key must come in order, so no path is searched along with one that contains it.
    const outermost = paths.filter((path) => !paths.some((other) => other !== path && isWithin(other, path)))
    for (const path of new Set(outermost)) {
      const scope = { ...this.#scope, paths: [path] }
      for await (const { event } of changesIn(this.#source, [scope], { before, accepts: touchesPermanentKey }))
        this.#undo(event, scope)
    }
    const hidden = new Set<string>()
    const byDepth = [...this.#shapeDirectories].sort((a, b) => a.split('/').length - b.split('/').length)
    for (const directory of this.#bounded(byDepth)) {
      // The user may lack permission for a shape above the paths.
      const versions = await unlessDenied(this.#readShape(directory, before))
      // The event that removes a directory leaves out its hidden keys, and need not change the shape.
      if (this.#hasRemovedDirectory) versions?.add(await currentValue(shapeKey(directory)))
      for (const shape of [...(versions ?? [])].flatMap((text) => decodeShape(text) ?? []))
        for (const key of hiddenPaths(shape, directory)) if (isInScope(this.#scope, key)) hidden.add(key)
    }
    for (const key of this.#bounded([...hidden])) {
      for await (const event of pastEvents(this.#source, key, { after, before }))
        this.#undo(event, { ...this.#scope, paths: [key] })
    }
  }

  /** Events come newest first, so the last call for a key decides. */
  #undo(event: ChangeJson, scope: ChangeScope): void {
    const { node, prevNode, removed, transaction } = event
    const { key = '/' } = node
    const record = (path: string, content: PastContent): void => {
      if (transaction !== undefined || removed !== undefined)
        for (const directory of selfAndAncestors(content?.dir === true ? path : parentOf(path)))
          this.#shapeDirectories.add(directory)
      if (isShapeKey(path) || !isInScope(scope, path)) return
      this.contents.set(path, content)
      this.unknown.delete(path)
      this.#undated.delete(path)
    }
    // Such a directory may have been made for this key. If it is older, it comes back along with the keys that it held.
    for (const directory of selfAndAncestors(key)) if (this.#undated.has(directory)) record(directory, undefined)
    const wasPermanent = prevNode !== undefined && prevNode.expiration === undefined
    const isNewer = (prevNode?.[prevNode.dir === true ? 'createdIndex' : 'modifiedIndex'] ?? 0) > this.#scope.after
    record(key, wasPermanent && !isNewer ? contentOf(prevNode) : undefined)
    for (const one of removed ?? []) {
      record(one.key, contentOf(one))
      if (one.dir === true) this.#undated.add(one.key)
    }
    if (!wasPermanent || isShapeKey(key)) return
    const removesDirectory = prevNode.dir === true && isRemoval(event)
    this.#hasRemovedDirectory ||= removesDirectory
    // A newer value stays unknown only if no earlier event follows.
    if (prevNode.dir === true ? removesDirectory && removed === undefined && !isNewer : isNewer) this.unknown.add(key)
  }

  #bounded(keys: readonly string[]): readonly string[] {
    this.hasSkippedHidden ||= keys.length > HIDDEN_SEARCHES_MAX
    return keys.slice(0, HIDDEN_SEARCHES_MAX)
  }

  /** @returns the versions of the shape since the index, if it has changed. */
  async #readShape(directory: string, before: number): Promise<Set<string | undefined>> {
    const key = shapeKey(directory)
    const versions = new Set<string | undefined>()
    for await (const { node, prevNode, removed } of pastEvents(this.#source, key, {
      after: this.#scope.after,
      before,
    })) {
      const previous = node.key === key ? prevNode : removed?.find((one) => one.key === key)
      this.shapes.set(directory, previous?.value)
      versions.add(node.value).add(previous?.value)
    }
    return versions
  }
}

function touchesPermanentKey(event: ChangeJson): boolean {
  const { node, prevNode } = event
  return (prevNode !== undefined && prevNode.expiration === undefined) || (!isRemoval(event) && !node.expiration)
}

function contentOf({ dir, value = '' }: Pick<NodeJson, 'dir' | 'value'>): PastContent {
  return dir === true ? { dir } : { value }
}
