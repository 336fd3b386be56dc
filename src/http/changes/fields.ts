/**
 * The fields of a JSON object or of a query, each of its type.
 *
 * Owns: the words for one that is wrong or unknown. A misspelt condition must not pass for none.
 */
import { cleanPath } from '../../store/path.ts'
import { exceededKeyLimit } from '../keys/key-limits.ts'
import type { HttpLimits } from '../limits.ts'
import { invalidField, type Refused } from './refused.ts'

export class Fields {
  readonly #values: Readonly<Record<string, unknown>>
  readonly #where: string

  /** @param where Names the object in errors: `changes[2]`. @throws Refused */
  constructor(value: unknown, where: string, known: readonly string[]) {
    this.#where = where
    if (typeof value !== 'object' || value === null || Array.isArray(value)) throw this.wrong('expected an object')
    this.#values = value as Record<string, unknown>
    const unknown = Object.keys(value).find((name) => !known.includes(name))
    if (unknown !== undefined) throw this.wrong(`unknown field "${unknown.slice(0, 40)}"; expected ${known.join(', ')}`)
  }

  /** Numbers and flags are read from their text. Of a name that is repeated the last counts. */
  static ofQuery(query: URLSearchParams, known: readonly string[]): Fields {
    const entries = [...query].map(([name, text]) => [name, name === 'key' ? text : typed(text)])
    return new Fields(Object.fromEntries(entries), 'the query', known)
  }

  wrong(what: string): Refused {
    return invalidField(`${this.#where}: ${what}`)
  }

  text(name: string): string | undefined {
    const value = this.#values[name]
    if (value === undefined) return undefined
    if (typeof value !== 'string') throw this.wrong(`"${name}" must be a string, in quotes`)
    if (!value.isWellFormed()) throw this.wrong(`"${name}" has half of a surrogate pair`)
    return value
  }

  flag(name: string): boolean | undefined {
    const value = this.#values[name]
    if (value === undefined || typeof value === 'boolean') return value
    throw this.wrong(`"${name}" must be true or false`)
  }

  whole(name: string, min = 0, max = Number.MAX_SAFE_INTEGER): number | undefined {
    const value = this.#values[name]
    if (value === undefined) return undefined
    if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return value
    throw this.wrong(
      `"${name}" must be a whole number from ${min}${max === Number.MAX_SAFE_INTEGER ? ' on' : ` to ${max}`}`,
    )
  }

  list(name: string, lengthMax: number): readonly unknown[] {
    const value = this.#values[name] ?? []
    if (!Array.isArray(value)) throw this.wrong(`"${name}" must be an array`)
    if (value.length > lengthMax)
      throw this.wrong(`${value.length} ${name} are too many: at most ${lengthMax} are allowed`)
    return value
  }

  /** The canonical path of `key`, or of the one that is given. */
  path(limits: HttpLimits, key = this.text('key')): string {
    if (key === undefined || key === '') throw this.wrong('"key" is missing')
    const path = cleanPath(key)
    const refusal = exceededKeyLimit('PUT', path, limits)
    if (refusal !== undefined) throw this.wrong(refusal.cause)
    return path
  }
}

function typed(text: string): unknown {
  if (text === 'true' || text === 'false') return text === 'true'
  return /^\d+$/.test(text) ? Number(text) : text
}
