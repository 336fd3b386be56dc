/**
 * Compiles a role's key patterns for fast matching, which every request of a user or guest needs. Pure.
 */

/** Key patterns. Null means that the list was never set, which clients can distinguish from an empty list. */
export type KeyPatterns = readonly string[] | null

const STAR = 42

/** A compiled list of patterns. Matching allocates no strings, and takes about as long for thousands of patterns as for a few. */
export class PatternSet {
  /** Patterns that match exactly one key. */
  readonly #keys = new Set<string>()
  /**
   * The prefixes of the wildcard patterns, sorted. Invariant: no prefix starts with another. So the only prefix that can match a key is the
   * last one that does not sort after the key.
   */
  readonly #prefixes: readonly string[]

  constructor(patterns: KeyPatterns) {
    const prefixes: string[] = []
    for (const pattern of patterns ?? []) {
      if (pattern.charCodeAt(pattern.length - 1) === STAR) prefixes.push(pattern.slice(0, -1))
      // An empty pattern matches nothing (etcd crashes on it).
      else if (pattern !== '') this.#keys.add(pattern)
    }
    const minimal: string[] = []
    for (const prefix of prefixes.sort()) {
      const last = minimal.at(-1)
      if (last === undefined || !prefix.startsWith(last)) minimal.push(prefix)
    }
    this.#prefixes = minimal
  }

  /**
   * Whether any pattern matches a key. A pattern that ends in `*` matches by prefix, and a `*` elsewhere is literal. Any other pattern
   * matches exactly.
   */
  covers(key: string): boolean {
    // Check prefixes first, because a Set lookup makes V8 copy the key into its string table.
    return this.coversSubtree(key) || this.#keys.has(key)
  }

  /** Whether a pattern matches a key and everything below it. Only a pattern that ends in `*` can. */
  coversSubtree(key: string): boolean {
    const prefixes = this.#prefixes
    let low = 0
    let high = prefixes.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((prefixes[middle] as string) <= key) low = middle + 1
      else high = middle
    }
    return low > 0 && key.startsWith(prefixes[low - 1] as string)
  }
}
