/**
 * Java's properties as documents. Each name becomes one key, as it is.
 *
 * The libraries for them keep the last of two equal names, which would be silent loss here.
 */
import { collection, type DocumentNode, scalar } from '../../document/node.ts'
import { Budget, noteName } from './bounds.ts'
import { LineError } from './errors.ts'
import { unescaped } from './long-text.ts'

const PROPERTY_ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', f: '\f' }

/** It makes a document hold only for some profile or platform. */
const CONDITION = /^spring\.(config\.activate\.|profiles($|\[))/

/** As `java.util.Properties` reads them, but in UTF-8, and divided at Spring's `#---`. Empty documents are left out. @throws LineError */
export function readProperties(text: string): readonly DocumentNode[] {
  const budget = new Budget()
  const seen = new Map<string, number>()
  const documents: DocumentNode[][] = [[]]
  const written = text.split('\n')
  const lines = written.map((one) => one.replace(/^[ \t\f]+/, ''))
  for (let at = 0; at < lines.length; at += 1) {
    const line = at + 1
    if (isSeparator(written[at] as string, lines[at - 1])) {
      documents.push([])
      seen.clear()
    }
    // A backslash alone continues nothing, so the next line may still be a comment.
    if (/^([#!]|\\?$)/.test(lines[at] as string)) continue
    let whole = ''
    for (; goesOn(lines[at] ?? ''); at += 1) whole += (lines[at] as string).slice(0, -1)
    whole += lines[at] ?? ''
    let end = 0
    while (end < whole.length && !'=: \t\f'.includes(whole.charAt(end))) end += whole[end] === '\\' ? 2 : 1
    const value = whole.slice(end).replace(/^[ \t\f]*[=:]?[ \t\f]*/, '')
    const child = scalar(textOf(whole.slice(0, end), line), 'text', textOf(value, line))
    noteName(seen, child.name, line)
    budget.spend(line, 1, child.text)
    documents.at(-1)?.push(child)
  }
  return documents.filter(({ length }) => length > 0).map((children) => collection('', 'map', children))
}

/** Whether it matters which of them are taken. Otherwise `#---` may be a mere ruler, as it is for Java itself. */
export function areAlternatives(documents: readonly DocumentNode[]): boolean {
  const names = documents.flatMap(({ children }) => children.map(({ name }) => name))
  return new Set(names).size < names.length || names.some((name) => CONDITION.test(name))
}

/** Directly below a comment of its kind, it belongs to that comment. */
function isSeparator(line: string, previous = ''): boolean {
  return /^[#!]---[ \t\f]*$/.test(line) && previous[0] !== line[0]
}

/** It ends with an odd number of backslashes. */
function goesOn(line: string): boolean {
  let count = 0
  while (line[line.length - 1 - count] === '\\') count += 1
  return count % 2 === 1
}

function textOf(written: string, line: number): string {
  return unescaped(written, /u[0-9a-fA-F]{4}|./sy, (code) => {
    if (code === 'u')
      throw new LineError(line, '\\u must be followed by four hexadecimal digits; write \\\\ for a backslash')
    return code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (PROPERTY_ESCAPES[code] ?? code)
  })
}
