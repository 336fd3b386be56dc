/**
 * Looks up SkyDNS records below labels that start with an underscore, such as `_http._tcp.skydns.local`.
 *
 * The store hides such keys from watches on a parent directory, and does not report the directories that it creates on the path to them
 * either. So both are read on demand, with a limit on concurrent reads.
 */

import type { ReadBudget } from '../../catalog/read-budget.ts'
import type { DirectoryReader, SkydnsEntry, SkydnsSource } from './dns-store.ts'
import { INDETERMINATE, type NameMatch, NO_ENDPOINTS } from './endpoint.ts'
import { findSkydns, SKYDNS_DIRECTORY, type SkydnsDirectory } from './skydns.ts'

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
    // A label may contain any byte. Reject characters such as `/`, which would address other keys.
    if (parts.some((part) => !/^([\w-]+|\*)$/.test(part))) return undefined
    const depth = parts.findLastIndex((part) => part.startsWith('_')) + 1
    if (depth === 0) return this.#findAncestor(parts, this.#knownDepth(parts) + 1)
    if (this.#readsInFlight >= CONCURRENT_READS_MAX) return INDETERMINATE
    const { hiddenDirectories } = this.#source()
    const segments = parts.slice(0, depth)
    return this.#read(hiddenDirectories, segments, (entry) => {
      const found = entry === undefined ? undefined : findSkydns(treeWith(segments, entry), labels, this.#ttl, budget)
      if (found !== undefined) return { ...found, refresh: () => hiddenDirectories.refresh(pathOf(segments)) }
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
    let folder: SkydnsDirectory | undefined = this.#source().top
    const firstMissing = parts.findIndex((part) => {
      folder = folder?.subdirectories.get(part)
      return folder === undefined
    })
    return firstMissing < 0 ? parts.length : firstMissing
  }

  #read(
    directories: DirectoryReader,
    segments: readonly string[],
    onEntry: (entry: SkydnsEntry) => LookupResult | Promise<LookupResult>,
  ): LookupResult | Promise<LookupResult> {
    const entry = directories.read(pathOf(segments))
    if (!(entry instanceof Promise)) return onEntry(entry)
    this.#readsInFlight += 1
    return entry.then((loaded) => {
      this.#readsInFlight -= 1
      return onEntry(loaded)
    })
  }
}

function pathOf(segments: readonly string[]): string {
  return `${SKYDNS_DIRECTORY}/${segments.join('/')}`
}

/** Builds a tree that contains only this entry. */
function treeWith(segments: readonly string[], entry: SkydnsDirectory | string): SkydnsDirectory {
  return segments.reduceRight<SkydnsDirectory | string>(
    (below, part) =>
      typeof below === 'string'
        ? { subdirectories: new Map(), values: new Map([[part, below]]) }
        : { subdirectories: new Map([[part, below]]), values: new Map() },
    entry,
  ) as SkydnsDirectory
}
