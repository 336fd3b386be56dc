/**
 * The keys that a file names, whatever its format.
 *
 * Owns: what a name may be, that no key is named twice or as both a value and a directory, and how many there may be.
 */
import { LineError } from './errors.ts'

/** A few lines of YAML can stand for billions of keys. */
const ENTRIES_MAX = 200_000
/** As deep as a member lets a key be. */
export const DEPTH_MAX = 256

export interface Entry {
  /** Undefined: a directory. */
  readonly value: string | undefined
  /** Seconds. Only dumps of a store have them. */
  readonly ttl?: number | undefined
}

export class Entries {
  /** By path below the top of the file, with a slash in front. Each directory comes before what is in it. */
  readonly all = new Map<string, Entry>()
  readonly #lines = new Map<string, number | undefined>()

  /** @param names A name may hold slashes, and then stands for several. @throws LineError */
  add(names: readonly string[], entry: Entry, line: number | undefined): void {
    const parts = partsOf(names, line)
    if (entry.value?.isWellFormed() === false) throw new LineError(line, 'the value has half of a surrogate pair')
    let path = ''
    for (const [at, part] of parts.entries()) {
      path += `/${part}`
      this.#put(path, at === parts.length - 1 ? entry : { value: undefined }, line)
    }
  }

  #put(path: string, entry: Entry, line: number | undefined): void {
    const before = this.all.get(path)
    if (before === undefined) {
      if (this.all.size >= ENTRIES_MAX) throw new LineError(line, `there are more than ${ENTRIES_MAX} keys`)
      this.all.set(path, entry)
      this.#lines.set(path, line)
    } else if (before.value !== undefined || entry.value !== undefined) {
      const first = this.#lines.get(path)
      const problem =
        before.value === undefined || entry.value === undefined ? 'is both a value and a directory' : 'is there twice'
      throw new LineError(line, `"${path.slice(1)}" ${problem}${first === undefined ? '' : `; see line ${first}`}`)
    }
  }
}

function partsOf(names: readonly string[], line: number | undefined): readonly string[] {
  const parts = names.flatMap((name) => name.replace(/^\/|\/$/g, '').split('/'))
  if (parts.some((part) => part === '' || part === '.' || part === '..' || !part.isWellFormed())) {
    throw new LineError(line, `"${names.join('/')}" cannot be a key: a name in it is empty, "." or "..", or is no text`)
  }
  if (parts.length > DEPTH_MAX) throw tooDeep(line)
  return parts
}

export function tooDeep(line: number | undefined): LineError {
  return new LineError(line, `keys are nested more than ${DEPTH_MAX} levels deep`)
}

/** Refuses a name that one map has twice, also where both hold maps. */
export function refuseTwice(seen: Map<string, number>, name: string, line: number): void {
  const first = seen.get(name)
  if (first !== undefined) throw new LineError(line, `"${name}" is there twice; see line ${first}`)
  seen.set(name, line)
}
