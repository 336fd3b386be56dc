/**
 * Hidden directories of SkyDNS, as `_tcp`: no watch above them tells what happens in them, or that they exist.
 *
 * Owns: reading them at the first question, and now and then while they are asked for. Leaves to others: which directories, what the values mean.
 */

import { isDeepStrictEqual } from 'node:util'
import { isForbidden } from '../../client/errors.ts'
import { isNotFoundError, type Keys } from '../../client/keys/keys.ts'
import type { NodeJson } from '../../client/keys/node.ts'
import { emptyFolder, type Folder } from '../../client/watch/view-folders.ts'
import type { StateCache } from '../state-cache.ts'
import type { Directories, Entry } from './dns-store.ts'

const FRESH_MS_DEFAULT = 10_000
/** An answer waits for a reading no longer; then it goes without. Milliseconds. */
const READ_MS_MAX = 1_000

interface Kept {
  entry: Entry
  /** Undefined: the first reading has not ended. */
  readAtMs?: number
  reading?: Promise<Entry> | undefined
}

export interface HiddenOptions {
  readonly client: Keys
  readonly signal: AbortSignal
  readonly cache?: StateCache | undefined
  /** Values are others than before. */
  readonly onChange: () => void
  /** Only whether a directory is there is kept, and nothing of what is in it. */
  readonly isShallow?: boolean
  /** What is older is read again behind an answer. Milliseconds; 10 s. */
  readonly freshMs?: number
  /** Directories that are remembered; the oldest goes first. All when missing. */
  readonly keptMax?: number
}

export class HiddenDirectories implements Directories {
  readonly #options: HiddenOptions
  readonly #kept = new Map<string, Kept>()

  constructor(options: HiddenOptions) {
    this.#options = options
  }

  /** What stands at a path, at once where it is known. Never rejects. */
  read(path: string): Entry | Promise<Entry> {
    const kept = this.#of(path)
    if (kept.readAtMs === undefined) return this.#load(path, kept)
    this.refresh(path)
    return kept.entry
  }

  /** Has a directory read again, if that was long ago. */
  refresh(path: string): void {
    const kept = this.#kept.get(path)
    const { freshMs = FRESH_MS_DEFAULT } = this.#options
    if (kept?.readAtMs !== undefined && performance.now() - kept.readAtMs > freshMs) void this.#load(path, kept)
  }

  clear(): void {
    for (const path of this.#kept.keys()) this.#forget(path)
  }

  #cacheKey(path: string): string {
    return `${this.#options.isShallow === true ? 'shallow' : 'hidden'} ${path}`
  }

  #forget(path: string): void {
    this.#kept.delete(path)
    this.#options.cache?.set(this.#cacheKey(path), undefined)
  }

  #of(path: string): Kept {
    let kept = this.#kept.get(path)
    if (kept === undefined) {
      kept = { entry: this.#options.cache?.get<Entry>(this.#cacheKey(path)) }
      this.#kept.set(path, kept)
      const [oldest = path] = this.#kept.keys()
      if (this.#kept.size > (this.#options.keptMax ?? Infinity)) this.#forget(oldest)
    }
    return kept
  }

  #load(path: string, kept: Kept): Promise<Entry> {
    kept.reading ??= this.#ask(path, kept.readAtMs !== undefined).then((read) => {
      kept.readAtMs = performance.now()
      kept.reading = undefined
      if (read === undefined || isDeepStrictEqual(read.entry, kept.entry)) return kept.entry
      kept.entry = read.entry
      if (this.#kept.get(path) === kept) this.#options.cache?.set(this.#cacheKey(path), read.entry)
      this.#options.onChange()
      return read.entry
    })
    return kept.reading
  }

  /** @returns undefined: nobody answers in time. What we may not read is not there. */
  async #ask(path: string, quorum: boolean): Promise<{ readonly entry: Entry } | undefined> {
    const { client, signal, isShallow = false } = this.#options
    try {
      const soon = AbortSignal.any([signal, AbortSignal.timeout(READ_MS_MAX)])
      const { node } = await client.get(path, { signal: soon, quorum, recursive: !isShallow })
      return { entry: entryOf(isShallow ? { ...node, nodes: [] } : node) }
    } catch (error) {
      return isNotFoundError(error) || isForbidden(error) ? { entry: undefined } : undefined
    }
  }
}

function entryOf({ dir, value = '', nodes = [] }: NodeJson): Folder | string {
  if (dir !== true) return value
  const folder = emptyFolder()
  for (const node of nodes) {
    const name = node.key?.slice(node.key.lastIndexOf('/') + 1) ?? ''
    const entry = entryOf(node)
    if (typeof entry === 'string') folder.values.set(name, entry)
    else folder.folders.set(name, entry)
  }
  return folder
}
