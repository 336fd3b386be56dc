/** Parses the value of an assignment as `sh` and `bash` do, if it is literal text. */
import { StringBuilder } from './string-builder.ts'

export interface ShellWord {
  /** Undefined if a shell would expand something, run something, or fail. */
  readonly value: string | undefined
  /** The source text, up to the end of its last line. If `value` is undefined, only the part that was parsed. */
  readonly raw: string
}

/** Matches literal characters, keyed by the quote that is open. */
const LITERAL_RUN: Readonly<Record<string, RegExp>> = {
  '': /[^ \t\n;&|<>()$`~'"\\]+/y,
  '"': /[^$`"\\]+/y,
  "'": /[^']+/y,
}
/** A dollar sign followed by any other character is literal. */
const EXPANSION = /^(`|\$([\w{([@*#?$!-]|\\\n))/
const SPECIAL_UNQUOTED = /^([;&|<>()]|\$['"])/
const REST_OF_LINE = /[ \t]*(?:;[ \t]*)?(?:#[^\n]*)?(?=\n|$)/y

/** @param start The position just after the equals sign. */
export function parseShellWord(text: string, start = 0): ShellWord {
  const value = new StringBuilder()
  let quote = ''
  let last = ''
  let at = start
  const append = (piece: string, rawChars: number): void => {
    value.add(piece)
    last = piece || last
    at += rawChars
  }
  while (at < text.length && (quote !== '' || !' \t\n;'.includes(text.charAt(at)))) {
    const char = text.charAt(at)
    const plainChars = charsMatched(LITERAL_RUN[quote] as RegExp, text, at)
    if (plainChars !== undefined) append(text.slice(at, at + plainChars), plainChars)
    else if (char === '\\') append(decodeEscape(text.charAt(at + 1), quote), 2)
    else if (`'"`.includes(char)) {
      quote = quote === '' ? char : ''
      at += 1
    } else if (isShellSyntax(text.slice(at, at + 3), quote, last))
      return { value: undefined, raw: text.slice(start, at) }
    else append(char, 1)
  }
  const restChars = quote === '' ? charsMatched(REST_OF_LINE, text, at) : undefined
  return {
    value: restChars === undefined ? undefined : String(value),
    raw: text.slice(start, at + (restChars ?? 0)),
  }
}

function charsMatched(sticky: RegExp, text: string, at: number): number | undefined {
  sticky.lastIndex = at
  return sticky.test(text) ? sticky.lastIndex - at : undefined
}

function decodeEscape(char: string, quote: string): string {
  if (char === '\n') return ''
  return quote === '' || '$`"\\'.includes(char) ? char : `\\${char}`
}

/** @param before The end of the value so far. */
function isShellSyntax(ahead: string, quote: string, before: string): boolean {
  if (EXPANSION.test(ahead)) return true
  const isHome = ahead.startsWith('~') && (before === '' || before.endsWith(':'))
  return quote === '' && (isHome || SPECIAL_UNQUOTED.test(ahead))
}
