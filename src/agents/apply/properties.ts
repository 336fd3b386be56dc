/**
 * Parses Java properties files into documents. Each name becomes one key, unchanged.
 *
 * The existing libraries keep only the last of two equal names, which would silently lose data.
 */
import { collection, type DocumentNode, scalar } from '../../document/node.ts'
import { LineError } from './errors.ts'
import { addUniqueName, DocumentBudget } from './limits.ts'
import { replaceEscapes } from './string-builder.ts'

const PROPERTY_ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', f: '\f' }

/** Matches the Spring properties that restrict a document to a profile or platform. */
const PROFILE_CONDITION = /^spring\.(config\.activate\.|profiles($|\[))/

/** Parses like `java.util.Properties`, but as UTF-8, and splits at Spring's `#---`. Empty documents are left out. @throws LineError */
export function readProperties(text: string): readonly DocumentNode[] {
  const budget = new DocumentBudget()
  const seen = new Map<string, number>()
  const documents: DocumentNode[][] = [[]]
  const raw = text.split('\n')
  const lines = raw.map((one) => one.replace(/^[ \t\f]+/, ''))
  for (let at = 0; at < lines.length; at += 1) {
    const line = at + 1
    if (isSeparator(raw[at] as string, lines[at - 1])) {
      documents.push([])
      seen.clear()
    }
    // A backslash alone continues nothing, so the next line may still be a comment.
    if (/^([#!]|\\?$)/.test(lines[at] as string)) continue
    let whole = ''
    for (; isContinued(lines[at] ?? ''); at += 1) whole += (lines[at] as string).slice(0, -1)
    whole += lines[at] ?? ''
    let end = 0
    while (end < whole.length && !'=: \t\f'.includes(whole.charAt(end))) end += whole[end] === '\\' ? 2 : 1
    const value = whole.slice(end).replace(/^[ \t\f]*[=:]?[ \t\f]*/, '')
    const child = scalar(decodeEscapes(whole.slice(0, end), line), 'text', decodeEscapes(value, line))
    addUniqueName(seen, child.name, line)
    budget.countNode(line, 1, child.text)
    documents.at(-1)?.push(child)
  }
  return documents.filter(({ length }) => length > 0).map((children) => collection('', 'map', children))
}

/** Whether the result depends on which documents are selected. If not, `#---` may be only a decorative comment, as it is for Java itself. */
export function areAlternatives(documents: readonly DocumentNode[]): boolean {
  const names = documents.flatMap(({ children }) => children.map(({ name }) => name))
  return new Set(names).size < names.length || names.some((name) => PROFILE_CONDITION.test(name))
}

/** Directly below a comment that starts with the same character, the line is part of that comment. */
function isSeparator(line: string, previous = ''): boolean {
  return /^[#!]---[ \t\f]*$/.test(line) && previous[0] !== line[0]
}

/** Whether the line ends with an odd number of backslashes. */
function isContinued(line: string): boolean {
  let count = 0
  while (line[line.length - 1 - count] === '\\') count += 1
  return count % 2 === 1
}

function decodeEscapes(raw: string, line: number): string {
  return replaceEscapes(raw, /u[0-9a-fA-F]{4}|./sy, (code) => {
    if (code === 'u')
      throw new LineError(line, '\\u must be followed by four hexadecimal digits; write \\\\ for a backslash')
    return code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (PROPERTY_ESCAPES[code] ?? code)
  })
}
