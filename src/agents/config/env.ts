/**
 * A `.env` file as a document. The dotenv package says what each value is.
 *
 * Owns: cutting the file into assignments. dotenv passes over a line that it cannot read, and keeps the last of two equal names. Both would be
 * silent loss here.
 */
import { parse } from 'dotenv'
import { collection, type DocumentNode, scalar } from '../../document/node.ts'
import { Budget, refuseTwice } from './bounds.ts'
import { LineError } from './errors.ts'

/** `env` refuses a value on which the other two disagree: `a#b` would silently become a shorter password. */
export type EnvDialect = 'env' | 'dotenv' | 'shell'

const ASSIGNMENT = /^\s*(?:export\s+)?(?:([^\s=#'"]+)\s*=|([\w.-]+):\s)(.*)$/s
const NOTHING = /^\s*(#|$)/
const SHELL_ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\', $: '$' }
const AMBIGUOUS =
  'dotenv and a shell read this value differently; put it in single quotes, or give --format dotenv or --format shell'

/** `${NAME}` stays as it is written. @throws LineError */
export function readEnv(text: string, dialect: EnvDialect): DocumentNode {
  const whole = new Map(Object.entries(dialect === 'shell' ? {} : byDotenv(text)))
  const budget = new Budget()
  const seen = new Map<string, number>()
  const assignments: Assignment[] = []
  for (const assignment of assignmentsOf(text.split('\n'), dialect === 'shell' ? `"'` : '"\'`')) {
    refuseTwice(seen, assignment.name, assignment.line)
    budget.spend(assignment.line, 1, assignment.inShell)
    assignments.push(assignment)
  }
  const children = assignments.map(({ line, name, written, inShell }) => {
    if (dialect === 'shell') return scalar(name, 'text', inShell)
    // By itself, because dotenv knows no name such as `db/host`.
    const value = byDotenv(`VALUE=${written}`)['VALUE'] ?? ''
    if (value !== (whole.get(name) ?? value))
      throw new LineError(line, 'it is not clear where this value ends; check its quotes')
    if (dialect === 'env' && value !== inShell) throw new LineError(line, AMBIGUOUS)
    return scalar(name, 'text', value)
  })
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
  readonly inShell: string
}

function* assignmentsOf(lines: readonly string[], quotes: string): Generator<Assignment, void, void> {
  for (let at = 0; at < lines.length; at += 1) {
    const line = at + 1
    if (NOTHING.test(lines[at] as string)) continue
    const [, beforeEquals, name = beforeEquals, given] = ASSIGNMENT.exec(lines[at] as string) ?? []
    if (name === undefined || given === undefined) throw new LineError(line, 'expected NAME=VALUE')
    const quote = given.trimStart()[0]
    if (quote === undefined || !quotes.includes(quote)) {
      yield { line, name, written: given, inShell: given.replace(/\s#.*/s, '').trim() }
      continue
    }
    const parts: string[] = []
    let part = given.trimStart().slice(1)
    for (; closingAt(part, quote) === -1; part = lines[at] as string) {
      parts.push(part)
      at += 1
      if (at === lines.length) throw new LineError(line, `the quote ${quote} is never closed`)
    }
    const end = closingAt(part, quote)
    if (!NOTHING.test(part.slice(end + 1))) throw new LineError(at + 1, 'something follows the closing quote')
    const inner = [...parts, part.slice(0, end)].join('\n')
    const inShell = quote === '"' ? inner.replace(/\\(.)/gs, (all, char) => SHELL_ESCAPES[char] ?? all) : inner
    yield { line, name, written: quote + inner + quote, inShell }
  }
}

function closingAt(text: string, quote: string): number {
  for (let at = 0; at < text.length; at += quote === '"' && text[at] === '\\' ? 2 : 1) if (text[at] === quote) return at
  return -1
}
