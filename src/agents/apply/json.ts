/**
 * Parses a JSON file into a document.
 *
 * `JSON.parse` checks the syntax. It would turn 1.10 into 1.1 and keep only the last of two equal names, so the text is then read again
 * token by token.
 */
import { collection, type DocumentNode, scalar } from '../../document/node.ts'
import { typeInYaml } from '../../document/scalars.ts'
import { JsonTokens } from '../../platform/json-tokens.ts'
import { LineError } from './errors.ts'
import { addUniqueName, DocumentBudget, TOKENS_MAX, tooManyError } from './limits.ts'

/** A dump takes a dozen tokens for a key. */
const JSON_TOKENS_MAX = 2 * TOKENS_MAX

/** @throws LineError */
export function parseJson(text: string): unknown {
  const tokens = new JsonTokens(text)
  if (tokens.hasMoreThan(JSON_TOKENS_MAX)) throw tooManyError(tokens.line, JSON_TOKENS_MAX, 'tokens')
  try {
    return JSON.parse(text)
  } catch (error) {
    const { message } = error as SyntaxError
    const [, problem, line] = /^(.*?)(?: in JSON)? at position \d+ \(line (\d+)/s.exec(message) ?? []
    throw new LineError(
      line === undefined ? findErrorLine(text) : Number(line),
      'this is not JSON',
      problem ?? message.replace(/, (\.\.\.)?".*/s, ''),
    )
  }
}

/**
 * V8 gives no position for an unexpected token. A binary search finds the shortest prefix with the same error, and the token is on its last
 * line.
 */
function findErrorLine(text: string): number {
  const lines = text.split('\n')
  let low = 1
  let high = lines.length
  while (low < high) {
    const middle = (low + high) >>> 1
    try {
      JSON.parse(lines.slice(0, middle).join('\n'))
      low = middle + 1
    } catch (error) {
      if ((error as SyntaxError).message.startsWith('Unexpected token')) high = middle
      else low = middle + 1
    }
  }
  return low
}

/** @param text Must have passed `parseJson`. @throws LineError */
export function readJson(text: string): DocumentNode {
  const budget = new DocumentBudget()
  const tokens = new JsonTokens(text)
  const read = (name: string, token: string, depth: number): DocumentNode => {
    const value: string = token.startsWith('"') ? JSON.parse(token) : token
    budget.countNode(tokens.line, depth, value)
    if (token !== '{' && token !== '[') return scalar(name, typeInYaml(token), value)
    const seen = new Map<string, number>()
    const children: DocumentNode[] = []
    for (let next = tokens.next(); next !== '}' && next !== ']'; next = tokens.next()) {
      if (token === '[') children.push(read(String(children.length), next, depth + 1))
      else {
        const field: string = JSON.parse(next)
        addUniqueName(seen, field, tokens.line)
        children.push(read(field, tokens.next(), depth + 1))
      }
    }
    return collection(name, token === '[' ? 'list' : 'map', children)
  }
  return read('', tokens.next(), 0)
}
