/** The keys of a TOML file. Numbers, flags and dates are the text that was written. */
import { type AST, ParseError, parseTOML } from 'toml-eslint-parser'
import { DEPTH_MAX, Entries, tooDeep } from './entries.ts'
import { LineError } from './errors.ts'

/** @throws LineError */
export function readTomlKeys(text: string): Entries {
  const entries = new Entries()
  const addPair = (above: readonly string[], { key, value }: AST.TOMLKeyValue): void => {
    add([...above, ...key.keys.map((one) => (one.type === 'TOMLBare' ? one.name : one.value))], value)
  }
  const add = (names: readonly string[], node: AST.TOMLContentNode): void => {
    const { line } = node.loc.start
    if (names.length > DEPTH_MAX) throw tooDeep(line)
    if (node.type === 'TOMLValue') {
      entries.add(names, { value: node.kind === 'string' ? node.value : text.slice(...node.range) }, line)
      return
    }
    entries.add(names, { value: undefined }, line)
    if (node.type === 'TOMLInlineTable') for (const pair of node.body) addPair(names, pair)
    else for (const [at, item] of node.elements.entries()) add([...names, String(at)], item)
  }
  for (const part of parse(text).body[0].body) {
    if (part.type === 'TOMLKeyValue') addPair([], part)
    else {
      const names = part.resolvedKey.map(String)
      entries.add(names, { value: undefined }, part.loc.start.line)
      for (const pair of part.body) addPair(names, pair)
    }
  }
  return entries
}

function parse(text: string): AST.TOMLProgram {
  try {
    return parseTOML(text)
  } catch (error) {
    throw error instanceof ParseError ? new LineError(error.lineNumber, error.message) : error
  }
}
