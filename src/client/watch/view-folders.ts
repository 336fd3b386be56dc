/** The nodes of a view by directory, for readers that look names up part by part. */

/** A directory. A name is in one of the two maps. */
export interface Folder {
  readonly folders: Map<string, Folder>
  readonly values: Map<string, string>
}

export function emptyFolder(): Folder {
  return { folders: new Map(), values: new Map() }
}

export class ViewFolders {
  readonly top = emptyFolder()
  /** How often a folder came or went. */
  reshapes = 0
  readonly #byPath: Map<string, Folder>

  constructor(top: string) {
    this.#byPath = new Map([[top === '/' ? '' : top, this.top]])
  }

  /** A directory comes before what is in it. @param node Undefined: it is gone. */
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
      const made = emptyFolder()
      this.#byPath.set(path, made)
      parent?.folders.set(name, made)
    } else {
      this.#byPath.delete(path)
      parent?.folders.delete(name)
    }
  }
}
