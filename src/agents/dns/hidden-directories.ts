/**
 * A cache of hidden SkyDNS directories such as `_tcp`. A watch on a parent reports neither their existence nor their changes.
 *
 * A directory is read on the first query, and reloaded periodically while it is being queried.
 */

import { isDeepStrictEqual } from 'node:util'
import { isForbidden } from '../../client/errors.ts'
import { isNotFoundError, type Keys } from '../../client/keys/keys.ts'
import type { NodeJson } from '../../client/keys/node.ts'
import { emptyViewDirectory, type ViewDirectory } from '../../client/watch/view-directories.ts'
import type { StateCache } from '../state-cache.ts'
import type { DirectoryReader, SkydnsEntry } from './dns-store.ts'

const REFRESH_AFTER_MS_DEFAULT = 10_000
/** How long a query waits for a read. After that it is answered without the directory. */
const READ_MS_MAX = 1_000

interface CachedDirectory {
  entry: SkydnsEntry
  /** Undefined until the first read has finished. */
  readAtMs?: number
  loading?: Promise<SkydnsEntry> | undefined
}

export interface HiddenDirectoriesOptions {
  readonly client: Keys
  readonly signal: AbortSignal
  readonly cache?: StateCache | undefined
  /** Called when a read returns different values than before. */
  readonly onChange: () => void
  /** Caches only whether a directory exists, and not its contents. */
  readonly isShallow?: boolean
  /** The age at which a directory is reloaded in the background. Defaults to 10 s. */
  readonly refreshAfterMs?: number
  /** The most directories cached. The oldest is evicted first. Unlimited by default. */
  readonly cachedMax?: number
}

export class HiddenDirectories implements DirectoryReader {
  readonly #options: HiddenDirectoriesOptions
  readonly #directories = new Map<string, CachedDirectory>()

  constructor(options: HiddenDirectoriesOptions) {
    this.#options = options
  }

  /** Returns the contents of a path, synchronously if they are cached. Never rejects. */
  read(path: string): SkydnsEntry | Promise<SkydnsEntry> {
    const cached = this.#getOrCreate(path)
    if (cached.readAtMs === undefined) return this.#load(path, cached)
    this.refresh(path)
    return cached.entry
  }

  /** Reloads a directory in the background if the cached copy is stale. */
  refresh(path: string): void {
    const cached = this.#directories.get(path)
    const { refreshAfterMs = REFRESH_AFTER_MS_DEFAULT } = this.#options
    if (cached?.readAtMs !== undefined && performance.now() - cached.readAtMs > refreshAfterMs)
      void this.#load(path, cached)
  }

  clear(): void {
    for (const path of this.#directories.keys()) this.#evict(path)
  }

  #cacheKey(path: string): string {
    return `${this.#options.isShallow === true ? 'shallow' : 'hidden'} ${path}`
  }

  #evict(path: string): void {
    this.#directories.delete(path)
    this.#options.cache?.set(this.#cacheKey(path), undefined)
  }

  #getOrCreate(path: string): CachedDirectory {
    let cached = this.#directories.get(path)
    if (cached === undefined) {
      cached = { entry: this.#options.cache?.get<SkydnsEntry>(this.#cacheKey(path)) }
      this.#directories.set(path, cached)
      const [oldest = path] = this.#directories.keys()
      if (this.#directories.size > (this.#options.cachedMax ?? Infinity)) this.#evict(oldest)
    }
    return cached
  }

  #load(path: string, cached: CachedDirectory): Promise<SkydnsEntry> {
    cached.loading ??= this.#fetch(path, cached.readAtMs !== undefined).then((read) => {
      cached.readAtMs = performance.now()
      cached.loading = undefined
      if (read === undefined || isDeepStrictEqual(read.entry, cached.entry)) return cached.entry
      cached.entry = read.entry
      if (this.#directories.get(path) === cached) this.#options.cache?.set(this.#cacheKey(path), read.entry)
      this.#options.onChange()
      return read.entry
    })
    return cached.loading
  }

  /** Returns undefined if the store does not respond in time. A path that we may not read is treated as nonexistent. */
  async #fetch(path: string, quorum: boolean): Promise<{ readonly entry: SkydnsEntry } | undefined> {
    const { client, signal, isShallow = false } = this.#options
    try {
      const deadline = AbortSignal.any([signal, AbortSignal.timeout(READ_MS_MAX)])
      const { node } = await client.get(path, { signal: deadline, quorum, recursive: !isShallow })
      return { entry: entryOf(isShallow ? { ...node, nodes: [] } : node) }
    } catch (error) {
      return isNotFoundError(error) || isForbidden(error) ? { entry: undefined } : undefined
    }
  }
}

function entryOf({ dir, value = '', nodes = [] }: NodeJson): ViewDirectory | string {
  if (dir !== true) return value
  const folder = emptyViewDirectory()
  for (const node of nodes) {
    const name = node.key?.slice(node.key.lastIndexOf('/') + 1) ?? ''
    const entry = entryOf(node)
    if (typeof entry === 'string') folder.values.set(name, entry)
    else folder.subdirectories.set(name, entry)
  }
  return folder
}
