/**
 * How values print where nothing is said about their form: Go's `%v`.
 *
 * Owns: the text of every kind of value, the digits of floats. Leaves to others: verbs, widths and flags (printf).
 */
import { type Budget, checkDepth } from './budget.ts'
import { noValue } from './errors.ts'
import { Moment, PLAIN_LAYOUT } from './moment.ts'
import { TextBuilder } from './text-builder.ts'
import { isList, isMap, MISSING, Numeral, type Struct, sortedKeys, type Value } from './values.ts'

/** Finding the digits of a float. */
export const FLOAT_STEPS = 20
/** Where nothing is said about digits, `%g` shows an exponent from a million on. */
const EXPONENT_LIMIT = 6

/** What is printed in one piece. */
export type Single = Exclude<Value, null | typeof MISSING | readonly Value[] | ReadonlyMap<string, Value> | Struct>

/** As `%v` prints it. @throws FunctionError as `printWith`. */
export function printValue(value: Value, budget: Budget): string {
  return printWith(value, printSingle, false, budget)
}

export function printSingle(value: Single, budget: Budget): string {
  if (typeof value === 'string') return value
  if (value instanceof Moment) return value.format(PLAIN_LAYOUT, budget)
  if (typeof value !== 'number') return String(value)
  budget.spend(FLOAT_STEPS)
  return printFloat(value)
}

/**
 * Puts the brackets of lists, maps and records around what `print` makes of their items. Nil is `<nil>` within them.
 *
 * @param named `%+v`: fields with their names. @throws FunctionError on nil by itself, and on what is missing.
 */
export function printWith(
  value: Value,
  print: (value: Single, budget: Budget) => string,
  named: boolean,
  budget: Budget,
): string {
  if (value === null) throw noValue()
  if (isSingle(value)) return print(value, budget)
  const text = new TextBuilder(budget)
  const write = (one: Value, depth: number): void => {
    if (one === MISSING) throw noValue()
    if (one === null || isSingle(one)) {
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

function isSingle(value: Value): value is Single {
  return typeof value === 'object' ? value instanceof Numeral || value instanceof Moment : value !== MISSING
}

/** Go's `%g` with as many digits as the number has: an exponent from a million on and below 1e-4. */
function printFloat(float: number): string {
  const sign = float < 0 || Object.is(float, -0) ? '-' : ''
  return special(float) ?? sign + generalForm(Math.abs(float), undefined)
}

/** NaN and infinities; undefined for all others. */
export function special(float: number): string | undefined {
  if (Number.isNaN(float)) return 'NaN'
  if (float === Number.POSITIVE_INFINITY) return '+Inf'
  return float === Number.NEGATIVE_INFINITY ? '-Inf' : undefined
}

/** `1.5e+06`: at least two digits in the exponent. @param digits After the point, at most 100; undefined: as many as it has. */
export function exponentForm(float: number, digits: number | undefined): string {
  const text = digits === undefined ? float.toExponential() : evenExponential(float, digits)
  const [mantissa = '', exponent = '+0'] = text.split('e')
  return `${mantissa}e${exponent.charAt(0)}${exponent.slice(1).padStart(2, '0')}`
}

/** `%g` of what is not negative. @param precision Significant digits; undefined: as many as the number has. */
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

/** From which exponent on `%g` shows one. */
function exponentLimit(places: number | undefined, digits: number, exponent: number): number {
  if (places === undefined) return EXPONENT_LIMIT
  return places > digits && digits > exponent ? digits : places
}

/** `%f` with so many digits, at most 100. */
export function fixedForm(float: number, digits: number): string {
  // From there on toFixed gives up; all digits before the point are those of a whole number.
  if (Math.abs(float) >= 1e21) return digits === 0 ? String(BigInt(float)) : `${BigInt(float)}.${'0'.repeat(digits)}`
  const [whole = '', decimals = ''] = float.toFixed(100).split('.')
  if (!isTieAtEven(whole + decimals, whole.length + digits)) return float.toFixed(digits)
  return digits === 0 ? whole : `${whole}.${decimals.slice(0, digits)}`
}

function evenExponential(float: number, digits: number): string {
  const [mantissa = '', exponent = ''] = float.toExponential(100).split('e')
  const cut = mantissa.slice(0, digits === 0 ? 1 : digits + 2)
  return isTieAtEven(mantissa.replace('.', ''), digits + 1) ? `${cut}e${exponent}` : float.toExponential(digits)
}

/** JavaScript rounds what lies in the middle up, Go to the even digit. @param at How many digits are kept. */
function isTieAtEven(exact: string, at: number): boolean {
  return /^50*$/.test(exact.slice(at)) && Number(exact.charAt(at - 1)) % 2 === 0
}
