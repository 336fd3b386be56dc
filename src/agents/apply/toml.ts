/** Parses a TOML file into a document. Numbers and dates keep their source text. */
import { parse as parseValues } from 'smol-toml'
import { type AST, ParseError, parseTOML } from 'toml-eslint-parser'
import { collection, type DocumentNode, type NodeType, scalar } from '../../document/node.ts'
import { LineError } from './errors.ts'
import { countOccurrences, DocumentBudget, ESCAPES_MAX, KEYS_MAX, NAME_CHARS_MAX, tooManyError } from './limits.ts'

/**
 * The parser passes all characters of a string as arguments of one call, which overflows the stack. Longer strings are extracted and parsed
 * separately.
 */
const STRING_CHARS_MAX = 16 * 1024
/** The limit for punctuation marks and comments. */
const TOML_TOKENS_MAX = 3 * KEYS_MAX
const TYPES: Readonly<Record<string, NodeType>> = {
  string: 'text',
  integer: 'number',
  float: 'number',
  boolean: 'boolean',
}

/** A map or a list that later lines may add to. */
interface OpenTable {
  readonly depth: number
  readonly children: DocumentNode[]
  readonly tables: Map<string, OpenTable>
}

/** @throws LineError */
export function readToml(raw: string): DocumentNode {
  const { text, strings } = extractLongStrings(raw)
  const budget = new DocumentBudget()
  const enter = (table: OpenTable, name: string, type: NodeType, line: number): OpenTable => {
    const known = table.tables.get(name)
    if (known !== undefined) return known
    const inner: OpenTable = { depth: table.depth + 1, children: [], tables: new Map() }
    budget.countNode(line, inner.depth)
    table.tables.set(name, inner)
    table.children.push(collection(name, type, inner.children))
    return inner
  }
  const enterPath = (from: OpenTable, names: readonly (string | number)[], line: number): OpenTable =>
    names.reduce(
      (table, name, at) => enter(table, String(name), typeof names[at + 1] === 'number' ? 'list' : 'map', line),
      from,
    )
  const addPair = (table: OpenTable, { key, value }: AST.TOMLKeyValue): void => {
    const names = key.keys.map((one) => (one.type === 'TOMLBare' ? one.name : one.value))
    add(enterPath(table, names.slice(0, -1), key.loc.start.line), names.at(-1) as string, value)
  }
  const add = (table: OpenTable, name: string, node: AST.TOMLContentNode): void => {
    const { line } = node.loc.start
    if (node.type === 'TOMLValue') {
      const value = node.kind === 'string' ? (strings.get(node.range[0]) ?? node.value) : text.slice(...node.range)
      budget.countNode(line, table.depth + 1, value)
      table.children.push(scalar(name, TYPES[node.kind] ?? 'bare', value))
      return
    }
    const inner = enter(table, name, node.type === 'TOMLArray' ? 'list' : 'map', line)
    if (node.type === 'TOMLInlineTable') for (const pair of node.body) addPair(inner, pair)
    else for (const [at, item] of node.elements.entries()) add(inner, String(at), item)
  }
  const top: OpenTable = { depth: 0, children: [], tables: new Map() }
  for (const part of parse(text).body[0].body) {
    if (part.type === 'TOMLKeyValue') addPair(top, part)
    else {
      const table = enterPath(top, part.resolvedKey, part.loc.start.line)
      for (const pair of part.body) addPair(table, pair)
    }
  }
  return collection('', 'map', top.children)
}

function parse(text: string): AST.TOMLProgram {
  try {
    return parseTOML(text)
  } catch (error) {
    throw error instanceof ParseError ? new LineError(error.lineNumber, 'this is not TOML', error.message) : error
  }
}

/**
 * Replaces each long string by an empty one with the same number of lines. `strings` has the original values, by position in the new text.
 */
function extractLongStrings(raw: string): { text: string; strings: ReadonlyMap<number, string> } {
  const strings = new Map<number, string>()
  const tokenPattern = /#[^\n]*|"""|'''|["'=,.[{]|[\w+:-]+/g
  let text = ''
  let from = 0
  let count = 0
  let pairs = 0
  let escapes = 0
  for (let token = tokenPattern.exec(raw); token !== null; token = tokenPattern.exec(raw)) {
    if (/^[\w+:-]/.test(token[0])) {
      if (token[0].length <= NAME_CHARS_MAX) continue
      const line = countOccurrences('\n', raw.slice(0, token.index)) + 1
      throw new LineError(
        line,
        `a name or number has more than ${NAME_CHARS_MAX} characters; if it is text, put it in quotes`,
      )
    }
    if (token[0] === '=' && ++pairs > KEYS_MAX) throw tooManyError(undefined, KEYS_MAX, 'keys')
    if (++count > TOML_TOKENS_MAX) throw tooManyError(undefined, TOML_TOKENS_MAX, 'tokens')
    if (!/^["']/.test(token[0])) continue
    tokenPattern.lastIndex = endOfString(raw, tokenPattern.lastIndex, token[0])
    const literal = raw.slice(token.index, tokenPattern.lastIndex)
    if (literal.length <= STRING_CHARS_MAX) continue
    if (token[0].startsWith('"')) escapes += countOccurrences('\\', literal)
    if (escapes > ESCAPES_MAX) throw tooManyError(undefined, ESCAPES_MAX, 'escapes')
    text += raw.slice(from, token.index)
    try {
      strings.set(text.length, parseValues(`value = ${literal}`)['value'] as string)
    } catch {
      throw new LineError(
        countOccurrences('\n', text) + 1,
        'this string is not closed, or has a character that TOML forbids',
      )
    }
    text += `"""${'\\\n'.repeat(countOccurrences('\n', literal))}"""`
    from = tokenPattern.lastIndex
  }
  return { text: text + raw.slice(from), strings }
}

function endOfString(text: string, from: number, quote: string): number {
  let at = from
  while (at < text.length && !text.startsWith(quote, at)) at += quote[0] === '"' && text[at] === '\\' ? 2 : 1
  at += quote.length
  // A multi-line string may have quotes just before its closing delimiter.
  while (quote.length > 1 && text[at] === quote[0]) at += 1
  return at
}
