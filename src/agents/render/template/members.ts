/**
 * Evaluates `.name`: a key of a map, a field of a struct, or a method of a time.
 */
import type { RenderBudget } from './budget.ts'
import { FunctionError } from './errors.ts'
import { callFunction, checkArgument, checkArgumentCount, type TemplateFunction, typeAt } from './functions.ts'
import { DEFAULT_LAYOUT, GoTime } from './go-time.ts'
import { isList, isMap, isNil, MISSING, Struct, typeName, type Value } from './values.ts'

type Method = (moment: GoTime, values: readonly Value[], budget: RenderBudget) => Value

/** The cost of a method call. Most methods compute the whole date. */
const METHOD_STEPS = 5

const METHODS: ReadonlyMap<string, Method> = new Map<string, Method>([
  ['Format', (moment, [layout], budget) => moment.format(String(layout), budget)],
  ['String', (moment, _, budget) => moment.format(DEFAULT_LAYOUT, budget)],
  ['UTC', (moment) => moment.utc()],
  ['Local', (moment) => moment.local()],
  ['Unix', (moment) => moment.unix()],
  ['UnixNano', (moment) => moment.unixNano()],
  ['Year', (moment) => BigInt(moment.parts().year)],
  ['Month', (moment) => moment.parts().monthName],
  ['Day', (moment) => BigInt(moment.parts().day)],
  ['Weekday', (moment) => moment.parts().weekday],
  ['YearDay', (moment) => BigInt(moment.parts().yearDay)],
  ['Hour', (moment) => BigInt(moment.parts().hour)],
  ['Minute', (moment) => BigInt(moment.parts().minute)],
  ['Second', (moment) => BigInt(moment.parts().second)],
  ['Nanosecond', (moment) => BigInt(moment.parts().nanosecond)],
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
  budget.scan(name.length)
  const found = map.get(name)
  return found === undefined ? MISSING : found
}

function methodOf(moment: GoTime, name: string, values: readonly Value[], budget: RenderBudget): Value {
  const method = METHODS.get(name)
  if (method === undefined) throw new FunctionError(`can't evaluate field ${name} in type time.Time`)
  const definition: TemplateFunction = {
    parameters: name === 'Format' ? ['string'] : [],
    reads: 'closely',
    run: (checked) => method(moment, checked, budget),
  }
  checkArgumentCount(name, definition, values.length)
  budget.spend(METHOD_STEPS)
  const checked = values.map((value, at) => checkArgument(value, typeAt(definition, at)))
  return callFunction(definition, checked, budget)
}
