/**
 * Records under `/skydns` below names like `_tcp`, as `_http._tcp.skydns.local`: the store hides them from those who follow what is above.
 *
 * Owns: reading their directory when they are asked for, how many such questions may wait. Leaves to others: what records say (`skydns.ts`).
 */
import type { Values } from '../../catalog/instance-list.ts'
import { type Found, UNKNOWN } from './endpoint.ts'
import type { HiddenDirectories } from './hidden.ts'
import { emptyFolder, type Folder } from './key-tree.ts'
import { findSkydns } from './skydns.ts'

/** Anybody can ask for names that nobody has heard of, and each costs the store a reading. */
const READING_MAX = 16

export class HiddenSkydns {
  readonly #directories: HiddenDirectories
  readonly #ttl: number
  #reading = 0

  /** @param ttl of records that do not say theirs. Seconds. */
  constructor(directories: HiddenDirectories, ttl: number) {
    this.#directories = directories
    this.#ttl = ttl
  }

  /** @param labels of the whole name, in lower case. @returns undefined: nothing stands there. */
  find(labels: readonly string[]): Found | undefined | Promise<Found | undefined> {
    const parts = labels.toReversed()
    const hidden = parts.findLastIndex((part) => part.startsWith('_')) + 1
    // A label may have any byte, and must not lead to other keys.
    if (hidden === 0 || parts.some((part) => !/^[\w-]+$/.test(part))) return undefined
    if (this.#reading >= READING_MAX) return UNKNOWN
    const path = `/skydns/${parts.slice(0, hidden).join('/')}`
    const answer = (values: Values): Found | undefined => {
      if (values.size === 0) return undefined
      let folder: Folder = { ...emptyFolder(), values: new Map(values) }
      for (const part of parts.slice(0, hidden).toReversed())
        folder = { ...emptyFolder(), folders: new Map([[part, folder]]) }
      const found = findSkydns(folder, labels, this.#ttl)
      return found === undefined ? undefined : { ...found, refresh: () => this.#directories.refresh(path) }
    }
    const values = this.#directories.read(path)
    if (!(values instanceof Promise)) return answer(values)
    this.#reading += 1
    return values.then((late) => {
      this.#reading -= 1
      return answer(late)
    })
  }
}
