/**
 * The keys of a `.env` file and of Java's properties. Each name becomes one key, as it is.
 *
 * The libraries for these keep the last of two equal names, and pass over lines that they cannot read. Both would be silent loss here.
 */
import { Entries } from './entries.ts'
import { LineError } from './errors.ts'

const ASSIGNMENT = /^\s*(?:export\s+)?([^\s=#'"]+)\s*=(.*)$/s
const ENV_ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\', $: '$' }
const PROPERTY_ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', f: '\f' }

/** `${NAME}` stays as it is written. @throws LineError */
export function readEnvKeys(text: string): Entries {
  const entries = new Entries()
  const lines = text.split('\n')
  for (let at = 0; at < lines.length; at += 1) {
    const line = at + 1
    if (/^\s*(#|$)/.test(lines[at] as string)) continue
    const [, name, given] = ASSIGNMENT.exec(lines[at] as string) ?? []
    if (name === undefined || given === undefined) throw new LineError(line, 'expected NAME=VALUE')
    const quote = given.trimStart()[0]
    if (quote !== '"' && quote !== "'") {
      entries.add([name], { value: given.replace(/\s#.*/s, '').trim() }, line)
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
    if (!/^\s*(#|$)/.test(part.slice(end + 1))) throw new LineError(at + 1, 'something follows the closing quote')
    const value = [...parts, part.slice(0, end)].join('\n')
    entries.add(
      [name],
      { value: quote === "'" ? value : value.replace(/\\(.)/gs, (all, char) => ENV_ESCAPES[char] ?? all) },
      line,
    )
  }
  return entries
}

function closingAt(text: string, quote: string): number {
  for (let at = 0; at < text.length; at += quote === '"' && text[at] === '\\' ? 2 : 1) if (text[at] === quote) return at
  return -1
}

/** As `java.util.Properties` reads them, but in UTF-8. @throws LineError */
export function readPropertyKeys(text: string): Entries {
  const entries = new Entries()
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
    entries.add([unescaped(whole.slice(0, end), line)], { value: unescaped(value, line) }, line)
  }
  return entries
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
