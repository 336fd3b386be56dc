/**
 * A `.env` file as a document. The dotenv package says what each value is.
 *
 * Owns: cutting the file into assignments. dotenv passes over a line that it cannot read, and keeps the last of two equal names. Both would be
 * silent loss here.
 */
import { parse } from 'dotenv'
import { collection, type DocumentNode, scalar } from '../../document/node.ts'
import { Budget, countOf, ESCAPES_MAX, noteName, tooMany } from './bounds.ts'
import { LineError } from './errors.ts'
import { unescaped } from './long-text.ts'
import { shellWord } from './shell-word.ts'

/** `env` refuses a value on which the other two disagree: `a#b` would silently become a shorter password. */
export type EnvDialect = 'env' | 'dotenv' | 'shell'

/** `A: =b` gives `A` the value `=b`, so the form with a colon is tried first. */
const ASSIGNMENT = /^\s*(?:export\s+)?(?:([\w.-]+):\s|([^\s=#'"]+)\s*=)(.*)$/s
const NOTHING = /^\s*(#|$)/
const SHELL_ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\', $: '$' }
/** A stray quote makes a shell read on into later lines. Where each line has one, each could lead to the end of the file. */
const PASSES_MAX = 8
const AMBIGUOUS =
  'dotenv and a shell read this value differently; put it in single quotes, or give --format dotenv or --format shell'

/** `${NAME}` stays as it is written. `warn` hears of such values, which a real shell reads differently. @throws LineError */
export function readEnv(text: string, dialect: EnvDialect, warn?: (sentence: string) => void): DocumentNode {
  if (countOf('\\', text) > ESCAPES_MAX) throw tooMany(undefined, ESCAPES_MAX, 'escapes')
  const budget = new Budget()
  const seen = new Map<string, number>()
  const assignments: Assignment[] = []
  for (const assignment of assignmentsOf(text, dialect)) {
    noteName(seen, assignment.name, assignment.line)
    budget.spend(assignment.line, 1, assignment.inShell)
    assignments.push(assignment)
  }
  // Only now, when the file is known to be within its bounds.
  const whole = new Map(Object.entries(dialect === 'shell' ? {} : byDotenv(text)))
  const children = assignments.map(({ line, name, written, inShell }) => {
    if (dialect === 'shell') return scalar(name, 'text', inShell)
    // By itself, because dotenv knows no name such as `db/host`.
    const value = byDotenv(`VALUE=${written}`)['VALUE'] ?? ''
    if (value !== (whole.get(name) ?? value))
      throw new LineError(line, 'it is not clear where this value ends; check its quotes')
    if (dialect === 'env' && value !== inShell) throw new LineError(line, AMBIGUOUS)
    return scalar(name, 'text', value)
  })
  const [first, ...more] = assignments.filter(({ exact }, at) => exact !== children[at]?.text)
  if (first !== undefined && dialect !== 'dotenv') {
    const which = `"${first.name}" in line ${first.line}${more.length > 0 ? ` and ${more.length} more` : ''}`
    warn?.(`a shell would read ${which} differently; check the value, and write NAME='VALUE' to leave no doubt`)
  }
  return collection('', 'map', children)
}

/** Its other parser is one regular expression, which overflows the stack on a long value. */
function byDotenv(text: string): Readonly<Record<string, string>> {
  return parse(text, { fast: true })
}

interface Assignment {
  readonly line: number
  readonly name: string
  /** All behind the equals sign. */
  readonly written: string
  /** For the dialect `shell`. It expands nothing, and has `\n`, `\r` and `\t` in double quotes. */
  readonly inShell: string
  /** For a real shell. Undefined: it is more than text there. */
  readonly exact: string | undefined
}

function* assignmentsOf(text: string, dialect: EnvDialect): Generator<Assignment, void, void> {
  const lines = text.split('\n')
  const ends: number[] = []
  for (const { length } of lines) ends.push((ends.at(-1) ?? -1) + 1 + length)
  let readChars = 0
  for (let at = 0; at < lines.length; at += 1) {
    const line = at + 1
    if (NOTHING.test(lines[at] as string)) continue
    const [, beforeColon, name = beforeColon, given] = ASSIGNMENT.exec(lines[at] as string) ?? []
    if (name === undefined || given === undefined) throw new LineError(line, 'expected NAME=VALUE')
    const word = dialect === 'dotenv' ? undefined : shellWord(text, (ends[at] as number) - given.length)
    readChars += word?.written.length ?? 0
    if (readChars > PASSES_MAX * text.length)
      throw new LineError(line, 'too many values up to here open a quote and do not close it; put them in quotes')
    const value =
      dialect === 'shell' && word?.value !== undefined && !hasControlEscape(word.written)
        ? { written: word.written, inShell: word.value }
        : looseValue(lines, at, given, dialect)
    yield { line, name, ...value, exact: word?.value }
    at += countOf('\n', value.written)
  }
}

/** One pair of double quotes with `\n` or the like. People write certificates so, and mean a line feed. */
function hasControlEscape(written: string): boolean {
  if (!written.startsWith('"')) return false
  const end = closingAt(written.slice(1), '"') + 1
  return NOTHING.test(written.slice(end + 1)) && /\\[nrt]/.test(written.slice(0, end).replaceAll('\\\\', ''))
}

/** The rest of the line, or what one pair of quotes holds. */
function looseValue(
  lines: readonly string[],
  first: number,
  given: string,
  dialect: EnvDialect,
): Pick<Assignment, 'written' | 'inShell'> {
  const quote = given.trimStart()[0]
  if (quote === undefined || !(dialect === 'shell' ? `"'` : '"\'`').includes(quote))
    return { written: given, inShell: given.replace(/\s#.*/s, '').trim() }
  const parts: string[] = []
  let [at, part] = [first, given.trimStart().slice(1)]
  for (; closingAt(part, quote) === -1; part = lines[at] as string) {
    parts.push(part)
    at += 1
    if (at === lines.length) throw new LineError(first + 1, `the quote ${quote} is never closed`)
  }
  const end = closingAt(part, quote)
  if (!NOTHING.test(part.slice(end + 1))) {
    const advice =
      dialect === 'shell' ? 'put the value in single quotes' : 'for the quoting of a shell, give --format shell'
    throw new LineError(at + 1, `something follows the closing quote; ${advice}`)
  }
  const inner = [...parts, part.slice(0, end)].join('\n')
  const inShell = quote === '"' ? unescaped(inner, /./sy, (char) => SHELL_ESCAPES[char] ?? `\\${char}`) : inner
  return { written: quote + inner + quote, inShell }
}

function closingAt(text: string, quote: string): number {
  for (let at = 0; at < text.length; at += quote === '"' && text[at] === '\\' ? 2 : 1) if (text[at] === quote) return at
  return -1
}
