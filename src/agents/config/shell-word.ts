/** The value of an assignment as `sh` and `bash` read it, where that is mere text. */

export interface ShellWord {
  readonly value: string
  /** As it stands in the file, up to the end of its last line. */
  readonly written: string
}

/** Before anything else, a dollar sign stands for itself. */
const EXPANSION = /^(`|\$([\w{([@*#?$!-]|\\\n))/
const SPECIAL_UNQUOTED = /^([;&|<>()]|\$['"])/
const REST_OF_LINE = /(?:[ \t]*;)?[ \t]*(?:#[^\n]*)?(?=\n|$)/y

/**
 * @param start Just behind the equals sign.
 * @returns undefined if a shell would expand something, run something, or fail.
 */
export function shellWord(text: string, start = 0): ShellWord | undefined {
  let [value, quote, at] = ['', '', start]
  for (; at < text.length && (quote !== '' || !' \t\n;'.includes(text.charAt(at))); at += 1) {
    const char = text.charAt(at)
    if (char === quote) quote = ''
    else if (quote === "'") value += char
    else if (char === '\\') value += unescaped(text.charAt(++at), quote)
    else if (isActive(text.slice(at, at + 3), quote, value)) return undefined
    else if (quote === '' && `'"`.includes(char)) quote = char
    else value += char
  }
  REST_OF_LINE.lastIndex = at
  if (quote !== '' || !REST_OF_LINE.test(text)) return undefined
  return { value, written: text.slice(start, REST_OF_LINE.lastIndex) }
}

function unescaped(char: string, quote: string): string {
  if (char === '\n') return ''
  return quote === '' || '$`"\\'.includes(char) ? char : `\\${char}`
}

function isActive(ahead: string, quote: string, before: string): boolean {
  if (EXPANSION.test(ahead)) return true
  const isHome = ahead.startsWith('~') && (before === '' || before.endsWith(':'))
  return quote === '' && (isHome || SPECIAL_UNQUOTED.test(ahead))
}
