/**
 * Looks up SkyDNS records below labels that start with an underscore, such as `_http._tcp.skydns.local`.
 *
 * The store hides such keys from watches on a parent directory, and does not report the directories that it creates on the path to them
 * either. So both are read on demand, with a limit on concurrent reads.
 */

import type { ReadBudget } from '../../catalog/read-budget.ts'
import type { DirectoryReader, SkydnsEntry, SkydnsSource } from './dns-store.ts'
import { type NameMatch, NO_ENDPOINTS, UNKNOWN } from './endpoint.ts'
import { findSkydns, SKYDNS, type SkyFolder } from './skydns.ts'

/** Any client can query unknown names, and each such query costs a read from the store. */
const CONCURRENT_READS_MAX = 16

type LookupResult = NameMatch | undefined

export class HiddenSkydns {
  readonly #source: () => SkydnsSource
  readonly #ttl: number
  #readsInFlight = 0

  /** @param ttl The default TTL of records, in seconds. */
  constructor(source: () => SkydnsSource, ttl: number) {
    this.#source = source
    this.#ttl = ttl
  }

  /**
   * @param labels The labels of the full name, in lower case.
   * @returns Undefined if the name does not exist.
   */
  find(labels: readonly string[], budget?: ReadBudget): LookupResult | Promise<LookupResult> {
    const parts = labels.toReversed()
    // A label may have any byte, and must not lead to other keys.
    if (parts.some((part) => !/^([\w-]+|\*)$/.test(part))) return undefined
    const depth = parts.findLastIndex((part) => part.startsWith('_')) + 1
    if (depth === 0) return this.#findAncestor(parts, this.#knownDepth(parts) + 1)
    if (this.#readsInFlight >= CONCURRENT_READS_MAX) return UNKNOWN
    const { hidden } = this.#source()
    const segments = parts.slice(0, depth)
    return this.#read(hidden, segments, (entry) => {
      const found = entry === undefined ? undefined : findSkydns(treeWith(segments, entry), labels, this.#ttl, budget)
      if (found !== undefined) return { ...found, refresh: () => hidden.refresh(pathOf(segments)) }
      // A hidden directory may also contain subdirectories that were created only for hidden keys.
      return entry === undefined || depth === parts.length ? undefined : this.#findAncestor(parts, parts.length)
    })
  }

  /** Descends one directory at a time. So if SkyDNS is not in use, one cached read covers all nonexistent names. */
  #findAncestor(parts: readonly string[], depth: number): LookupResult | Promise<LookupResult> {
    if (depth > parts.length) return NO_ENDPOINTS
    if (this.#readsInFlight >= CONCURRENT_READS_MAX) return undefined
    return this.#read(this.#source().ancestors, parts.slice(0, depth), (entry) =>
      typeof entry === 'object' ? this.#findAncestor(parts, depth + 1) : undefined,
    )
  }

  #knownDepth(parts: readonly string[]): number {
    let folder: SkyFolder | undefined = this.#source().top
    const unknown = parts.findIndex((part) => {
      folder = folder?.folders.get(part)
      return folder === undefined
    })
    return unknown < 0 ? parts.length : unknown
  }

  #read(
    directories: DirectoryReader,
    segments: readonly string[],
    then: (entry: SkydnsEntry) => LookupResult | Promise<LookupResult>,
  ): LookupResult | Promise<LookupResult> {
    const entry = directories.read(pathOf(segments))
    if (!(entry instanceof Promise)) return then(entry)
    this.#readsInFlight += 1
    return entry.then((late) => {
      this.#readsInFlight -= 1
      return then(late)
    })
  }
}

function pathOf(segments: readonly string[]): string {
  return `${SKYDNS}/${segments.join('/')}`
}

/** Builds a tree that contains only this entry. */
function treeWith(segments: readonly string[], entry: SkyFolder | string): SkyFolder {
  return segments.reduceRight<SkyFolder | string>(
    (below, part) =>
      typeof below === 'string'
        ? { folders: new Map(), values: new Map([[part, below]]) }
        : { folders: new Map([[part, below]]), values: new Map() },
    entry,
  ) as SkyFolder
}
