/**
 * The comparisons `eq`, `ne`, `lt`, `le`, `gt` and `ge`.
 *
 * The rules for comparable types are Go's. In addition, a `Numeral` from the store compares with any number, since its author may write 2
 * today and 2.5 tomorrow.
 */
import type { RenderBudget } from './budget.ts'
import { FunctionError } from './errors.ts'
import { compareBytes, isNil, Numeral, Struct, typeName, type Value } from './values.ts'

/** Whether the first value equals any of the others. @throws FunctionError if they cannot be compared. */
export function equalsAny(first: Value, others: readonly Value[], budget: RenderBudget): boolean {
  if (others.length === 0) throw new FunctionError('missing argument for comparison')
  return others.some((other) => equals(first, other, budget))
}

function equals(a: Value, b: Value, budget: RenderBudget): boolean {
  if (isNil(a) || isNil(b)) return isNil(a) && isNil(b)
  if (a instanceof Numeral || b instanceof Numeral) return numberOf(a) <= numberOf(b) && numberOf(a) >= numberOf(b)
  if (typeof a === 'object' && typeof b === 'object') {
    if (a instanceof Struct && b instanceof Struct && a.typeName === b.typeName)
      return a === b || haveSameFields(a, b, budget)
    throw new FunctionError(`non-comparable type ${typeName(a)}: ${typeName(b)}`)
  }
  if (typeof a !== typeof b) throw new FunctionError('incompatible types for comparison')
  if (typeof a === 'string' && typeof b === 'string' && a.length === b.length) budget.chargeScan(2 * a.length)
  return a === b
}

/** Structs are equal if their fields are. Structs that Go returns by pointer are equal only if they are identical. */
function haveSameFields(a: Struct, b: Struct, budget: RenderBudget): boolean {
  return !a.pointer && [...a.fields].every(([name, value]) => equals(value, b.fields.get(name) ?? null, budget))
}

/** Returns a negative number, 0 or a positive number. @throws FunctionError if the values have no order. */
export function compareValues(a: Value, b: Value): number {
  if (a instanceof Numeral || b instanceof Numeral) return compareNumbers(numberOf(a), numberOf(b))
  const hasNoOrder = (value: Value): boolean => isNil(value) || typeof value === 'object' || typeof value === 'boolean'
  if (hasNoOrder(a) || hasNoOrder(b)) throw new FunctionError('invalid type for comparison')
  if (typeof a !== typeof b) throw new FunctionError('incompatible types for comparison')
  if (typeof a === 'string' && typeof b === 'string') return compareBytes(a, b)
  return compareNumbers(numberOf(a), numberOf(b))
}

function compareNumbers(a: number | bigint, b: number | bigint): number {
  return a < b ? -1 : Number(a > b)
}

function numberOf(value: Value): number | bigint {
  if (value instanceof Numeral) return value.value
  if (typeof value === 'number' || typeof value === 'bigint') return value
  throw new FunctionError('incompatible types for comparison')
}
