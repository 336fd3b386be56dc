/**
 * The interface for reading a whole tree of keys from a server or a file, and the mapping of source paths to target paths.
 *
 * `live-tree.ts` and `file-tree.ts` implement the interface.
 */
import type { ListedNode } from '../../client/keys/listing-parser.ts'

/** A node in a transfer. Its path is that of the target, and is never the root. */
export type TreeNode = ListedNode

/** The listing of a tree at approximately one moment. */
export interface TreeListing {
  /** The store index from which changes must be followed to miss none. 0 if it is unknown. */
  readonly index: number
  readonly clusterId: string
  /** Each directory comes before its contents. */
  readonly nodes: AsyncIterable<readonly TreeNode[]>
}

export interface ReadableTree {
  /** @throws ClientError or TransferError if the tree cannot be read completely. Iterating over the nodes may throw these too. */
  list(signal?: AbortSignal): Promise<TreeListing>
}

/** Maps the subtree at `from` to `to`. Both are normalized paths, and `/` is the whole tree. */
export class PathMap {
  readonly from: string
  readonly to: string

  constructor(from: string, to: string) {
    this.from = from
    this.to = to
  }

  /** Whether the whole tree is copied with unchanged paths. */
  get isWhole(): boolean {
    return this.from === '/' && this.to === '/'
  }

  /** Maps a source path to the target. Returns undefined if it is outside the subtree. */
  toTarget(path: string): string | undefined {
    return rebase(path, this.from, this.to)
  }

  /** The inverse of `toTarget`. */
  toSource(path: string): string | undefined {
    return rebase(path, this.to, this.from)
  }
}

function rebase(path: string, from: string, to: string): string | undefined {
  if (from === to && from === '/') return path
  if (path === from) return to
  const base = from === '/' ? '' : from
  if (!path.startsWith(`${base}/`)) return undefined
  return (to === '/' ? '' : to) + path.slice(base.length)
}
