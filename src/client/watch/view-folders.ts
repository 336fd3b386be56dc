/** Indexes the nodes of a view as a tree of directories, for readers that look up a path segment by segment. */

/** A directory. Each child is in exactly one of the two maps. */
export interface Folder {
  readonly folders: Map<string, Folder>
  readonly values: Map<string, string>
}

export function emptyFolder(): Folder {
  return { folders: new Map(), values: new Map() }
}

export class ViewFolders {
  readonly top = emptyFolder()
  /** How many times a directory was added or removed. */
  reshapes = 0
  readonly #byPath: Map<string, Folder>

  constructor(top: string) {
    this.#byPath = new Map([[top === '/' ? '' : top, this.top]])
  }

  /** Adds or updates a node. A directory must be set before its contents. @param node Undefined removes the node. */
  set(path: string, node: { readonly dir: boolean; readonly value: string } | undefined): void {
    const slash = path.lastIndexOf('/')
    const parent = this.#byPath.get(path.slice(0, slash))
    const name = path.slice(slash + 1)
    if (node?.dir === false) parent?.values.set(name, node.value)
    else parent?.values.delete(name)
    const folder = this.#byPath.get(path)
    if (folder === this.top || (folder !== undefined) === (node?.dir === true)) return
    this.reshapes += 1
    if (folder === undefined) {
      const created = emptyFolder()
      this.#byPath.set(path, created)
      parent?.folders.set(name, created)
    } else {
      this.#byPath.delete(path)
      parent?.folders.delete(name)
    }
  }
}
