/** The value of an assignment as `sh` and `bash` read it, where that is mere text. */
import { LongText } from './long-text.ts'

export interface ShellWord {
  /** Undefined: a shell would expand something, run something, or fail. */
  readonly value: string | undefined
  /** As it stands in the file, up to the end of its last line. Without a value, as far as it was read. */
  readonly written: string
}

/** Characters that stand for themselves, by the quote that is open. */
const PLAIN: Readonly<Record<string, RegExp>> = { '': /[^ \t\n;&|<>()$`~'"\\]+/y, '"': /[^$`"\\]+/y, "'": /[^']+/y }
/** Before anything else, a dollar sign stands for itself. */
const EXPANSION = /^(`|\$([\w{([@*#?$!-]|\\\n))/
const SPECIAL_UNQUOTED = /^([;&|<>()]|\$['"])/
const REST_OF_LINE = /[ \t]*(?:;[ \t]*)?(?:#[^\n]*)?(?=\n|$)/y

/** @param start Just behind the equals sign. */
export function shellWord(text: string, start = 0): ShellWord {
  const value = new LongText()
  let [quote, last, at] = ['', '', start]
  const take = (piece: string, writtenChars: number): void => {
    value.add(piece)
    last = piece || last
    at += writtenChars
  }
  while (at < text.length && (quote !== '' || !' \t\n;'.includes(text.charAt(at)))) {
    const char = text.charAt(at)
    const plainChars = charsMatched(PLAIN[quote] as RegExp, text, at)
    if (plainChars !== undefined) take(text.slice(at, at + plainChars), plainChars)
    else if (char === '\\') take(unescaped(text.charAt(at + 1), quote), 2)
    else if (`'"`.includes(char)) {
      quote = quote === '' ? char : ''
      at += 1
    } else if (isActive(text.slice(at, at + 3), quote, last))
      return { value: undefined, written: text.slice(start, at) }
    else take(char, 1)
  }
  const restChars = quote === '' ? charsMatched(REST_OF_LINE, text, at) : undefined
  return {
    value: restChars === undefined ? undefined : String(value),
    written: text.slice(start, at + (restChars ?? 0)),
  }
}

function charsMatched(sticky: RegExp, text: string, at: number): number | undefined {
  sticky.lastIndex = at
  return sticky.test(text) ? sticky.lastIndex - at : undefined
}

function unescaped(char: string, quote: string): string {
  if (char === '\n') return ''
  return quote === '' || '$`"\\'.includes(char) ? char : `\\${char}`
}

/** @param before The end of the value so far. */
function isActive(ahead: string, quote: string, before: string): boolean {
  if (EXPANSION.test(ahead)) return true
  const isHome = ahead.startsWith('~') && (before === '' || before.endsWith(':'))
  return quote === '' && (isHome || SPECIAL_UNQUOTED.test(ahead))
}
