/**
 * The template functions `json` and `jsonArray`, which parse text into values.
 *
 * The cost is charged before `JSON.parse` starts, since it cannot be interrupted.
 */
import { measureJson } from '../../../platform/json-size.ts'
import { CHAR_BYTES, checkDepth, ITEM_BYTES, MAP_BYTES, type RenderBudget } from '../template/budget.ts'
import { FunctionError } from '../template/errors.ts'
import { detachString } from '../template/text-builder.ts'
import { Numeral, type Value } from '../template/values.ts'

/** The same limit as in documents. Parsing and printing a number takes more than linear time. */
const NUMBER_CHARS_MAX = 1000
/** An item exists three times: as V8's parsed value, as its source position, and as a template value. */
const PARSED_ITEM_BYTES = 4 * ITEM_BYTES
const PARSED_ITEM_STEPS = 8
const CHARS_PER_STEP = 16
/** Matches every number that JavaScript might print differently. Requesting the source text of numbers makes parsing several times slower. */
const NON_CANONICAL_NUMBER = /[:,[]\s*-?\d{1,15}[.eE]|\d{16}|-0/

export function parseJson(text: string, kind: 'object' | 'array', budget: RenderBudget): Value {
  charge(text, budget)
  let parsed: unknown
  try {
    parsed = JSON.parse(text, NON_CANONICAL_NUMBER.test(text) ? keepNumerals : undefined)
  } catch (error) {
    // The parser's own message would quote the text.
    throw error instanceof SyntaxError ? new FunctionError('the text is not valid JSON') : error
  }
  if (parsed === null) return kind === 'array' ? [] : new Map()
  const isArray = Array.isArray(parsed)
  if (typeof parsed !== 'object' || parsed instanceof Numeral || isArray !== (kind === 'array')) {
    throw new FunctionError(`the text is not a JSON ${kind}`)
  }
  return fromJson(parsed)
}

function charge(text: string, budget: RenderBudget): void {
  budget.spend(text.length / CHARS_PER_STEP)
  const { values, maps, depth } = measureJson(text)
  checkDepth(depth)
  const items = values + 1
  budget.spend(items * PARSED_ITEM_STEPS)
  budget.requireFreeBytes(items * PARSED_ITEM_BYTES + maps * MAP_BYTES + text.length * CHAR_BYTES)
}

function keepNumerals(_name: string, value: unknown, context?: { readonly source?: string }): unknown {
  if (typeof value !== 'number') return value
  const text = context?.source ?? String(value)
  if (text.length > NUMBER_CHARS_MAX)
    throw new FunctionError(`a number has more than ${NUMBER_CHARS_MAX} characters: store it as a string`)
  return new Numeral(detachString(text))
}

function fromJson(value: unknown): Value {
  if (typeof value === 'number') return new Numeral(String(value))
  if (Array.isArray(value)) return value.map(fromJson)
  if (typeof value !== 'object' || value === null || value instanceof Numeral) return value as Value
  return new Map(Object.entries(value).map(([name, inner]) => [name, fromJson(inner)]))
}
