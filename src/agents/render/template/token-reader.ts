/**
 * A cursor over the tokens of a template, shared by the parsers. It also builds their syntax errors.
 */
import { TemplateSyntaxError } from './errors.ts'
import type { TemplateToken, TokenKind } from './lexer.ts'
import { lineAndColumn } from './nodes.ts'

export class TokenReader {
  readonly #file: string
  readonly #source: string
  readonly #tokens: readonly TemplateToken[]
  #next = 0

  /** @param tokens Must end with a token of the kind `end`. */
  constructor(file: string, source: string, tokens: readonly TemplateToken[]) {
    this.#file = file
    this.#source = source
    this.#tokens = tokens
  }

  /** The end offset of the last consumed token. */
  get at(): number {
    return this.#tokens[this.#next - 1]?.end ?? 0
  }

  /** The line of the last consumed token. */
  get line(): number {
    return lineAndColumn(this.#source, this.#tokens[Math.max(0, this.#next - 1)]?.at ?? 0).line
  }

  /** Returns the next token without consuming it. With `ahead` = 1, returns the token after that. */
  peek(ahead = 0): TemplateToken {
    return this.#tokens[Math.min(this.#next + ahead, this.#tokens.length - 1)] as TemplateToken
  }

  next(): TemplateToken {
    const token = this.peek()
    if (this.#next < this.#tokens.length) this.#next += 1
    return token
  }

  /** Consumes the next token, which must be of this kind. @throws TemplateSyntaxError */
  expect(kind: TokenKind, context: string): TemplateToken {
    const token = this.next()
    if (token.kind !== kind) throw this.unexpected(token, context)
    return token
  }

  unexpected(token: TemplateToken, context: string): TemplateSyntaxError {
    const text = token.kind === 'end' ? 'EOF' : `"${this.#source.slice(token.at, token.end)}"`
    return this.error(`unexpected ${token.kind === 'word' ? `<${token.text}>` : text} in ${context}`)
  }

  /** An error at the last consumed token. */
  error(problem: string): TemplateSyntaxError {
    return new TemplateSyntaxError(this.#file, this.line, problem)
  }
}
