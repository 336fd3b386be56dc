/**
 * confd's template functions for numbers, lists and maps, and `default`.
 */
import type { RenderBudget } from '../template/budget.ts'
import { FunctionError } from '../template/errors.ts'
import type { TemplateFunction } from '../template/functions.ts'
import { isList, isNil, lengthOf, Struct, type Value } from '../template/values.ts'

/** The most elements that one `seq` may return. */
const SEQ_MAX = 100_000n

type IntegerOperation = (a: bigint, b: bigint) => bigint

export const LIST_FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map<string, TemplateFunction>([
  ['atoi', { parameters: ['string'], argumentCost: 'perCharacter', run: ([text]) => atoi(String(text)) }],
  ['parseBool', { parameters: ['string'], run: ([text]) => parseBool(String(text)) }],
  ['add', arithmetic((a, b) => a + b)],
  ['sub', arithmetic((a, b) => a - b)],
  ['mul', arithmetic((a, b) => a * b)],
  ['div', arithmetic((a, b) => a / checkDivisor(b))],
  ['mod', arithmetic((a, b) => a % checkDivisor(b))],
  ['seq', { parameters: ['int', 'int'], run: ([first, last]) => seq(first as bigint, last as bigint) }],
  [
    'reverse',
    {
      parameters: ['any'],
      argumentCost: 'selfCharged',
      run: ([list = null]) => (isList(list) ? list.toReversed() : list),
    },
  ],
  [
    'sortByLength',
    { parameters: ['strings'], run: ([list = null], budget) => sortByLength(list, (one) => one, budget) },
  ],
  ['sortKVByLength', { parameters: ['any'], run: ([list = null], budget) => sortByLength(list, keyOf, budget) }],
  ['map', { parameters: [], rest: 'any', argumentCost: 'selfCharged', run: makeMap }],
  // Unlike Helm's `default`, this keeps 0, false and "", because those are valid settings.
  [
    'default',
    {
      parameters: ['any', 'any'],
      argumentCost: 'selfCharged',
      run: ([fallback = null, value = null]) => (isNil(value) ? fallback : value),
    },
  ],
])

function arithmetic(operation: IntegerOperation): TemplateFunction {
  return { parameters: ['int', 'int'], run: ([a, b]) => operation(checkInt64(a as bigint), checkInt64(b as bigint)) }
}

/** Go wraps around on overflow. Our results are exact, so this limit on operands keeps them from growing without bound. */
function checkInt64(integer: bigint): bigint {
  if (BigInt.asIntN(64, integer) !== integer) throw new FunctionError('the number does not fit into 64 bits')
  return integer
}

function checkDivisor(number: bigint): bigint {
  if (number === 0n) throw new FunctionError('runtime error: integer divide by zero')
  return number
}

function atoi(text: string): bigint {
  if (!/^[+-]?\d+$/.test(text)) throw new FunctionError('the text is not a whole number')
  // Parsing millions of digits as a BigInt would take seconds, only to reject them.
  return checkInt64(Number.isFinite(Number(text)) ? BigInt(text.replace(/^\+/, '')) : 2n ** 64n)
}

function parseBool(text: string): boolean {
  if (['1', 't', 'T', 'TRUE', 'true', 'True'].includes(text)) return true
  if (['0', 'f', 'F', 'FALSE', 'false', 'False'].includes(text)) return false
  throw new FunctionError('the text is neither true nor false')
}

function seq(first: bigint, last: bigint): Value {
  if (last - first >= SEQ_MAX) throw new FunctionError(`seq of more than ${SEQ_MAX} numbers`)
  return Array.from({ length: last < first ? 0 : Number(last - first) + 1 }, (_, at) => first + BigInt(at))
}

function sortByLength(list: Value, textOf: (value: Value) => Value, budget: RenderBudget): Value {
  if (!isList(list)) throw new FunctionError('expected a list')
  budget.spend((list.length * Math.log2(list.length + 1)) / 4)
  const measured = list.map((item): { item: Value; length: number } => ({
    item,
    length: lengthOf(textOf(item), budget),
  }))
  return measured.sort((a, b) => a.length - b.length).map(({ item }) => item)
}

function keyOf(value: Value): Value {
  const key = value instanceof Struct ? value.fields.get('Key') : undefined
  if (key === undefined) throw new FunctionError('expected a list of keys with their values')
  return key
}

function makeMap(values: readonly Value[], budget: RenderBudget): Value {
  if (values.length % 2 !== 0) throw new FunctionError('invalid map call')
  const map = new Map<string, Value>()
  for (let at = 0; at < values.length; at += 2) {
    const key = values[at]
    if (typeof key !== 'string') throw new FunctionError('map keys must be strings')
    budget.chargeScan(key.length)
    map.set(key, values[at + 1] ?? null)
  }
  return map
}
