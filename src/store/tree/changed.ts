/**
 * What has changed in a tree since the last checkpoint.
 *
 * Owns: that each path counts once, with the node that is there now. Paths are filed by hash, for the reason that `children.ts` gives.
 */
import { hashName } from './children.ts'
import type { Node } from './node.ts'

/** The node is undefined where there is none any more. */
export type Change = readonly [path: string, node: Node | undefined]

export class Changed {
  /** About how much memory the nodes take that came and went. */
  bytes = 0
  /** About how much a checkpoint writes for them: the nodes that came, and a tombstone for each that went. */
  rowBytes = 0
  /** Of the nodes that went. */
  removedBytes = 0
  /** Few enough that their hashes need no seed. */
  readonly #changes = new Map<number | string, Change>()
  readonly #removed: Node[] = []

  /** @returns whether the path had changed before. */
  set(path: string, node: Node | undefined): boolean {
    const { size } = this.#changes
    return this.#changes.set(this.#placeOf(path), [path, node]).size === size
  }

  /** A directory was taken away with all that is in it. Nobody changes it after that. */
  removeBelow(directory: Node): void {
    this.#removed.push(directory)
  }

  /** To be read once, at any pace, when nothing is added any more. Of two changes of one path the later counts. */
  *values(): Generator<Change, void, void> {
    const levels = this.#removed.map(childrenOf)
    for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
      const { value: node } = level.next()
      if (node === undefined) {
        levels.pop()
        continue
      }
      if (node.dir) levels.push(childrenOf(node))
      // Not by identity: a renewal replaces the record, and is no change here.
      const noted = this.#changes.get(this.#placeOf(node.key))?.[1]
      if (noted?.createdIndex === node.createdIndex) this.set(node.key, undefined)
      else yield [node.key, undefined]
    }
    yield* this.#changes.values()
  }

  #placeOf(path: string): number | string {
    const hash = hashName(path, 0)
    const holder = this.#changes.get(hash)
    return holder === undefined || holder[0] === path ? hash : path
  }
}

function childrenOf({ children }: Node): Iterator<Node, undefined> {
  return children?.values() ?? [].values()
}
