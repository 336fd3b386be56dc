/**
 * The keys that a dump names.
 *
 * Owns: what a path may be, and that none is named twice or as both a value and a directory.
 */
import { Budget, PATH_CHARS_MAX, refuseLongName, tooMany } from './bounds.ts'
import { LineError } from './errors.ts'

export interface Entry {
  /** Undefined: a directory. */
  readonly value: string | undefined
  /** Seconds. Only dumps of a store have them. */
  readonly ttl?: number | undefined
}

export class Entries {
  /** By path, with a slash in front. Each directory comes before what is in it. */
  readonly all = new Map<string, Entry>()
  readonly #budget = new Budget()
  #pathChars = 0

  /** @throws LineError */
  add(key: string, entry: Entry): void {
    refuseLongName(key, undefined)
    const parts = key.replace(/^\/|\/$/g, '').split('/')
    if (parts.some((part) => part === '' || part === '.' || part === '..' || !part.isWellFormed()))
      throw new LineError(undefined, `"${key}" cannot be a key: a name in it is empty, "." or "..", or is no text`)
    let path = ''
    for (const [at, part] of parts.entries()) {
      path += `/${part}`
      this.#put(path, at === parts.length - 1 ? entry : { value: undefined }, at + 1)
    }
  }

  #put(path: string, entry: Entry, depth: number): void {
    const before = this.all.get(path)
    if (before === undefined) {
      this.#budget.spend(undefined, depth, entry.value)
      this.#pathChars += path.length
      if (this.#pathChars > PATH_CHARS_MAX)
        throw tooMany(undefined, PATH_CHARS_MAX, 'characters in the paths of all keys')
      this.all.set(path, entry)
    } else if (before.value !== undefined || entry.value !== undefined) {
      const problem =
        before.value === undefined || entry.value === undefined ? 'is both a value and a directory' : 'is there twice'
      throw new LineError(undefined, `"${path.slice(1)}" ${problem}`)
    }
  }
}
