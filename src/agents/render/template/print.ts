/**
 * Prints values in their default format, Go's `%v`, and formats floats. `printf.ts` handles verbs, widths and flags.
 */
import { checkDepth, type RenderBudget } from './budget.ts'
import { noValueError } from './errors.ts'
import { DEFAULT_LAYOUT, GoTime } from './go-time.ts'
import { TextBuilder } from './text-builder.ts'
import { isList, isMap, MISSING, Numeral, type Struct, sortedKeys, type Value } from './values.ts'

/** The cost of formatting a float. */
export const FLOAT_STEPS = 20
/** Without a precision, `%g` uses an exponent from a million upwards. */
const EXPONENT_LIMIT = 6

/** A value without items or fields. */
export type ScalarValue = Exclude<Value, null | typeof MISSING | readonly Value[] | ReadonlyMap<string, Value> | Struct>

/** Prints a value as `%v` does. @throws FunctionError as `printWith`. */
export function printValue(value: Value, budget: RenderBudget): string {
  return printWith(value, printScalar, false, budget)
}

export function printScalar(value: ScalarValue, budget: RenderBudget): string {
  if (typeof value === 'string') return value
  if (value instanceof GoTime) return value.format(DEFAULT_LAYOUT, budget)
  if (typeof value !== 'number') return String(value)
  budget.spend(FLOAT_STEPS)
  return printFloat(value)
}

/**
 * Prints lists, maps and structs with Go's brackets, using `print` for their items. A nil item prints as `<nil>`.
 *
 * @param named Print the names of fields, as `%+v` does. @throws FunctionError for a top-level nil, and for a missing value.
 */
export function printWith(
  value: Value,
  print: (value: ScalarValue, budget: RenderBudget) => string,
  named: boolean,
  budget: RenderBudget,
): string {
  if (value === null) throw noValueError()
  if (isScalar(value)) return print(value, budget)
  const text = new TextBuilder(budget)
  const write = (one: Value, depth: number): void => {
    if (one === MISSING) throw noValueError()
    if (one === null || isScalar(one)) {
      text.add(one === null ? '<nil>' : print(one, budget))
      return
    }
    checkDepth(depth)
    let count = 0
    const item = (label: string, inner: Value): void => {
      text.add(count === 0 ? label : ` ${label}`)
      count += 1
      write(inner, depth + 1)
    }
    if (isList(one)) {
      text.add('[')
      for (const inner of one) item('', inner)
      text.add(']')
    } else if (isMap(one)) {
      text.add('map[')
      for (const key of sortedKeys(one, budget)) item(`${print(key, budget)}:`, one.get(key) ?? null)
      text.add(']')
    } else {
      text.add(one.pointer ? '&{' : '{')
      for (const [name, inner] of one.fields) item(named ? `${name}:` : '', inner)
      text.add('}')
    }
  }
  write(value, 1)
  return text.finish()
}

function isScalar(value: Value): value is ScalarValue {
  return typeof value === 'object' ? value instanceof Numeral || value instanceof GoTime : value !== MISSING
}

/** Go's `%g` with the shortest exact digits. It uses an exponent from a million upwards and below 1e-4. */
function printFloat(float: number): string {
  const sign = float < 0 || Object.is(float, -0) ? '-' : ''
  return formatNonFinite(float) ?? sign + generalForm(Math.abs(float), undefined)
}

/** Formats NaN and the infinities. Returns undefined for all other numbers. */
export function formatNonFinite(float: number): string | undefined {
  if (Number.isNaN(float)) return 'NaN'
  if (float === Number.POSITIVE_INFINITY) return '+Inf'
  return float === Number.NEGATIVE_INFINITY ? '-Inf' : undefined
}

/**
 * Formats like `1.5e+06`, with at least two digits in the exponent. @param digits The digits after the point, at most 100. If undefined, as
 * many as needed.
 */
export function exponentForm(float: number, digits: number | undefined): string {
  const text = digits === undefined ? float.toExponential() : toExponentialHalfEven(float, digits)
  const [mantissa = '', exponent = '+0'] = text.split('e')
  return `${mantissa}e${exponent.charAt(0)}${exponent.slice(1).padStart(2, '0')}`
}

/** `%g` for a non-negative number. @param precision Significant digits. If undefined, as many as needed. */
export function generalForm(float: number, precision: number | undefined): string {
  const places = precision === undefined ? undefined : Math.min(Math.max(precision, 1), 100)
  const [mantissa = '', exponentText = '0'] = exponentForm(float, places === undefined ? undefined : places - 1).split(
    'e',
  )
  const shown = mantissa.includes('.') ? mantissa.replace(/\.?0+$/, '') : mantissa
  const exponent = Number(exponentText)
  const digits = shown.replace(/[-.]/g, '').length
  if (exponent < -4 || exponent >= exponentLimit(places, digits, exponent)) return `${shown}e${exponentText}`
  return float.toFixed(Math.min(100, Math.max(0, digits - 1 - exponent)))
}

/** The smallest exponent at which `%g` uses exponent notation. */
function exponentLimit(places: number | undefined, digits: number, exponent: number): number {
  if (places === undefined) return EXPONENT_LIMIT
  return places > digits && digits > exponent ? digits : places
}

/** `%f` with the given number of decimals, at most 100. */
export function fixedForm(float: number, digits: number): string {
  // From 1e21 upwards `toFixed` uses exponent notation. Such numbers are always integers.
  if (Math.abs(float) >= 1e21) return digits === 0 ? String(BigInt(float)) : `${BigInt(float)}.${'0'.repeat(digits)}`
  const [whole = '', decimals = ''] = float.toFixed(100).split('.')
  if (!isTieAtEven(whole + decimals, whole.length + digits)) return float.toFixed(digits)
  return digits === 0 ? whole : `${whole}.${decimals.slice(0, digits)}`
}

function toExponentialHalfEven(float: number, digits: number): string {
  const [mantissa = '', exponent = ''] = float.toExponential(100).split('e')
  const cut = mantissa.slice(0, digits === 0 ? 1 : digits + 2)
  return isTieAtEven(mantissa.replace('.', ''), digits + 1) ? `${cut}e${exponent}` : float.toExponential(digits)
}

/** JavaScript rounds a tie up, but Go rounds it to the even digit. @param at The number of digits that are kept. */
function isTieAtEven(exact: string, at: number): boolean {
  return /^50*$/.test(exact.slice(at)) && Number(exact.charAt(at - 1)) % 2 === 0
}
