/**
 * Tracks the hidden paths of a server that never lists them: those that the user names, well-known ones, and those seen in events.
 *
 * A hidden path ends with a name that begins with `_`. Its contents are listed only when that path itself is requested.
 */

/** Hidden paths that software of the etcd v2 era used. */
export const WELL_KNOWN_HIDDEN: readonly string[] = ['/_etcd', '/_coreos.com']

/** Far more than any realistic cluster has. Further paths are not followed, and `droppedCount` counts them. */
const PATHS_MAX = 10_000

/** The hidden paths known so far. */
export class HiddenPaths {
  readonly #root: string
  readonly #paths = new Set<string>()
  /** The cached result of `toListSeparately`. It is reset when a path is added. */
  #toList: readonly string[] | undefined
  #droppedCount = 0

  /** @param root Only paths below this one are tracked. */
  constructor(initialPaths: readonly string[], root: string) {
    this.#root = root
    for (const path of initialPaths) this.#add(path)
  }

  /** In the order of discovery. */
  get all(): readonly string[] {
    return [...this.#paths]
  }

  /** The paths that need their own listing. A path that appears in the listing of another is left out. */
  get toListSeparately(): readonly string[] {
    this.#toList ??= this.all.filter((hiddenPath) => !this.#isListedByAncestor(hiddenPath))
    return this.#toList
  }

  /** The number of paths dropped because of `PATHS_MAX`. */
  get droppedCount(): number {
    return this.#droppedCount
  }

  /** Records the hidden paths that lead to this key. Returns true if any of them is new. */
  observe(path: string): boolean {
    let isNew = false
    for (let at = path.indexOf('/_', this.#root === '/' ? 0 : this.#root.length); at >= 0;) {
      const end = path.indexOf('/', at + 1)
      const hiddenPath = end < 0 ? path : path.slice(0, end)
      if (this.#add(hiddenPath)) isNew = true
      at = end < 0 ? -1 : path.indexOf('/_', end)
    }
    return isNew
  }

  #isListedByAncestor(hiddenPath: string): boolean {
    for (let at = hiddenPath.lastIndexOf('/'); at >= 0 && !hiddenPath.startsWith('/_', at);) {
      const above = hiddenPath.slice(0, at) || '/'
      if (above === this.#root || this.#paths.has(above)) return true
      at = at === 0 ? -1 : hiddenPath.lastIndexOf('/', at - 1)
    }
    return false
  }

  #add(hiddenPath: string): boolean {
    if (this.#paths.has(hiddenPath) || !isWithin(this.#root, hiddenPath)) return false
    if (this.#paths.size >= PATHS_MAX) {
      this.#droppedCount += 1
      return false
    }
    this.#paths.add(hiddenPath)
    this.#toList = undefined
    return true
  }
}

function isWithin(root: string, path: string): boolean {
  return root === '/' || path.startsWith(`${root}/`)
}
