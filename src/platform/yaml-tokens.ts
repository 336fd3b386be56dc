/** Bounds the YAML library's memory use: a tokenizer for counting tokens before parsing, and a way to make its errors cheap. */
import { CST, Lexer } from 'yaml'

export interface YamlToken {
  /** `scalar` announces an unquoted value, and `text` is that value. Empty for a token that the library does not recognize. */
  readonly type: string
  readonly source: string
  readonly line: number
}

export function* yamlTokens(text: string): Generator<YamlToken, void, void> {
  let type = ''
  let line = 1
  for (const source of new Lexer().lex(text)) {
    type = type === 'scalar' ? 'text' : (CST.tokenType(source) ?? '')
    yield { type, source, line }
    for (let at = source.indexOf('\n'); at !== -1; at = source.indexOf('\n', at + 1)) line += 1
  }
}

/** The library continues after a syntax error, and keeps an Error for each. Their stack traces would take a kilobyte per byte of input. */
export function withoutStackTraces<T>(parse: () => T): T {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 0
  try {
    return parse()
  } finally {
    Error.stackTraceLimit = stackTraceLimit
  }
}
