/** Indexes the nodes of a view as a tree of directories, for readers that look up a path segment by segment. */

/** A directory. Each child is in exactly one of the two maps. */
export interface ViewDirectory {
  readonly subdirectories: Map<string, ViewDirectory>
  readonly values: Map<string, string>
}

export function emptyViewDirectory(): ViewDirectory {
  return { subdirectories: new Map(), values: new Map() }
}

export class ViewDirectoryTree {
  readonly root = emptyViewDirectory()
  /** How many times a directory was added or removed. */
  structureChanges = 0
  readonly #byPath: Map<string, ViewDirectory>

  constructor(root: string) {
    this.#byPath = new Map([[root === '/' ? '' : root, this.root]])
  }

  /** Adds or updates a node. A directory must be set before its contents. @param node Undefined removes the node. */
  set(path: string, node: { readonly dir: boolean; readonly value: string } | undefined): void {
    const slash = path.lastIndexOf('/')
    const parent = this.#byPath.get(path.slice(0, slash))
    const name = path.slice(slash + 1)
    if (node?.dir === false) parent?.values.set(name, node.value)
    else parent?.values.delete(name)
    const directory = this.#byPath.get(path)
    if (directory === this.root || (directory !== undefined) === (node?.dir === true)) return
    this.structureChanges += 1
    if (directory === undefined) {
      const created = emptyViewDirectory()
      this.#byPath.set(path, created)
      parent?.subdirectories.set(name, created)
    } else {
      this.#byPath.delete(path)
      parent?.subdirectories.delete(name)
    }
  }
}
