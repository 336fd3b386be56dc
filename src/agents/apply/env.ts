/**
 * Parses a `.env` file into a document. The dotenv package determines each value.
 *
 * This file splits the text into assignments itself, because dotenv skips a line that it cannot parse and keeps only the last of two equal
 * names. Both would silently lose data.
 */
import { parse } from 'dotenv'
import { collection, type DocumentNode, scalar } from '../../document/node.ts'
import { LineError } from './errors.ts'
import { addUniqueName, countOccurrences, DocumentBudget, ESCAPES_MAX, tooManyError } from './limits.ts'
import { parseShellWord } from './shell-word.ts'
import { replaceEscapes } from './string-builder.ts'

/** `env` rejects a value that `dotenv` and `shell` parse differently: `a#b` would silently become a shorter password. */
export type EnvDialect = 'env' | 'dotenv' | 'shell'

/** `A: =b` gives `A` the value `=b`, so the form with a colon is tried first. */
const ASSIGNMENT = /^\s*(?:export\s+)?(?:([\w.-]+):\s|([^\s=#'"]+)\s*=)(.*)$/s
const BLANK_OR_COMMENT = /^\s*(#|$)/
const SHELL_ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\', $: '$' }
/**
 * A stray quote makes a shell continue into later lines. If every line had one, each could scan to the end of the file. This limits the
 * total to that many passes.
 */
const PASSES_MAX = 8
const AMBIGUOUS =
  'dotenv and a shell read this value differently; put it in single quotes, or give --format dotenv or --format shell'

/** `${NAME}` is not expanded. `warn` is called for such values, which a real shell parses differently. @throws LineError */
export function readEnv(text: string, dialect: EnvDialect, warn?: (message: string) => void): DocumentNode {
  if (countOccurrences('\\', text) > ESCAPES_MAX) throw tooManyError(undefined, ESCAPES_MAX, 'escapes')
  const budget = new DocumentBudget()
  const seen = new Map<string, number>()
  const assignments: Assignment[] = []
  for (const assignment of assignmentsOf(text, dialect)) {
    addUniqueName(seen, assignment.name, assignment.line)
    budget.countNode(assignment.line, 1, assignment.shellValue)
    assignments.push(assignment)
  }
  // Run dotenv only now that the file is known to be within the limits.
  const wholeFileValues = new Map(Object.entries(dialect === 'shell' ? {} : parseWithDotenv(text)))
  const children = assignments.map(({ line, name, raw, shellValue }) => {
    if (dialect === 'shell') return scalar(name, 'text', shellValue)
    // Parse the value separately, because dotenv does not accept a name such as `db/host`.
    const value = parseWithDotenv(`VALUE=${raw}`)['VALUE'] ?? ''
    if (value !== (wholeFileValues.get(name) ?? value))
      throw new LineError(line, 'it is not clear where this value ends; check its quotes')
    if (dialect === 'env' && value !== shellValue) throw new LineError(line, AMBIGUOUS)
    return scalar(name, 'text', value)
  })
  const [first, ...more] = assignments.filter(({ realShellValue }, at) => realShellValue !== children[at]?.text)
  if (first !== undefined && dialect !== 'dotenv') {
    const which = `"${first.name}" in line ${first.line}${more.length > 0 ? ` and ${more.length} more` : ''}`
    warn?.(`a shell would read ${which} differently; check the value, and write NAME='VALUE' to leave no doubt`)
  }
  return collection('', 'map', children)
}

/** Uses dotenv's fast parser. Its other parser is one regular expression, which overflows the stack on a long value. */
function parseWithDotenv(text: string): Readonly<Record<string, string>> {
  return parse(text, { fast: true })
}

interface Assignment {
  readonly line: number
  readonly name: string
  /** The text after the equals sign. */
  readonly raw: string
  /**
   * The value in the dialect `shell`. That dialect expands nothing, but decodes the escapes for line feed, carriage return and tab in
   * double quotes.
   */
  readonly shellValue: string
  /** The value that a real shell would assign. Undefined if a shell would not treat it as literal text. */
  readonly realShellValue: string | undefined
}

function* assignmentsOf(text: string, dialect: EnvDialect): Generator<Assignment, void, void> {
  const lines = text.split('\n')
  const lineEnds: number[] = []
  for (const { length } of lines) lineEnds.push((lineEnds.at(-1) ?? -1) + 1 + length)
  let readChars = 0
  for (let at = 0; at < lines.length; at += 1) {
    const line = at + 1
    if (BLANK_OR_COMMENT.test(lines[at] as string)) continue
    const [, beforeColon, name = beforeColon, given] = ASSIGNMENT.exec(lines[at] as string) ?? []
    if (name === undefined || given === undefined) throw new LineError(line, 'expected NAME=VALUE')
    const word = dialect === 'dotenv' ? undefined : parseShellWord(text, (lineEnds[at] as number) - given.length)
    readChars += word?.raw.length ?? 0
    if (readChars > PASSES_MAX * text.length)
      throw new LineError(line, 'too many values up to here open a quote and do not close it; put them in quotes')
    const value =
      dialect === 'shell' && word?.value !== undefined && !hasControlEscape(word.raw)
        ? { raw: word.raw, shellValue: word.value }
        : parseLenientValue(lines, at, given, dialect)
    yield { line, name, ...value, realShellValue: word?.value }
    at += countOccurrences('\n', value.raw)
  }
}

/**
 * Whether the value is one double-quoted string with an escape for a line feed, carriage return or tab. Certificates are often written that
 * way.
 */
function hasControlEscape(raw: string): boolean {
  if (!raw.startsWith('"')) return false
  const end = indexOfClosingQuote(raw.slice(1), '"') + 1
  return BLANK_OR_COMMENT.test(raw.slice(end + 1)) && /\\[nrt]/.test(raw.slice(0, end).replaceAll('\\\\', ''))
}

/** Parses the rest of the line, or the contents of one pair of quotes. */
function parseLenientValue(
  lines: readonly string[],
  first: number,
  given: string,
  dialect: EnvDialect,
): Pick<Assignment, 'raw' | 'shellValue'> {
  const quote = given.trimStart()[0]
  if (quote === undefined || !(dialect === 'shell' ? `"'` : '"\'`').includes(quote))
    return { raw: given, shellValue: given.replace(/\s#.*/s, '').trim() }
  const parts: string[] = []
  let at = first
  let part = given.trimStart().slice(1)
  for (; indexOfClosingQuote(part, quote) === -1; part = lines[at] as string) {
    parts.push(part)
    at += 1
    if (at === lines.length) throw new LineError(first + 1, `the quote ${quote} is never closed`)
  }
  const end = indexOfClosingQuote(part, quote)
  if (!BLANK_OR_COMMENT.test(part.slice(end + 1))) {
    const advice =
      dialect === 'shell' ? 'put the value in single quotes' : 'for the quoting of a shell, give --format shell'
    throw new LineError(at + 1, `something follows the closing quote; ${advice}`)
  }
  const inner = [...parts, part.slice(0, end)].join('\n')
  const shellValue = quote === '"' ? replaceEscapes(inner, /./sy, (char) => SHELL_ESCAPES[char] ?? `\\${char}`) : inner
  return { raw: quote + inner + quote, shellValue }
}

function indexOfClosingQuote(text: string, quote: string): number {
  for (let at = 0; at < text.length; at += quote === '"' && text[at] === '\\' ? 2 : 1) if (text[at] === quote) return at
  return -1
}
