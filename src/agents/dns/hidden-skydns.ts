/**
 * Records under `/skydns` below names like `_tcp`, as `_http._tcp.skydns.local`: the store hides them from those who follow what is above.
 * It does not tell of the directories that it makes on the way to them either.
 *
 * Owns: reading both when they are asked for, how many such questions may wait. Leaves to others: what records say (`skydns.ts`).
 */

import type { ReadBudget } from '../../catalog/read-budget.ts'
import type { Directories, Entry, SkydnsSource } from './dns-store.ts'
import { type Found, NOBODY, UNKNOWN } from './endpoint.ts'
import { findSkydns, SKYDNS, type SkyFolder } from './skydns.ts'

/** Anybody can ask for names that nobody has heard of, and each costs the store a reading. */
const READING_MAX = 16

type Answer = Found | undefined

export class HiddenSkydns {
  readonly #source: () => SkydnsSource
  readonly #ttl: number
  #reading = 0

  /** @param ttl of records that do not say theirs. Seconds. */
  constructor(source: () => SkydnsSource, ttl: number) {
    this.#source = source
    this.#ttl = ttl
  }

  /** @param labels of the whole name, in lower case. @returns undefined: nothing stands there. */
  find(labels: readonly string[], budget?: ReadBudget): Answer | Promise<Answer> {
    const parts = labels.toReversed()
    // A label may have any byte, and must not lead to other keys.
    if (parts.some((part) => !/^([\w-]+|\*)$/.test(part))) return undefined
    const depth = parts.findLastIndex((part) => part.startsWith('_')) + 1
    if (depth === 0) return this.#findAbove(parts, this.#knownDepth(parts) + 1)
    if (this.#reading >= READING_MAX) return UNKNOWN
    const { hidden } = this.#source()
    const way = parts.slice(0, depth)
    return this.#read(hidden, way, (entry) => {
      const found = entry === undefined ? undefined : findSkydns(treeWith(way, entry), labels, this.#ttl, budget)
      if (found !== undefined) return { ...found, refresh: () => hidden.refresh(pathOf(way)) }
      // Below a hidden directory too, others are made for hidden keys alone.
      return entry === undefined || depth === parts.length ? undefined : this.#findAbove(parts, parts.length)
    })
  }

  /** Goes down one directory at a time. So where nobody uses SkyDNS, one remembered reading answers for all names that do not exist. */
  #findAbove(parts: readonly string[], depth: number): Answer | Promise<Answer> {
    if (depth > parts.length) return NOBODY
    if (this.#reading >= READING_MAX) return undefined
    return this.#read(this.#source().above, parts.slice(0, depth), (entry) =>
      typeof entry === 'object' ? this.#findAbove(parts, depth + 1) : undefined,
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
    directories: Directories,
    way: readonly string[],
    then: (entry: Entry) => Answer | Promise<Answer>,
  ): Answer | Promise<Answer> {
    const entry = directories.read(pathOf(way))
    if (!(entry instanceof Promise)) return then(entry)
    this.#reading += 1
    return entry.then((late) => {
      this.#reading -= 1
      return then(late)
    })
  }
}

function pathOf(way: readonly string[]): string {
  return `${SKYDNS}/${way.join('/')}`
}

/** A tree that has nothing but this entry. */
function treeWith(way: readonly string[], entry: SkyFolder | string): SkyFolder {
  return way.reduceRight<SkyFolder | string>(
    (below, part) =>
      typeof below === 'string'
        ? { folders: new Map(), values: new Map([[part, below]]) }
        : { folders: new Map([[part, below]]), values: new Map() },
    entry,
  ) as SkyFolder
}
