/**
 * Splits the text of a template into tokens. It handles delimiters, whitespace trimming, comments, and the string and number literals of Go
 * 1.19.
 */
import { TemplateSyntaxError } from './errors.ts'
import { lineAndColumn, type SourceSpan } from './nodes.ts'
import { unquote } from './quoted.ts'
import { withoutTrailing } from './text-builder.ts'

export type TokenKind =
  | 'text'
  | 'open'
  | 'close'
  | 'field'
  | 'dot'
  | 'variable'
  | 'word'
  | 'string'
  | 'char'
  | 'number'
  | 'pipe'
  | 'declare'
  | 'assign'
  | 'comma'
  | 'leftParen'
  | 'rightParen'
  | 'end'

export interface TemplateToken extends SourceSpan {
  readonly kind: TokenKind
  /** The source text. For a string or character literal this is the decoded value, and for text it is the text after trimming. */
  readonly text: string
  readonly hasSpaceBefore: boolean
}

/** Each token takes up to 200 bytes once it is parsed, and the agent keeps parsed templates in memory. */
const TOKENS_MAX = 500_000
const BLANKS = ' \t\r\n'
const NAME = /[\p{L}\p{Nd}_]+/uy
const NUMBER =
  /[+-]?(?:0[xX][0-9a-fA-F_]+|0[bB][01_]+|0[oO][0-7_]+|(?:[0-9][0-9_]*\.?[0-9_]*|\.[0-9][0-9_]*)(?:[eE][+-]?[0-9_]+)?)/y
const NAME_CHAR = /[\p{L}\p{Nd}_]/u

/** Splits a template into tokens. @throws TemplateSyntaxError */
export function lex(file: string, source: string): readonly TemplateToken[] {
  return new Lexer(file, source).run()
}

class Lexer {
  readonly #file: string
  readonly #source: string
  readonly #tokens: TemplateToken[] = []
  #at = 0
  #depth = 0
  /** Leading whitespace must be trimmed from the next text. */
  #trimsNextText = false

  constructor(file: string, source: string) {
    this.#file = file
    this.#source = source
  }

  run(): readonly TemplateToken[] {
    const source = this.#source
    while (this.#at < source.length) {
      const open = source.indexOf('{{', this.#at)
      const end = open < 0 ? source.length : open
      const trimsBefore = open >= 0 && source[open + 2] === '-' && isBlank(source[open + 3])
      this.#lexText(end, trimsBefore)
      if (open < 0) break
      this.#at = open + (trimsBefore ? 4 : 2)
      if (this.#skipComment(open)) continue
      this.#push('open', open, false)
      this.#lexAction(open)
    }
    this.#at = source.length
    this.#push('end', this.#at, false, '')
    return this.#tokens
  }

  #lexText(end: number, trimsBefore: boolean): void {
    let text = this.#source.slice(this.#at, end)
    if (this.#trimsNextText) text = text.replace(/^[ \t\r\n]+/, '')
    if (trimsBefore) text = withoutTrailing(text, BLANKS)
    this.#trimsNextText = false
    const at = this.#at
    this.#at = end
    if (text !== '') this.#push('text', at, false, text)
  }

  /** Consumes a comment, which must be adjacent to its delimiters. Returns false if there is none. */
  #skipComment(open: number): boolean {
    const source = this.#source
    let at = this.#at
    if (this.#at > open + 2) while (isBlank(source[at])) at += 1
    if (!source.startsWith('/*', at)) return false
    const close = source.indexOf('*/', at + 2)
    if (close < 0) throw this.#error(open, 'unclosed comment')
    at = close + 2
    const trims = isBlank(source[at]) && /^[ \t\r\n]+-\}\}/.test(source.slice(at, at + 1_000))
    if (trims) at = source.indexOf('-', at) + 1
    if (!source.startsWith('}}', at)) throw this.#error(open, 'comment ends before closing delimiter')
    this.#at = at + 2
    this.#trimsNextText = trims
    return true
  }

  /** Consumes tokens up to the closing delimiter. */
  #lexAction(open: number): void {
    const source = this.#source
    this.#depth = 0
    while (true) {
      const from = this.#at
      while (isBlank(source[this.#at])) this.#at += 1
      const hasSpaceBefore = this.#at > from
      const at = this.#at
      const trims = hasSpaceBefore && source.startsWith('-}}', at)
      if (trims || source.startsWith('}}', at)) {
        if (this.#depth > 0) throw this.#error(at, 'unclosed left paren')
        this.#at = at + (trims ? 3 : 2)
        this.#push('close', at, hasSpaceBefore)
        this.#trimsNextText = trims
        return
      }
      if (at >= source.length) throw this.#error(open, 'unclosed action')
      this.#lexToken(at, hasSpaceBefore)
    }
  }

  #lexToken(at: number, hasSpaceBefore: boolean): void {
    const source = this.#source
    const char = source[at] as string
    if (char === '"') this.#lexQuoted(at, hasSpaceBefore, '"')
    else if (char === '`') this.#lexRawString(at, hasSpaceBefore)
    else if (char === "'") this.#lexQuoted(at, hasSpaceBefore, "'")
    else if (char === ':') {
      if (source[at + 1] !== '=') throw this.#error(at, 'expected :=')
      this.#emit('declare', at, 2, hasSpaceBefore)
    } else if (char === '=') this.#emit('assign', at, 1, hasSpaceBefore)
    else if (char === '|') this.#emit('pipe', at, 1, hasSpaceBefore)
    else if (char === ',') this.#emit('comma', at, 1, hasSpaceBefore)
    else if (char === '(') {
      this.#depth += 1
      this.#emit('leftParen', at, 1, hasSpaceBefore)
    } else if (char === ')') {
      this.#depth -= 1
      if (this.#depth < 0) throw this.#error(at, "unexpected right paren U+0029 ')'")
      this.#emit('rightParen', at, 1, hasSpaceBefore)
    } else if (char === '.' && !/[0-9]/.test(source[at + 1] ?? '')) {
      const name = this.#match(NAME, at + 1)
      this.#emit(name === '' ? 'dot' : 'field', at, 1 + name.length, hasSpaceBefore)
      this.#checkTerminator(at)
    } else if (char === '$') {
      this.#emit('variable', at, 1 + this.#match(NAME, at + 1).length, hasSpaceBefore)
      this.#checkTerminator(at)
    } else if (/[0-9+.-]/.test(char)) {
      const number = this.#match(NUMBER, at)
      const next = source.slice(at + number.length, at + number.length + 2)
      if (number === '' || NAME_CHAR.test(next.charAt(0)) || next.startsWith('.')) {
        throw this.#error(at, `bad number syntax: ${JSON.stringify(source.slice(at, at + number.length + 1))}`)
      }
      this.#emit('number', at, number.length, hasSpaceBefore)
    } else {
      const name = this.#match(NAME, at)
      if (name === '') {
        const codePoint = source.codePointAt(at) as number
        const hex = codePoint.toString(16).toUpperCase().padStart(4, '0')
        throw this.#error(at, `unexpected bad character U+${hex} '${String.fromCodePoint(codePoint)}' in command`)
      }
      this.#emit('word', at, name.length, hasSpaceBefore)
      this.#checkTerminator(at)
    }
  }

  /** A name must be followed by whitespace or a terminating character. */
  #checkTerminator(at: number): void {
    const next = this.#source[this.#at]
    if (next === undefined || isBlank(next) || '.,|:)('.includes(next) || next === '=') return
    if (this.#source.startsWith('}}', this.#at)) return
    const codePoint = this.#source.codePointAt(this.#at) as number
    const hex = codePoint.toString(16).toUpperCase().padStart(4, '0')
    throw this.#error(at, `bad character U+${hex} '${String.fromCodePoint(codePoint)}'`)
  }

  #lexQuoted(at: number, hasSpaceBefore: boolean, quote: '"' | "'"): void {
    const source = this.#source
    const what = quote === '"' ? 'unterminated quoted string' : 'unterminated character constant'
    let end = at + 1
    while (source[end] !== quote) {
      if (source[end] === '\\') end += 1
      if (end >= source.length || source[end] === '\n') throw this.#error(at, what)
      end += 1
    }
    const value = unquote(source.slice(at + 1, end), quote)
    if (value === undefined || (quote === "'" && [...value].length !== 1)) {
      throw this.#error(
        at,
        `malformed ${quote === '"' ? 'string' : 'character constant'}: ${source.slice(at, end + 1)}`,
      )
    }
    this.#at = end + 1
    this.#push(quote === '"' ? 'string' : 'char', at, hasSpaceBefore, value)
  }

  #lexRawString(at: number, hasSpaceBefore: boolean): void {
    const end = this.#source.indexOf('`', at + 1)
    if (end < 0) throw this.#error(at, 'unterminated raw quoted string')
    this.#at = end + 1
    this.#push('string', at, hasSpaceBefore, this.#source.slice(at + 1, end).replaceAll('\r', ''))
  }

  #match(pattern: RegExp, at: number): string {
    pattern.lastIndex = at
    return pattern.exec(this.#source)?.[0] ?? ''
  }

  #emit(kind: TokenKind, at: number, length: number, hasSpaceBefore: boolean): void {
    this.#at = at + length
    this.#push(kind, at, hasSpaceBefore)
  }

  #push(kind: TokenKind, at: number, hasSpaceBefore: boolean, text = this.#source.slice(at, this.#at)): void {
    if (this.#tokens.length >= TOKENS_MAX)
      throw this.#error(at, `the template has more than ${TOKENS_MAX} words and delimiters: use range, or split it`)
    this.#tokens.push({ kind, text, at, end: this.#at, hasSpaceBefore })
  }

  #error(at: number, problem: string): TemplateSyntaxError {
    return new TemplateSyntaxError(this.#file, lineAndColumn(this.#source, at).line, problem)
  }
}

function isBlank(char: string | undefined): boolean {
  return char !== undefined && BLANKS.includes(char)
}
