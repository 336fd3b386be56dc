/**
 * Reads and validates the fields of a TOML table as confd does: names are case-insensitive, and an empty string counts as absent. It also
 * tracks unknown fields.
 */
import { constants } from 'node:os'
import { type DebounceWait, DURATION_MAX, parseDuration, parseWait } from '../feeds/duration.ts'
import { RenderError } from './errors.ts'

type TomlTable = Readonly<Record<string, unknown>>

/** For an invalid value, each method throws a RenderError that names the file and the field. */
export class TomlFields {
  readonly #name: string
  readonly #fields: TomlTable
  readonly #known = new Set<string>()

  /** @param name The file, for messages. */
  constructor(name: string, fields: TomlTable) {
    this.#name = name
    this.#fields = fields
  }

  text(field: string): string | undefined {
    const value = this.raw(field)
    if (value === undefined || value === '') return undefined
    if (typeof value === 'string') return value
    throw configError(this.#name, `${field} is not a string`)
  }

  required(field: string): string {
    const value = this.text(field)
    if (value === undefined) throw configError(this.#name, `${field} is missing`)
    return value
  }

  textList(field: string): readonly string[] {
    const value = this.raw(field) ?? []
    if (Array.isArray(value) && value.every((one) => typeof one === 'string')) return value
    throw configError(this.#name, `${field} is not a list of strings`)
  }

  boolean(field: string): boolean | undefined {
    const value = this.raw(field)
    if (value === undefined || typeof value === 'boolean') return value
    throw configError(this.#name, `${field} is neither true nor false`)
  }

  /** A user or group id. -1 counts as absent, as in confd. */
  ownerId(field: string): number | undefined {
    const value = this.raw(field)
    if (value === undefined || value === -1) return undefined
    if (typeof value === 'number' && Number.isInteger(value) && value >= 0) return value
    throw configError(this.#name, `${field} is not the number of a user or group`)
  }

  mode(field: string): number | undefined {
    const value = this.text(field)
    if (value === undefined) return undefined
    const digits = /^(?:0o?)?([0-7]{3,4})$/.exec(value)?.[1]
    if (digits === undefined) throw configError(this.#name, `${field} "${value}" is not an octal number like 0644`)
    return Number.parseInt(digits, 8)
  }

  signal(field: string): NodeJS.Signals | undefined {
    const value = this.text(field)
    if (value === undefined) return undefined
    const signal = parseSignal(value)
    if (signal === undefined) throw configError(this.#name, `${field} "${value}" is not a signal`)
    return signal
  }

  debounceWait(field: string): DebounceWait | undefined {
    const value = this.text(field)
    const debounceWait = value === undefined ? undefined : parseWait(value)
    if (value !== undefined && debounceWait === undefined)
      throw configError(this.#name, `${field} is "${value}": expected a value like "2s:10s", up to ${DURATION_MAX}`)
    return debounceWait
  }

  duration(field: string): number | undefined {
    const value = this.text(field)
    const ms = value === undefined ? undefined : parseDuration(value)
    if (value !== undefined && !ms)
      throw configError(this.#name, `${field} is "${value}": expected a duration like "30s", up to ${DURATION_MAX}`)
    return ms
  }

  /** The names of the fields that no method has read. */
  unknownFields(): readonly string[] {
    return Object.keys(this.#fields).filter((field) => !this.#known.has(field.toLowerCase()))
  }

  raw(field: string): unknown {
    this.#known.add(field)
    return fieldOf(this.#fields, field)
  }
}

/** Looks up a field by its exact name, and then case-insensitively. @param name In lower case. */
export function fieldOf(table: TomlTable, name: string): unknown {
  if (Object.hasOwn(table, name)) return table[name]
  const other = Object.keys(table).find((one) => one.toLowerCase() === name)
  return other === undefined ? undefined : table[other]
}

/** Accepts `HUP`, `SIGHUP` or `hup`. Returns undefined if the text names no signal. */
export function parseSignal(text: string): NodeJS.Signals | undefined {
  const upper = text.toUpperCase()
  const name = upper.startsWith('SIG') ? upper : `SIG${upper}`
  return Object.hasOwn(constants.signals, name) ? (name as NodeJS.Signals) : undefined
}

/** An error in the named file. */
export function configError(name: string, problem: string): RenderError {
  return new RenderError('MUSTER_RENDER_CONFIG', `${name}: ${problem}`)
}
