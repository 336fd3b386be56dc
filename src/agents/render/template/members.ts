/**
 * Evaluates `.name`: a key of a map, a field of a struct, or a method of a time.
 */
import type { RenderBudget } from './budget.ts'
import { FunctionError } from './errors.ts'
import { callFunction, checkArgument, checkArgumentCount, type TemplateFunction, typeAt } from './functions.ts'
import { DEFAULT_LAYOUT, GoTime } from './go-time.ts'
import { isList, isMap, isNil, MISSING, Struct, typeName, type Value } from './values.ts'

type Method = (time: GoTime, values: readonly Value[], budget: RenderBudget) => Value

/** The cost of a method call. Most methods compute the whole date. */
const METHOD_STEPS = 5

const METHODS: ReadonlyMap<string, Method> = new Map<string, Method>([
  ['Format', (time, [layout], budget) => time.format(String(layout), budget)],
  ['String', (time, _, budget) => time.format(DEFAULT_LAYOUT, budget)],
  ['UTC', (time) => time.utc()],
  ['Local', (time) => time.local()],
  ['Unix', (time) => time.unix()],
  ['UnixNano', (time) => time.unixNano()],
  ['Year', (time) => BigInt(time.parts().year)],
  ['Month', (time) => time.parts().monthName],
  ['Day', (time) => BigInt(time.parts().day)],
  ['Weekday', (time) => time.parts().weekday],
  ['YearDay', (time) => BigInt(time.parts().yearDay)],
  ['Hour', (time) => BigInt(time.parts().hour)],
  ['Minute', (time) => BigInt(time.parts().minute)],
  ['Second', (time) => BigInt(time.parts().second)],
  ['Nanosecond', (time) => BigInt(time.parts().nanosecond)],
])

/**
 * Evaluates `.name` on a value.
 *
 * @param values The arguments. Only methods take any.
 * @throws FunctionError if the value has no such member.
 */
export function memberOf(value: Value, name: string, values: readonly Value[], budget: RenderBudget): Value {
  if (value instanceof GoTime) return methodOf(value, name, values, budget)
  if (isMap(value) || value instanceof Struct) {
    if (values.length > 0) throw new FunctionError(`${name} is not a method but has arguments`)
    const found = isMap(value) ? entryOf(value, name, budget) : value.fields.get(name)
    if (found !== undefined) return found
  }
  if (isNil(value)) return MISSING
  const type = isList(value) ? typeName(value) : `type ${typeName(value)}`
  throw new FunctionError(`can't evaluate field ${name} in ${type}`)
}

export function entryOf(map: ReadonlyMap<string, Value>, name: string, budget: RenderBudget): Value {
  budget.chargeScan(name.length)
  const found = map.get(name)
  return found === undefined ? MISSING : found
}

function methodOf(time: GoTime, name: string, values: readonly Value[], budget: RenderBudget): Value {
  const method = METHODS.get(name)
  if (method === undefined) throw new FunctionError(`can't evaluate field ${name} in type time.Time`)
  const definition: TemplateFunction = {
    parameters: name === 'Format' ? ['string'] : [],
    argumentCost: 'perCharacter',
    run: (checked) => method(time, checked, budget),
  }
  checkArgumentCount(name, definition, values.length)
  budget.spend(METHOD_STEPS)
  const checked = values.map((value, at) => checkArgument(value, typeAt(definition, at)))
  return callFunction(definition, checked, budget)
}
