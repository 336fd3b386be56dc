/**
 * The keys of a JSON file. Numbers and flags are the text that was written.
 *
 * `JSON.parse` judges the syntax. It would turn 1.10 into 1.1 and keep the last of two equal names, so the text is then walked token by token.
 */
import { DEPTH_MAX, Entries, refuseTwice, tooDeep } from './entries.ts'
import { LineError } from './errors.ts'

/** @throws LineError */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    const { message } = error as SyntaxError
    const [, problem, line] = /^(.*?)(?: in JSON)? at position \d+ \(line (\d+)/s.exec(message) ?? []
    throw new LineError(
      line === undefined ? lineOfFault(text) : Number(line),
      `this is not JSON: ${problem ?? message.replace(/, (\.\.\.)?".*/s, '')}`,
    )
  }
}

/** V8 gives no position for an unexpected token. It is on the last line of the shortest beginning that has the same fault. */
function lineOfFault(text: string): number {
  const lines = text.split('\n')
  let [low, high] = [1, lines.length]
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

/** @param text has passed `parseJson`, and holds an object. @throws LineError */
export function readJsonKeys(text: string): Entries {
  const entries = new Entries()
  const tokens = new Tokens(text)
  const add = (names: readonly string[], token: string): void => {
    const { line } = tokens
    if (names.length > DEPTH_MAX) throw tooDeep(line)
    if (token === 'null')
      throw new LineError(line, `"${names.join('/')}" is null; write "" for an empty value, or leave it out`)
    if (token !== '{' && token !== '[') {
      entries.add(names, { value: token.startsWith('"') ? JSON.parse(token) : token }, line)
      return
    }
    if (names.length > 0) entries.add(names, { value: undefined }, line)
    const seen = new Map<string, number>()
    for (let next = tokens.next(), at = 0; next !== '}' && next !== ']'; next = tokens.next(), at += 1) {
      if (token === '[') add([...names, String(at)], next)
      else {
        const name: string = JSON.parse(next)
        refuseTwice(seen, name, tokens.line)
        add([...names, name], tokens.next())
      }
    }
  }
  add([], tokens.next())
  return entries
}

/** Of valid JSON, without commas and colons. */
class Tokens {
  line = 1
  readonly #text: string
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  next(): string {
    const text = this.#text
    for (; ' \t\r\n,:'.includes(text.charAt(this.#at)) && this.#at < text.length; this.#at += 1) {
      if (text[this.#at] === '\n') this.line += 1
    }
    const from = this.#at
    let to = from + 1
    if (text[from] === '"') {
      while (text[to] !== '"') to += text[to] === '\\' ? 2 : 1
      to += 1
    } else if (!'{}[]'.includes(text.charAt(from))) {
      while (!' \t\r\n,]}'.includes(text.charAt(to))) to += 1
    }
    this.#at = to
    return text.slice(from, to)
  }
}
