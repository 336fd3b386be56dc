/**
 * The built-in functions of Go templates. `and` and `or` short-circuit, so `pipeline.ts` evaluates them.
 */
import type { RenderBudget } from './budget.ts'
import { compareValues, equalsAny } from './compare.ts'
import { FunctionError } from './errors.ts'
import type { TemplateFunction } from './functions.ts'
import { entryOf } from './members.ts'
import { sprint, sprintf, sprintln } from './printf.ts'
import { transformChunks } from './text-builder.ts'
import { isList, isMap, isNil, isTrue, lengthOf, Numeral, textOfBytes, typeName, type Value } from './values.ts'

/** `and` and `or` are defined here only so that their argument count is checked. `pipeline.ts` evaluates them. */
const SHORT_CIRCUIT: TemplateFunction = { parameters: ['any'], rest: 'any', run: (values) => values.at(-1) ?? null }

export const BUILTINS: ReadonlyMap<string, TemplateFunction> = new Map<string, TemplateFunction>([
  ['and', SHORT_CIRCUIT],
  ['or', SHORT_CIRCUIT],
  ['not', { parameters: ['any'], argumentCost: 'selfCharged', run: ([value = null]) => !isTrue(value) }],
  [
    'len',
    {
      parameters: ['any'],
      argumentCost: 'selfCharged',
      run: ([value = null], budget) => BigInt(lengthOf(value, budget)),
    },
  ],
  ['index', { parameters: ['any'], rest: 'any', argumentCost: 'selfCharged', run: indexBuiltin }],
  ['slice', { parameters: ['any'], rest: 'any', argumentCost: 'selfCharged', run: sliceBuiltin }],
  ['print', { parameters: [], rest: 'any', argumentCost: 'selfCharged', run: sprint }],
  ['println', { parameters: [], rest: 'any', argumentCost: 'selfCharged', run: sprintln }],
  ['printf', { parameters: ['string'], rest: 'any', argumentCost: 'selfCharged', run: sprintf }],
  ['html', escapeFunction(escapeHtml)],
  ['js', escapeFunction(escapeJs)],
  ['urlquery', escapeFunction(escapeQuery)],
  ['call', { parameters: ['any'], rest: 'any', run: callBuiltin }],
  ['eq', { parameters: ['any'], rest: 'any', argumentCost: 'selfCharged', run: isEqual }],
  [
    'ne',
    { parameters: ['any', 'any'], argumentCost: 'selfCharged', run: (values, budget) => !isEqual(values, budget) },
  ],
  ['lt', { parameters: ['any', 'any'], run: ([a = null, b = null]) => compareValues(a, b) < 0 }],
  ['le', { parameters: ['any', 'any'], run: ([a = null, b = null]) => compareValues(a, b) <= 0 }],
  ['gt', { parameters: ['any', 'any'], run: ([a = null, b = null]) => compareValues(a, b) > 0 }],
  ['ge', { parameters: ['any', 'any'], run: ([a = null, b = null]) => compareValues(a, b) >= 0 }],
])

function escapeFunction(change: (text: string) => string): TemplateFunction {
  return {
    parameters: [],
    rest: 'any',
    run: (values, budget) => transformChunks(sprint(values, budget), budget, change),
  }
}

function isEqual([first = null, ...others]: readonly Value[], budget: RenderBudget): boolean {
  return equalsAny(first, others, budget)
}

function callBuiltin([value = null]: readonly Value[]): Value {
  throw new FunctionError(isNil(value) ? 'call of nil' : `non-function of type ${typeName(value)}`)
}

function indexBuiltin([value = null, ...keys]: readonly Value[], budget: RenderBudget): Value {
  return keys.reduce((outer, key) => elementOf(outer, key, budget), value)
}

function bytesOf(text: string, budget: RenderBudget): Buffer {
  budget.chargeScan(text.length)
  return Buffer.from(text)
}

function elementOf(value: Value, key: Value, budget: RenderBudget): Value {
  if (isNil(value)) throw new FunctionError('index of untyped nil')
  if (isMap(value)) {
    if (typeof key !== 'string') throw new FunctionError(`value has type ${typeName(key)}; should be string`)
    return entryOf(value, key, budget)
  }
  if (isList(value)) return value[checkedIndex(key, value.length)] ?? null
  if (typeof value === 'string') {
    const bytes = bytesOf(value, budget)
    return BigInt(bytes[checkedIndex(key, bytes.length)] ?? 0)
  }
  throw new FunctionError(`can't index item of type ${typeName(value)}`)
}

function checkedIndex(key: Value, length: number): number {
  const at = indexNumber(key)
  if (at < 0n || at >= BigInt(length)) throw new FunctionError(`index out of range: ${at}`)
  return Number(at)
}

function indexNumber(key: Value): bigint {
  if (key instanceof Numeral) return indexNumber(key.value)
  if (isNil(key)) throw new FunctionError('cannot index slice/array with nil')
  if (typeof key !== 'bigint') throw new FunctionError(`cannot index slice/array with type ${typeName(key)}`)
  return key
}

function sliceBuiltin([value = null, ...bounds]: readonly Value[], budget: RenderBudget): Value {
  if (isNil(value)) throw new FunctionError('slice of untyped nil')
  if (bounds.length > 3) throw new FunctionError(`too many slice indexes: ${bounds.length}`)
  if (typeof value === 'string' && bounds.length === 3) throw new FunctionError('cannot 3-index slice a string')
  if (typeof value !== 'string' && !isList(value))
    throw new FunctionError(`can't slice item of type ${typeName(value)}`)
  const whole = typeof value === 'string' ? bytesOf(value, budget) : value
  const at = bounds.map((bound) => {
    const number = indexNumber(bound)
    if (number < 0n || number > BigInt(whole.length)) throw new FunctionError(`index out of range: ${number}`)
    return Number(number)
  })
  const [from = 0, to = whole.length] = at
  if (from > to) throw new FunctionError(`invalid slice index: ${from} > ${to}`)
  return whole instanceof Buffer ? textOfBytes(whole.subarray(from, to)) : (whole as readonly Value[]).slice(from, to)
}

const HTML_ESCAPES: Readonly<Record<string, string>> = {
  '"': '&#34;',
  "'": '&#39;',
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '\0': '\ufffd',
}

function escapeHtml(text: string): string {
  return text.replace(/["'&<>\0]/g, (char) => HTML_ESCAPES[char] ?? char)
}

const JS_ESCAPES: Readonly<Record<string, string>> = {
  '\\': '\\\\',
  "'": "\\'",
  '"': '\\"',
  '<': '\\u003C',
  '>': '\\u003E',
  '&': '\\u0026',
  '=': '\\u003D',
}

function escapeJs(text: string): string {
  return text.replace(/[\\'"<>&=]|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu, (char) => {
    const named = JS_ESCAPES[char]
    if (named !== undefined) return named
    return `\\u${(char.codePointAt(0) as number).toString(16).toUpperCase().padStart(4, '0')}`
  })
}

function escapeQuery(text: string): string {
  return encodeURIComponent(text.toWellFormed())
    .replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`)
    .replaceAll('%20', '+')
}
