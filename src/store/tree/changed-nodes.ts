/**
 * Tracks the nodes that changed since the last checkpoint. Each path is recorded once, with its current node.
 *
 * Paths are keyed by hash, because many string keys in a Map lengthen garbage collection pauses (`children.ts`).
 */
import { hashName } from './children.ts'
import type { Node } from './node.ts'

/** A changed path and its node, which is undefined if it was removed. */
export type NodeChange = readonly [path: string, node: Node | undefined]

export class ChangedNodes {
  /** The approximate memory of the added and removed nodes. */
  bytes = 0
  /** The approximate bytes that a checkpoint writes: the added nodes, and a tombstone for each removed one. */
  rowBytes = 0
  /** The approximate memory of the removed nodes. */
  removedBytes = 0
  /** There are few enough paths that their hashes need no random seed. */
  readonly #changes = new Map<number | string, NodeChange>()
  readonly #removed: Node[] = []

  /** @returns whether the path had changed before. */
  set(path: string, node: Node | undefined): boolean {
    const { size } = this.#changes
    return this.#changes.set(this.#mapKeyOf(path), [path, node]).size === size
  }

  /** Records that a directory was removed with all its contents. It is not modified afterwards. */
  recordRemovedDirectory(directory: Node): void {
    this.#removed.push(directory)
  }

  /** Iterate once, at any pace, after the last change is recorded. If a path appears twice, the later change wins. */
  *values(): Generator<NodeChange, void, void> {
    const levels = this.#removed.map(childrenOf)
    for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
      const { value: node } = level.next()
      if (node === undefined) {
        levels.pop()
        continue
      }
      if (node.dir) levels.push(childrenOf(node))
      // Compared by `createdIndex` instead of identity, because a renewal replaces the node without being recorded here.
      const recorded = this.#changes.get(this.#mapKeyOf(node.key))?.[1]
      if (recorded?.createdIndex === node.createdIndex) this.set(node.key, undefined)
      else yield [node.key, undefined]
    }
    yield* this.#changes.values()
  }

  #mapKeyOf(path: string): number | string {
    const hash = hashName(path, 0)
    const existing = this.#changes.get(hash)
    return existing === undefined || existing[0] === path ? hash : path
  }
}

function childrenOf({ children }: Node): Iterator<Node, undefined> {
  return children?.values() ?? [].values()
}
