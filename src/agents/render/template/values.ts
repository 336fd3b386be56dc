/**
 * The values of a template, modelled on Go's: their representation, type names, truthiness and length.
 *
 * An integer is a `bigint` and a float is a `number`, so they stay distinct as in Go. A number from the store is a `Numeral`. Maps are
 * never plain objects, so that no key can reach a prototype. `null` is Go's nil, and `MISSING` is its "no value".
 */
import { isUtf8 } from 'node:buffer'
import { scalar } from '../../../document/node.ts'
import { scalarValue } from '../../../document/scalars.ts'
import { FunctionError } from './errors.ts'
import type { GoTime } from './go-time.ts'
import type { StepBudget } from './steps.ts'

/**
 * A field that does not exist. It tests like nil, but no function converts it to text. Otherwise `toJSON` would write a misspelt field as
 * `null`.
 */
export const MISSING = Symbol('missing')

export type Value =
  | null
  | typeof MISSING
  | boolean
  | bigint
  | number
  | string
  | readonly Value[]
  | ReadonlyMap<string, Value>
  | Struct
  | GoTime
  | Numeral

/** A number from a document or from JSON. It prints as it was written, and arithmetic uses its value. */
export class Numeral {
  readonly text: string
  readonly value: bigint | number

  constructor(text: string) {
    this.text = text
    this.value = scalarValue(scalar('', 'number', text)) as bigint | number
  }

  toString(): string {
    return this.text
  }
}

/** A Go struct, such as a key-value pair or an SRV record. */
export class Struct {
  readonly typeName: string
  readonly fields: ReadonlyMap<string, Value>
  /** Go returns this struct by pointer, so it prints with a `&`. */
  readonly pointer: boolean

  constructor(typeName: string, fields: Readonly<Record<string, Value>>, pointer = false) {
    this.typeName = typeName
    this.fields = new Map(Object.entries(fields))
    this.pointer = pointer
  }
}

/** A map of a document, which keeps the order of its file. */
export class OrderedMap extends Map<string, Value> {}

export function isNil(value: Value): value is null | typeof MISSING {
  return value === null || value === MISSING
}

export function isList(value: Value): value is readonly Value[] {
  return Array.isArray(value)
}

export function isMap(value: Value): value is ReadonlyMap<string, Value> {
  return value instanceof Map
}

/** Approximates Go's `%T`. Lists have no declared element type, so it is inferred from their items. */
export function typeName(value: Value): string {
  if (isNil(value)) return '<nil>'
  if (value instanceof Numeral) return typeName(value.value)
  if (typeof value === 'string') return 'string'
  if (typeof value === 'bigint') return 'int'
  if (typeof value === 'number') return 'float64'
  if (typeof value === 'boolean') return 'bool'
  if (isMap(value)) return 'map[string]interface {}'
  if (value instanceof Struct) return `${value.pointer ? '*' : ''}${value.typeName}`
  if (!isList(value)) return 'time.Time'
  const [of = 'interface {}', ...others] = new Set(value.map(typeName))
  return others.length === 0 ? `[]${of}` : '[]interface {}'
}

/** Go's `if`: false, zero, nil and empty values are false. */
export function isTrue(value: Value): boolean {
  if (isNil(value)) return false
  if (value instanceof Numeral) return isTrue(value.value)
  if (typeof value === 'boolean') return value
  if (typeof value === 'bigint') return value !== 0n
  if (typeof value === 'number') return value !== 0
  if (typeof value === 'string' || isList(value)) return value.length > 0
  return isMap(value) ? value.size > 0 : true
}

/** Go's `len`, which counts the bytes of a string. @throws FunctionError if the value has no length. */
export function lengthOf(value: Value, steps: StepBudget): number {
  if (typeof value === 'string') {
    steps.chargeScan(value.length)
    return Buffer.byteLength(value)
  }
  if (isMap(value)) return value.size
  if (isList(value)) return value.length
  throw new FunctionError(isNil(value) ? 'len of nil pointer' : `len of type ${typeName(value)}`)
}

/** Decodes UTF-8. @throws FunctionError for invalid bytes, which decoding would otherwise replace silently. */
export function textOfBytes(bytes: Buffer): string {
  if (!isUtf8(bytes)) throw new FunctionError('the result is not valid UTF-8, and templates write only text')
  return bytes.toString('utf8')
}

/** Keys in the order in which Go ranges over and prints them. */
export function sortedKeys(map: ReadonlyMap<string, Value>, steps: StepBudget): string[] {
  return map instanceof OrderedMap ? [...map.keys()] : sortTexts([...map.keys()], steps)
}

/**
 * Sorts in place. Each text takes part in about log n comparisons. @param steps Omit it if the work is done only once, whatever the
 * template does.
 */
export function sortTexts(texts: string[], steps?: StepBudget): string[] {
  const rounds = Math.log2(texts.length + 1)
  steps?.spend((rounds * texts.length) / 2)
  steps?.chargeScan(rounds * texts.reduce((chars, text) => chars + text.length, 0))
  // JavaScript's own order is much faster.
  return texts.some((text) => HIGH_CODE_UNIT.test(text)) ? texts.sort(compareBytes) : texts.sort()
}

/** Compares by UTF-8 bytes, as Go does. UTF-16 order would put characters beyond the Basic Multilingual Plane before some within it. */
export function compareBytes(a: string, b: string): number {
  // Both orders agree unless both texts have characters from the surrogates upwards.
  if (HIGH_CODE_UNIT.test(a) && HIGH_CODE_UNIT.test(b)) return Buffer.compare(Buffer.from(a), Buffer.from(b))
  return a < b ? -1 : Number(a !== b)
}

const HIGH_CODE_UNIT = /[\ud800-\uffff]/
