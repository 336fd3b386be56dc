/**
 * Collects the keys of a dump. It rejects invalid paths, duplicates, and paths that are both a value and a directory.
 */

import { LineError } from './errors.ts'
import { checkNameLength, DocumentBudget, PATH_CHARS_MAX, tooManyError } from './limits.ts'

export interface KeyEntry {
  /** Undefined for a directory. */
  readonly value: string | undefined
  /** In seconds. Only dumps of a store have TTLs. */
  readonly ttl?: number | undefined
}

export class KeyEntries {
  /** Keyed by path, with a leading slash. Each directory comes before its contents. */
  readonly byPath = new Map<string, KeyEntry>()
  readonly #budget = new DocumentBudget()
  #pathChars = 0

  /** @throws LineError */
  add(key: string, entry: KeyEntry): void {
    checkNameLength(key, undefined)
    const parts = key.replace(/^\/|\/$/g, '').split('/')
    if (parts.some((part) => part === '' || part === '.' || part === '..' || !part.isWellFormed()))
      throw new LineError(undefined, `"${key}" cannot be a key: a name in it is empty, "." or "..", or is no text`)
    let path = ''
    for (const [at, part] of parts.entries()) {
      path += `/${part}`
      this.#put(path, at === parts.length - 1 ? entry : { value: undefined }, at + 1)
    }
  }

  #put(path: string, entry: KeyEntry, depth: number): void {
    const existing = this.byPath.get(path)
    if (existing === undefined) {
      this.#budget.countNode(undefined, depth, entry.value)
      this.#pathChars += path.length
      if (this.#pathChars > PATH_CHARS_MAX)
        throw tooManyError(undefined, PATH_CHARS_MAX, 'characters in the paths of all keys')
      this.byPath.set(path, entry)
    } else if (existing.value !== undefined || entry.value !== undefined) {
      const problem =
        existing.value === undefined || entry.value === undefined ? 'is both a value and a directory' : 'is there twice'
      throw new LineError(undefined, `"${path.slice(1)}" ${problem}`)
    }
  }
}
