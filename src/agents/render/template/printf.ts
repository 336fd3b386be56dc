/**
 * `printf`, `print` and `println`, with Go's verbs, flags, widths and precisions. `print.ts` has the default formats.
 */
import type { RenderBudget } from './budget.ts'
import { FunctionError } from './errors.ts'
import { checkArgument } from './functions.ts'
import {
  exponentForm,
  FLOAT_STEPS,
  fixedForm,
  formatNonFinite,
  generalForm,
  printScalar,
  printValue,
  printWith,
  type ScalarValue,
} from './print.ts'
import { escapeGoString } from './quoted.ts'
import { TextBuilder, transformChunks } from './text-builder.ts'
import { MISSING, Numeral, typeName, type Value } from './values.ts'

/** The largest width or precision, as in Go. */
const WIDTH_MAX = 1_000_000
const VERB = /%([-+# 0]*)(\*|\d+)?(?:(\.)(\*|\d+)?)?([\ud800-\udbff]?[\s\S]|$)/g
const VERB_STEPS = 2
const COUNTED_CHARS_PER_STEP = 16

interface FormatSpec {
  readonly verb: string
  readonly minus: boolean
  readonly plus: boolean
  readonly sharp: boolean
  /** Print the names of fields (`%+v`). */
  readonly showsFieldNames: boolean
  readonly space: boolean
  readonly zero: boolean
  readonly width: number | undefined
  readonly precision: number | undefined
}

/** Go's Sprint, which adds a space between two operands if neither is a string. */
export function sprint(values: readonly Value[], budget: RenderBudget): string {
  const text = new TextBuilder(budget)
  values.forEach((value, at) => {
    if (at > 0 && typeof value !== 'string' && typeof values[at - 1] !== 'string') text.add(' ')
    text.add(printValue(value, budget))
  })
  return text.finish()
}

/** Go's Sprintln. */
export function sprintln(values: readonly Value[], budget: RenderBudget): string {
  const text = new TextBuilder(budget)
  values.forEach((value, at) => {
    if (at > 0) text.add(' ')
    text.add(printValue(value, budget))
  })
  text.add('\n')
  return text.finish()
}

/** Go's Sprintf. @throws FunctionError where Go would write an error marker, such as `%!d(string=x)`, into the file. */
export function sprintf([first, ...values]: readonly Value[], budget: RenderBudget): string {
  const format = String(first)
  budget.chargeScan(format.length)
  let used = 0
  const number = (text: string | undefined): number | undefined => {
    if (text !== '*') return text === undefined ? undefined : Math.min(Number(text), WIDTH_MAX)
    const value = checkArgument(values[used] ?? MISSING, 'int')
    used += 1
    return Math.max(-WIDTH_MAX, Math.min(Number(value), WIDTH_MAX))
  }
  const text = new TextBuilder(budget)
  let at = 0
  VERB.lastIndex = 0
  for (let match = VERB.exec(format); match !== null; match = VERB.exec(format)) {
    budget.spend(VERB_STEPS)
    text.add(format.slice(at, match.index))
    at = VERB.lastIndex
    const [, flags = '', widthText, point, precisionText, verb = ''] = match
    const spec = parseSpec(
      verb,
      flags,
      number(widthText),
      point === undefined ? undefined : (number(precisionText) ?? 0),
    )
    if (verb === '') throw new FunctionError('the format ends without a verb: write %% for a percent sign')
    if (verb === '%') text.add('%')
    else {
      if (used >= values.length) throw new FunctionError('the format has more verbs than arguments')
      text.add(formatValue(values[used] as Value, spec, budget))
      used += 1
    }
  }
  if (used < values.length) throw new FunctionError('the format has fewer verbs than arguments')
  text.add(format.slice(at))
  return text.finish()
}

function parseSpec(verb: string, flags: string, width: number | undefined, precision: number | undefined): FormatSpec {
  if ((precision ?? 0) < 0) throw new FunctionError('the precision is negative: give 0 or more')
  const minus = flags.includes('-') || (width ?? 0) < 0
  return {
    verb,
    minus,
    // With %v, a plus selects field names instead of signs.
    plus: flags.includes('+') && verb !== 'v',
    showsFieldNames: flags.includes('+') && verb === 'v',
    sharp: flags.includes('#'),
    space: flags.includes(' '),
    zero: flags.includes('0') && !minus,
    width: width === undefined ? undefined : Math.abs(width),
    precision,
  }
}

function formatValue(value: Value, spec: FormatSpec, budget: RenderBudget): string {
  if (spec.verb !== 'T') return printWith(value, (one) => formatScalar(one, spec, budget), spec.showsFieldNames, budget)
  budget.chargeScan(budget.sizeOf(value))
  return formatText(typeName(value), { ...spec, verb: 's', precision: undefined }, budget)
}

function formatScalar(value: ScalarValue, spec: FormatSpec, budget: RenderBudget): string {
  // Charge for the characters that may be counted or padded.
  budget.spend(1 + ((spec.width ?? 0) + (spec.precision ?? 0)) / COUNTED_CHARS_PER_STEP)
  if (value instanceof Numeral) return formatNumeral(value, spec, budget)
  switch (typeof value) {
    case 'bigint':
      return formatInteger(value, spec)
    case 'number':
      return formatFloat(value, spec, budget)
    case 'boolean':
      return spec.verb === 't' || spec.verb === 'v' ? pad(String(value), spec) : throwBadVerb(value, spec)
    default:
      return formatText(printScalar(value, budget), spec, budget)
  }
}

/** Prints a number as it was written, unless the format requires another form. */
function formatNumeral({ text, value }: Numeral, spec: FormatSpec, budget: RenderBudget): string {
  const isAsWritten = spec.precision === undefined && !spec.zero && !spec.space && !spec.sharp
  if ('sq'.includes(spec.verb) || (spec.verb === 'v' && isAsWritten)) return formatText(text, spec, budget)
  if (typeof value === 'number') return formatFloat(value, spec, budget)
  // confd's templates print JSON's whole numbers with `%.0f`, and a float would lose the digits of a large one.
  if (spec.verb === 'f' && spec.precision === 0)
    return formatInteger(value, { ...spec, verb: 'd', precision: undefined })
  return 'gGeEfF'.includes(spec.verb) ? formatFloat(Number(value), spec, budget) : formatInteger(value, spec)
}

function formatText(text: string, spec: FormatSpec, budget: RenderBudget): string {
  // A plain `%s` does not scan the text, so that appending to a long string does not cost its whole length.
  if (spec.width !== undefined || spec.precision !== undefined || spec.sharp) budget.chargeScan(text.length)
  const cut = spec.precision === undefined ? text : text.slice(0, countCodePoints(text, spec.precision).end)
  switch (spec.verb) {
    case 'v':
      return pad(spec.sharp ? quoted(text, budget) : cut, spec)
    case 's':
      return pad(cut, spec)
    case 'q':
      return pad(spec.sharp && !text.includes('`') ? `\`${cut}\`` : quoted(cut, budget), spec)
    case 'x':
    case 'X':
      return pad(hexOf(cut, spec, budget), spec)
    default:
      return throwBadVerb(text, spec)
  }
}

function quoted(text: string, budget: RenderBudget): string {
  return `"${transformChunks(text, budget, (chunk) => escapeGoString(chunk, '"'))}"`
}

/** Here a precision counts bytes. */
function hexOf(text: string, { verb, space, sharp, precision }: FormatSpec, budget: RenderBudget): string {
  const hex = transformChunks(text, budget, (chunk) => {
    const digits = Buffer.from(chunk).toString('hex')
    const cased = verb === 'X' ? digits.toUpperCase() : digits
    return space ? cased.replace(/../g, ' $&') : cased
  })
  const end = precision === undefined ? undefined : precision * (space ? 3 : 2)
  return (sharp ? `0${verb}` : '') + hex.slice(space ? 1 : 0, end)
}

/** Counts the code points of the text, up to `max`, and returns the index after the last one. */
function countCodePoints(text: string, max: number): { readonly count: number; readonly end: number } {
  let count = 0
  let end = 0
  for (; count < max && end < text.length; count += 1) end += (text.codePointAt(end) as number) > 0xffff ? 2 : 1
  return { count, end }
}

function formatInteger(value: bigint, given: FormatSpec): string {
  // If there is a precision, it determines the leading zeros, and the 0 flag is ignored.
  const spec = { ...given, zero: given.zero && given.precision === undefined }
  const digits = (base: number, basePrefix: string): string => {
    const plain = (value < 0n ? -value : value).toString(base).padStart(spec.precision ?? 0, '0')
    return withSign(value < 0n, `${spec.sharp ? basePrefix : ''}${plain}`, spec)
  }
  switch (spec.verb) {
    case 'v':
    case 'd':
      return digits(10, '')
    case 'b':
      return digits(2, '0b')
    case 'o':
      return digits(8, '0')
    case 'O':
      return withSign(value < 0n, `0o${(value < 0n ? -value : value).toString(8)}`, spec)
    case 'x':
      return digits(16, '0x')
    case 'X':
      return digits(16, '0x').toUpperCase()
    case 'c':
      return pad(character(value), spec)
    case 'q':
      return pad(`'${escapeGoString(character(value), "'")}'`, spec)
    case 'U': {
      const name = `U+${value.toString(16).toUpperCase().padStart(4, '0')}`
      return pad(spec.sharp ? `${name} '${character(value)}'` : name, spec)
    }
    default:
      return throwBadVerb(value, spec)
  }
}

function character(value: bigint): string {
  const valid = value >= 0n && value <= 0x10ffffn && !(value >= 0xd800n && value <= 0xdfffn)
  return valid ? String.fromCodePoint(Number(value)) : '\ufffd'
}

function formatFloat(value: number, spec: FormatSpec, budget: RenderBudget): string {
  budget.spend(FLOAT_STEPS)
  const text = formatNonFinite(value)
  if (text !== undefined) {
    const sign = text.startsWith('+') && !spec.plus ? text.slice(1) : text
    return 'vgGeEfF'.includes(spec.verb)
      ? pad(spec.verb === 'v' ? text : sign, { ...spec, zero: false })
      : throwBadVerb(value, spec)
  }
  const absolute = Math.abs(value)
  const minus = value < 0 || Object.is(value, -0)
  switch (spec.verb) {
    case 'v':
    case 'g':
      return withSign(minus, generalForm(absolute, spec.precision), spec)
    case 'G':
      return withSign(minus, generalForm(absolute, spec.precision).toUpperCase(), spec)
    case 'e':
      return withSign(minus, exponentForm(absolute, Math.min(spec.precision ?? 6, 100)), spec)
    case 'E':
      return withSign(minus, exponentForm(absolute, Math.min(spec.precision ?? 6, 100)).toUpperCase(), spec)
    case 'f':
    case 'F':
      return withSign(minus, fixedForm(absolute, Math.min(spec.precision ?? 6, 100)), spec)
    default:
      return throwBadVerb(value, spec)
  }
}

function withSign(minus: boolean, digits: string, spec: FormatSpec): string {
  const sign = minus ? '-' : spec.plus ? '+' : spec.space ? ' ' : ''
  if (spec.zero && spec.width !== undefined) return sign + digits.padStart(spec.width - sign.length, '0')
  return pad(sign + digits, { ...spec, zero: false })
}

function pad(text: string, spec: FormatSpec): string {
  const { width = 0 } = spec
  const missing = width - countCodePoints(text, width).count
  if (missing <= 0) return text
  if (spec.minus) return text + ' '.repeat(missing)
  return (spec.zero ? '0' : ' ').repeat(missing) + text
}

function throwBadVerb(value: Value, { verb }: FormatSpec): never {
  throw new FunctionError(`%${verb} cannot print a value of type ${typeName(value)}: use %v`)
}
