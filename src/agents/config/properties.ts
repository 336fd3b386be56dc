/**
 * Java's properties as a document. Each name becomes one key, as it is.
 *
 * The libraries for them keep the last of two equal names, which would be silent loss here.
 */
import { collection, type DocumentNode, scalar } from '../../document/node.ts'
import { Budget, refuseTwice } from './bounds.ts'
import { LineError } from './errors.ts'

const PROPERTY_ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', f: '\f' }

/** As `java.util.Properties` reads them, but in UTF-8. @throws LineError */
export function readProperties(text: string): DocumentNode {
  const budget = new Budget()
  const seen = new Map<string, number>()
  const children: DocumentNode[] = []
  const lines = text.split('\n').map((one) => one.replace(/^[ \t\f]+/, ''))
  for (let at = 0; at < lines.length; at += 1) {
    const line = at + 1
    if (/^([#!]|$)/.test(lines[at] as string)) continue
    let whole = ''
    for (; goesOn(lines[at] ?? ''); at += 1) whole += (lines[at] as string).slice(0, -1)
    whole += lines[at] ?? ''
    let end = 0
    while (end < whole.length && !'=: \t\f'.includes(whole.charAt(end))) end += whole[end] === '\\' ? 2 : 1
    const value = whole.slice(end).replace(/^[ \t\f]*[=:]?[ \t\f]*/, '')
    const child = scalar(unescaped(whole.slice(0, end), line), 'text', unescaped(value, line))
    refuseTwice(seen, child.name, line)
    budget.spend(line, 1, child.text)
    children.push(child)
  }
  return collection('', 'map', children)
}

/** It ends with an odd number of backslashes. */
function goesOn(line: string): boolean {
  let count = 0
  while (line[line.length - 1 - count] === '\\') count += 1
  return count % 2 === 1
}

function unescaped(text: string, line: number): string {
  return text.replace(/\\(u[0-9a-fA-F]{4}|.)/gs, (_, code: string) => {
    if (code === 'u')
      throw new LineError(line, '\\u must be followed by four hexadecimal digits; write \\\\ for a backslash')
    return code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (PROPERTY_ESCAPES[code] ?? code)
  })
}
