/**
 * A subtree of the store as nested folders, by which names are looked up part by part.
 *
 * Owns: taking in what a view tells, in whole or event by event. Pure. Leaves to others: where views come from (`subtree.ts`).
 */
import type { View } from '../../client/follow.ts'

/** A directory. A name is in one of the two maps. */
export interface Folder {
  readonly folders: Map<string, Folder>
  readonly values: Map<string, string>
}

/** A change: the folder in which it happened, by its path below the top, and whether folders came or went. */
export interface Change {
  readonly folder: string
  readonly isStructural: boolean
}

export class KeyTree {
  top: Folder = emptyFolder()
  readonly #cut: number

  /** @param directory the clean path of the top; paths of views begin with it. */
  constructor(directory: string) {
    this.#cut = directory === '/' ? 1 : directory.length + 1
  }

  /** Takes a view. @returns what changed; undefined: anything may have. */
  take({ fresh, nodes, events }: View): readonly Change[] | undefined {
    if (!fresh) {
      return events.map(({ action, node }) => {
        const isGone = action === 'delete' || action === 'compareAndDelete' || action === 'expire'
        const path = (node.key ?? '/').slice(this.#cut)
        return isGone ? this.#remove(path) : this.#put(path, node.dir === true ? undefined : (node.value ?? ''))
      })
    }
    this.top = emptyFolder()
    for (const { path, dir, value } of nodes.values()) {
      const below = path.slice(this.#cut)
      if (below !== '') this.#put(below, dir ? undefined : value)
    }
    return undefined
  }

  /** @param value undefined: a directory. */
  #put(path: string, value: string | undefined): Change {
    if (path === '') return { folder: '', isStructural: false }
    const parts = path.split('/')
    const name = parts.pop() as string
    let isStructural = false
    let folder = this.top
    for (const part of parts) {
      let below = folder.folders.get(part)
      if (below === undefined) {
        below = emptyFolder()
        folder.folders.set(part, below)
        folder.values.delete(part)
        isStructural = true
      }
      folder = below
    }
    if (value !== undefined) {
      isStructural = folder.folders.delete(name) || isStructural
      folder.values.set(name, value)
    } else if (!folder.folders.has(name)) {
      folder.values.delete(name)
      folder.folders.set(name, emptyFolder())
      isStructural = true
    }
    return { folder: parts.join('/'), isStructural }
  }

  #remove(path: string): Change {
    const parts = path.split('/')
    const name = parts.pop() as string
    const change = { folder: parts.join('/'), isStructural: true }
    if (path === '') this.top = emptyFolder()
    let folder: Folder | undefined = this.top
    for (const part of parts) folder = folder?.folders.get(part)
    if (folder === undefined || folder.folders.delete(name)) return change
    folder.values.delete(name)
    return { ...change, isStructural: path === '' }
  }
}

export function emptyFolder(): Folder {
  return { folders: new Map(), values: new Map() }
}
