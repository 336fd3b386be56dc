/**
 * What a function that templates may call looks like.
 *
 * Owns: the types of parameters, the check of arguments against them, and the price of a call. Leaves to others: the functions.
 */
import { type Budget, CHAR_BYTES } from './budget.ts'
import { FunctionError, noValue } from './errors.ts'
import { detached } from './text-builder.ts'
import { isList, MISSING, Numeral, typeName, type Value } from './values.ts'

/** What a parameter takes. `strings` is a list of nothing but strings. */
export type ParameterType = 'any' | 'int' | 'string' | 'strings' | 'map'

/** A function of a template. */
export interface TemplateFunction {
  readonly parameters: readonly ParameterType[]
  /** Type of any number of further arguments. */
  readonly rest?: ParameterType
  /** How many of the parameters may be left out. */
  readonly optional?: number
  /**
   * How much of its arguments it reads, and pays for before it runs. Without this: all of them, once.
   * `parts`: it only picks from them or hands them on, and charges for what it reads. `closely`: it takes text apart by character.
   */
  readonly reads?: 'parts' | 'closely'
  /** @param budget For work and memory beyond its arguments and its result. @throws FunctionError */
  run(values: readonly Value[], budget: Budget): Value
}

export type FunctionTable = Pick<ReadonlyMap<string, TemplateFunction>, 'get'>

/** For each byte of the arguments of a function that reads closely. */
const CLOSE_READING = { steps: 1 / 8, bytes: 8 }

const GO_NAMES: Readonly<Record<ParameterType, string>> = {
  any: 'interface {}',
  int: 'int',
  string: 'string',
  strings: '[]string',
  map: 'map[string]interface {}',
}

/** Every call goes through here, and pays for its arguments and its result. @throws FunctionError */
export function callFunction(definition: TemplateFunction, values: readonly Value[], budget: Budget): Value {
  let bytes = 0
  let longest = 0
  for (const value of values) {
    if (definition.reads !== 'parts') bytes += budget.sizeOf(value)
    if (typeof value === 'string') longest = Math.max(longest, value.length)
  }
  budget.scan(bytes / CHAR_BYTES)
  if (definition.reads === 'closely') {
    budget.spend(bytes * CLOSE_READING.steps)
    budget.need(bytes * CLOSE_READING.bytes)
  }
  const result = definition.run(values, budget)
  budget.need(budget.sizeOf(result))
  if (typeof result !== 'string' || result.length >= longest) return result
  // It may be a slice, which would keep more in memory than the budget counts.
  budget.scan(result.length)
  return detached(result)
}

/** @throws FunctionError when there are too few or too many. */
export function checkCount(name: string, definition: TemplateFunction, count: number): void {
  const { parameters, rest, optional = 0 } = definition
  const min = parameters.length - optional
  if (count >= min && (count <= parameters.length || rest !== undefined)) return
  const want = rest !== undefined || optional > 0 ? `at least ${min}` : String(min)
  throw new FunctionError(`wrong number of args for ${name}: want ${want} got ${count}`)
}

/** Type of the argument at this place, from 0. */
export function typeAt(definition: TemplateFunction, at: number): ParameterType {
  return definition.parameters[at] ?? definition.rest ?? 'any'
}

/** The value as the parameter takes it. @throws FunctionError when it does not. */
export function checkArgument(value: Value, type: ParameterType): Value {
  switch (type) {
    case 'any':
      return value
    case 'int':
      if (typeof value === 'bigint') return value
      if (value instanceof Numeral) return checkArgument(value.value, type)
      break
    case 'string':
      if (typeof value === 'string') return value
      break
    case 'strings':
      if (value === null) return []
      if (isList(value) && value.every((one) => typeof one === 'string')) return value
      break
    case 'map':
      if (value === null || value instanceof Map) return value
  }
  if (value === MISSING) throw noValue()
  if (value === null) throw new FunctionError(`invalid value; expected ${GO_NAMES[type]}`)
  throw new FunctionError(`wrong type for value; expected ${GO_NAMES[type]}; got ${typeName(value)}`)
}
