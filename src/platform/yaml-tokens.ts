/** What keeps the YAML library within a heap: its tokens, to be counted before it parses, and errors that cost little. */
import { CST, Lexer } from 'yaml'

export interface YamlToken {
  /** `scalar` announces a value without quotes, and `text` is that value. Empty: the library knows no such token. */
  readonly type: string
  readonly source: string
  readonly line: number
}

export function* yamlTokens(text: string): Generator<YamlToken, void, void> {
  let [type, line] = ['', 1]
  for (const source of new Lexer().lex(text)) {
    type = type === 'scalar' ? 'text' : (CST.tokenType(source) ?? '')
    yield { type, source, line }
    for (let at = source.indexOf('\n'); at !== -1; at = source.indexOf('\n', at + 1)) line += 1
  }
}

/** The library goes on after a mistake, and keeps an Error for each. Their stack traces would take a kilobyte for a byte of input. */
export function withoutStackTraces<T>(parse: () => T): T {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 0
  try {
    return parse()
  } finally {
    Error.stackTraceLimit = stackTraceLimit
  }
}
