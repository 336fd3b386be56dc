/**
 * The fields of one table of TOML, as confd takes them: names in any letter case, an empty text as none.
 *
 * Owns: types and formats, with a sentence for each that makes no sense; which fields nobody asked for. Leaves to others: what they mean.
 */
import { constants } from 'node:os'
import { DURATION_MAX, parseDuration, parseWait, type Wait } from './duration.ts'
import { RenderError } from './errors.ts'

type Table = Readonly<Record<string, unknown>>

/** Each method throws a RenderError that names file and field. */
export class Fields {
  readonly #name: string
  readonly #fields: Table
  readonly #known = new Set<string>()

  /** @param name The file, for messages. */
  constructor(name: string, fields: Table) {
    this.#name = name
    this.#fields = fields
  }

  text(field: string): string | undefined {
    const value = this.any(field)
    if (value === undefined || value === '') return undefined
    if (typeof value === 'string') return value
    throw wrong(this.#name, `${field} is not a string`)
  }

  required(field: string): string {
    const value = this.text(field)
    if (value === undefined) throw wrong(this.#name, `${field} is missing`)
    return value
  }

  texts(field: string): readonly string[] {
    const value = this.any(field) ?? []
    if (Array.isArray(value) && value.every((one) => typeof one === 'string')) return value
    throw wrong(this.#name, `${field} is not a list of strings`)
  }

  switch(field: string): boolean | undefined {
    const value = this.any(field)
    if (value === undefined || typeof value === 'boolean') return value
    throw wrong(this.#name, `${field} is neither true nor false`)
  }

  /** A user's or group's number; -1 is none, as in confd. */
  number(field: string): number | undefined {
    const value = this.any(field)
    if (value === undefined || value === -1) return undefined
    if (typeof value === 'number' && Number.isInteger(value) && value >= 0) return value
    throw wrong(this.#name, `${field} is not the number of a user or group`)
  }

  mode(field: string): number | undefined {
    const value = this.text(field)
    if (value === undefined) return undefined
    const digits = /^(?:0o?)?([0-7]{3,4})$/.exec(value)?.[1]
    if (digits === undefined) throw wrong(this.#name, `${field} "${value}" is not an octal number like 0644`)
    return Number.parseInt(digits, 8)
  }

  signal(field: string): NodeJS.Signals | undefined {
    const value = this.text(field)
    if (value === undefined) return undefined
    const signal = parseSignal(value)
    if (signal === undefined) throw wrong(this.#name, `${field} "${value}" is not a signal`)
    return signal
  }

  wait(field: string): Wait | undefined {
    const value = this.text(field)
    const wait = value === undefined ? undefined : parseWait(value)
    if (value !== undefined && wait === undefined)
      throw wrong(this.#name, `${field} is "${value}": expected a value like "2s:10s", up to ${DURATION_MAX}`)
    return wait
  }

  duration(field: string): number | undefined {
    const value = this.text(field)
    const ms = value === undefined ? undefined : parseDuration(value)
    if (value !== undefined && !ms)
      throw wrong(this.#name, `${field} is "${value}": expected a duration like "30s", up to ${DURATION_MAX}`)
    return ms
  }

  /** Names that no method was asked for. */
  unknown(): readonly string[] {
    return Object.keys(this.#fields).filter((field) => !this.#known.has(field.toLowerCase()))
  }

  any(field: string): unknown {
    this.#known.add(field)
    return fieldOf(this.#fields, field)
  }
}

/** A field by its name, else by the same name in other letters. @param name In small letters. */
export function fieldOf(table: Table, name: string): unknown {
  if (Object.hasOwn(table, name)) return table[name]
  const other = Object.keys(table).find((one) => one.toLowerCase() === name)
  return other === undefined ? undefined : table[other]
}

/** `HUP`, `SIGHUP`, `hup`; undefined: no signal. */
export function parseSignal(text: string): NodeJS.Signals | undefined {
  const upper = text.toUpperCase()
  const name = upper.startsWith('SIG') ? upper : `SIG${upper}`
  return Object.hasOwn(constants.signals, name) ? (name as NodeJS.Signals) : undefined
}

/** What is wrong with a file. */
export function wrong(name: string, problem: string): RenderError {
  return new RenderError('MUSTER_RENDER_CONFIG', `${name}: ${problem}`)
}
