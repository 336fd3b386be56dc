/**
 * `printf`, `print` and `println`: Go's verbs, flags, widths and precisions.
 *
 * Owns: the grammar of a format, and which value fits which verb. Leaves to others: values as such (print).
 */
import type { Budget } from './budget.ts'
import { FunctionError } from './errors.ts'
import { checkArgument } from './functions.ts'
import {
  exponentForm,
  FLOAT_STEPS,
  fixedForm,
  generalForm,
  printSingle,
  printValue,
  printWith,
  type Single,
  special,
} from './print.ts'
import { escaped } from './quoted.ts'
import { rewritten, TextBuilder } from './text-builder.ts'
import { MISSING, Numeral, typeName, type Value } from './values.ts'

/** Characters that a width or a precision may ask for, as in Go. */
const WIDTH_MAX = 1_000_000
const VERB = /%([-+# 0]*)(\*|\d+)?(?:(\.)(\*|\d+)?)?([\ud800-\udbff]?[\s\S]|$)/g
const VERB_STEPS = 2
const COUNTED_CHARS_PER_STEP = 16

interface Form {
  readonly verb: string
  readonly minus: boolean
  readonly plus: boolean
  readonly sharp: boolean
  /** Fields with their names. */
  readonly named: boolean
  readonly space: boolean
  readonly zero: boolean
  readonly width: number | undefined
  readonly precision: number | undefined
}

/** Go's Sprint: blanks between two neighbours of which neither is a string. */
export function sprint(values: readonly Value[], budget: Budget): string {
  const text = new TextBuilder(budget)
  values.forEach((value, at) => {
    if (at > 0 && typeof value !== 'string' && typeof values[at - 1] !== 'string') text.add(' ')
    text.add(printValue(value, budget))
  })
  return text.finish()
}

/** Go's Sprintln. */
export function sprintln(values: readonly Value[], budget: Budget): string {
  const text = new TextBuilder(budget)
  values.forEach((value, at) => {
    if (at > 0) text.add(' ')
    text.add(printValue(value, budget))
  })
  text.add('\n')
  return text.finish()
}

/** Go's Sprintf. @throws FunctionError where Go would print a complaint, such as `%!d(string=x)`, into the file. */
export function sprintf([first, ...values]: readonly Value[], budget: Budget): string {
  const format = String(first)
  budget.scan(format.length)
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
    const form = formOf(verb, flags, number(widthText), point === undefined ? undefined : (number(precisionText) ?? 0))
    if (verb === '') throw new FunctionError('the format ends without a verb: write %% for a percent sign')
    if (verb === '%') text.add('%')
    else {
      if (used >= values.length) throw new FunctionError('the format has more verbs than arguments')
      text.add(formatValue(values[used] as Value, form, budget))
      used += 1
    }
  }
  if (used < values.length) throw new FunctionError('the format has fewer verbs than arguments')
  text.add(format.slice(at))
  return text.finish()
}

function formOf(verb: string, flags: string, width: number | undefined, precision: number | undefined): Form {
  if ((precision ?? 0) < 0) throw new FunctionError('the precision is negative: give 0 or more')
  const minus = flags.includes('-') || (width ?? 0) < 0
  return {
    verb,
    minus,
    // With %v a plus asks for the names of fields, not for signs.
    plus: flags.includes('+') && verb !== 'v',
    named: flags.includes('+') && verb === 'v',
    sharp: flags.includes('#'),
    space: flags.includes(' '),
    zero: flags.includes('0') && !minus,
    width: width === undefined ? undefined : Math.abs(width),
    precision,
  }
}

function formatValue(value: Value, form: Form, budget: Budget): string {
  if (form.verb !== 'T') return printWith(value, (one) => formatSingle(one, form, budget), form.named, budget)
  budget.scan(budget.sizeOf(value))
  return formatText(typeName(value), { ...form, verb: 's', precision: undefined }, budget)
}

function formatSingle(value: Single, form: Form, budget: Budget): string {
  // So many characters may be counted or filled in.
  budget.spend(1 + ((form.width ?? 0) + (form.precision ?? 0)) / COUNTED_CHARS_PER_STEP)
  if (value instanceof Numeral) return formatNumeral(value, form, budget)
  switch (typeof value) {
    case 'bigint':
      return formatWhole(value, form)
    case 'number':
      return formatFloat(value, form, budget)
    case 'boolean':
      return form.verb === 't' || form.verb === 'v' ? pad(String(value), form) : wrong(value, form)
    default:
      return formatText(printSingle(value, budget), form, budget)
  }
}

/** As it was written, unless the format asks for another form. */
function formatNumeral({ text, value }: Numeral, form: Form, budget: Budget): string {
  const isAsWritten = form.precision === undefined && !form.zero && !form.space && !form.sharp
  if ('sq'.includes(form.verb) || (form.verb === 'v' && isAsWritten)) return formatText(text, form, budget)
  if (typeof value === 'number') return formatFloat(value, form, budget)
  // confd's templates print JSON's whole numbers with `%.0f`, and a float would lose the digits of a large one.
  if (form.verb === 'f' && form.precision === 0) return formatWhole(value, { ...form, verb: 'd', precision: undefined })
  return 'gGeEfF'.includes(form.verb) ? formatFloat(Number(value), form, budget) : formatWhole(value, form)
}

function formatText(text: string, form: Form, budget: Budget): string {
  // Plain `%s` does not look at the text, so that adding to a long one does not cost its length.
  if (form.width !== undefined || form.precision !== undefined || form.sharp) budget.scan(text.length)
  const cut = form.precision === undefined ? text : text.slice(0, firstChars(text, form.precision).end)
  switch (form.verb) {
    case 'v':
      return pad(form.sharp ? quoted(text, budget) : cut, form)
    case 's':
      return pad(cut, form)
    case 'q':
      return pad(form.sharp && !text.includes('`') ? `\`${cut}\`` : quoted(cut, budget), form)
    case 'x':
    case 'X':
      return pad(hexOf(cut, form, budget), form)
    default:
      return wrong(text, form)
  }
}

function quoted(text: string, budget: Budget): string {
  return `"${rewritten(text, budget, (chunk) => escaped(chunk, '"'))}"`
}

/** Here a precision counts bytes. */
function hexOf(text: string, { verb, space, sharp, precision }: Form, budget: Budget): string {
  const hex = rewritten(text, budget, (chunk) => {
    const digits = Buffer.from(chunk).toString('hex')
    const cased = verb === 'X' ? digits.toUpperCase() : digits
    return space ? cased.replace(/../g, ' $&') : cased
  })
  const end = precision === undefined ? undefined : precision * (space ? 3 : 2)
  return (sharp ? `0${verb}` : '') + hex.slice(space ? 1 : 0, end)
}

/** How many characters the text has, up to `most`, and where they end. */
function firstChars(text: string, most: number): { readonly count: number; readonly end: number } {
  let count = 0
  let end = 0
  for (; count < most && end < text.length; count += 1) end += (text.codePointAt(end) as number) > 0xffff ? 2 : 1
  return { count, end }
}

function formatWhole(value: bigint, given: Form): string {
  // With a precision, zeros come from that.
  const form = { ...given, zero: given.zero && given.precision === undefined }
  const digits = (base: number, mark: string): string => {
    const plain = (value < 0n ? -value : value).toString(base).padStart(form.precision ?? 0, '0')
    return signed(value < 0n, `${form.sharp ? mark : ''}${plain}`, form)
  }
  switch (form.verb) {
    case 'v':
    case 'd':
      return digits(10, '')
    case 'b':
      return digits(2, '0b')
    case 'o':
      return digits(8, '0')
    case 'O':
      return signed(value < 0n, `0o${(value < 0n ? -value : value).toString(8)}`, form)
    case 'x':
      return digits(16, '0x')
    case 'X':
      return digits(16, '0x').toUpperCase()
    case 'c':
      return pad(character(value), form)
    case 'q':
      return pad(`'${escaped(character(value), "'")}'`, form)
    case 'U': {
      const name = `U+${value.toString(16).toUpperCase().padStart(4, '0')}`
      return pad(form.sharp ? `${name} '${character(value)}'` : name, form)
    }
    default:
      return wrong(value, form)
  }
}

function character(value: bigint): string {
  const valid = value >= 0n && value <= 0x10ffffn && !(value >= 0xd800n && value <= 0xdfffn)
  return valid ? String.fromCodePoint(Number(value)) : '\ufffd'
}

function formatFloat(value: number, form: Form, budget: Budget): string {
  budget.spend(FLOAT_STEPS)
  const text = special(value)
  if (text !== undefined) {
    const sign = text.startsWith('+') && !form.plus ? text.slice(1) : text
    return 'vgGeEfF'.includes(form.verb)
      ? pad(form.verb === 'v' ? text : sign, { ...form, zero: false })
      : wrong(value, form)
  }
  const absolute = Math.abs(value)
  const minus = value < 0 || Object.is(value, -0)
  switch (form.verb) {
    case 'v':
    case 'g':
      return signed(minus, generalForm(absolute, form.precision), form)
    case 'G':
      return signed(minus, generalForm(absolute, form.precision).toUpperCase(), form)
    case 'e':
      return signed(minus, exponentForm(absolute, Math.min(form.precision ?? 6, 100)), form)
    case 'E':
      return signed(minus, exponentForm(absolute, Math.min(form.precision ?? 6, 100)).toUpperCase(), form)
    case 'f':
    case 'F':
      return signed(minus, fixedForm(absolute, Math.min(form.precision ?? 6, 100)), form)
    default:
      return wrong(value, form)
  }
}

function signed(minus: boolean, digits: string, form: Form): string {
  const sign = minus ? '-' : form.plus ? '+' : form.space ? ' ' : ''
  if (form.zero && form.width !== undefined) return sign + digits.padStart(form.width - sign.length, '0')
  return pad(sign + digits, { ...form, zero: false })
}

function pad(text: string, form: Form): string {
  const { width = 0 } = form
  const missing = width - firstChars(text, width).count
  if (missing <= 0) return text
  if (form.minus) return text + ' '.repeat(missing)
  return (form.zero ? '0' : ' ').repeat(missing) + text
}

function wrong(value: Value, { verb }: Form): never {
  throw new FunctionError(`%${verb} cannot print a value of type ${typeName(value)}: use %v`)
}
