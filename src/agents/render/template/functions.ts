/**
 * The interface of template functions. This file checks arguments against parameter types, and charges the budget for each call.
 */
import { CHAR_BYTES, type RenderBudget } from './budget.ts'
import { FunctionError, noValueError } from './errors.ts'
import { detachString } from './text-builder.ts'
import { isList, MISSING, Numeral, typeName, type Value } from './values.ts'

/** The type of a parameter. `strings` is a list that contains only strings. */
export type ParameterType = 'any' | 'int' | 'string' | 'strings' | 'map'

/** A function that templates may call. */
export interface TemplateFunction {
  readonly parameters: readonly ParameterType[]
  /** The type of any further arguments. */
  readonly rest?: ParameterType
  /** How many of the parameters may be left out. */
  readonly optional?: number
  /**
   * Determines what is charged for the arguments before the function runs. The default is one pass over all of them.
   * `selfCharged`: the function only selects from them or passes them on, and itself charges for what it reads. `perCharacter`: it
   * processes text character by character, which costs more.
   */
  readonly argumentCost?: 'selfCharged' | 'perCharacter'
  /** @param budget Charge it for work and memory beyond the arguments and the result. @throws FunctionError */
  run(values: readonly Value[], budget: RenderBudget): Value
}

export type FunctionTable = Pick<ReadonlyMap<string, TemplateFunction>, 'get'>

/** The cost of each byte of the arguments, for a function with `argumentCost: 'perCharacter'`. */
const PER_CHAR_COST = { steps: 1 / 8, bytes: 8 }

const GO_NAMES: Readonly<Record<ParameterType, string>> = {
  any: 'interface {}',
  int: 'int',
  string: 'string',
  strings: '[]string',
  map: 'map[string]interface {}',
}

/** Calls a function, and charges for its arguments and its result. Every call goes through here. @throws FunctionError */
export function callFunction(definition: TemplateFunction, values: readonly Value[], budget: RenderBudget): Value {
  let bytes = 0
  let longest = 0
  for (const value of values) {
    if (definition.argumentCost !== 'selfCharged') bytes += budget.sizeOf(value)
    if (typeof value === 'string') longest = Math.max(longest, value.length)
  }
  budget.chargeScan(bytes / CHAR_BYTES)
  if (definition.argumentCost === 'perCharacter') {
    budget.spend(bytes * PER_CHAR_COST.steps)
    budget.requireFreeBytes(bytes * PER_CHAR_COST.bytes)
  }
  const result = definition.run(values, budget)
  budget.requireFreeBytes(budget.sizeOf(result))
  if (typeof result !== 'string' || result.length >= longest) return result
  // The result may be a slice of a longer string, which would keep more in memory than the budget counts.
  budget.chargeScan(result.length)
  return detachString(result)
}

/** @throws FunctionError if there are too few or too many arguments. */
export function checkArgumentCount(name: string, definition: TemplateFunction, count: number): void {
  const { parameters, rest, optional = 0 } = definition
  const min = parameters.length - optional
  if (count >= min && (count <= parameters.length || rest !== undefined)) return
  const want = rest !== undefined || optional > 0 ? `at least ${min}` : String(min)
  throw new FunctionError(`wrong number of args for ${name}: want ${want} got ${count}`)
}

/** The type of the argument at this position, counted from 0. */
export function typeAt(definition: TemplateFunction, at: number): ParameterType {
  return definition.parameters[at] ?? definition.rest ?? 'any'
}

/** Converts the value to the parameter's type. @throws FunctionError if it has another type. */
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
  if (value === MISSING) throw noValueError()
  if (value === null) throw new FunctionError(`invalid value; expected ${GO_NAMES[type]}`)
  throw new FunctionError(`wrong type for value; expected ${GO_NAMES[type]}; got ${typeName(value)}`)
}
