/**
 * Go's `path.Match`, `path.Clean`, `path.Dir` and `path.Base`.
 *
 * Patterns support `*`, `?`, `[a-z]`, `[^a]` and backslash escapes. `*` does not match a slash.
 */
import { posix } from 'node:path'
import { FunctionError } from '../template/errors.ts'
import { withoutTrailing } from '../template/text-builder.ts'

/** The maximum length of a key. V8 cannot compile arbitrarily large regular expressions. */
const PATTERN_CHARS_MAX = 4096

/** Compiles a pattern into a predicate. @throws FunctionError if it is malformed. */
export function compileGlob(pattern: string): (key: string) => boolean {
  if (pattern.length > PATTERN_CHARS_MAX)
    throw new FunctionError(`the pattern is longer than ${PATTERN_CHARS_MAX} characters: write a shorter one`)
  const expression = new RegExp(`^${translate(pattern)}$`, 'su')
  return (key) => expression.test(key)
}

/** The text before the first special character. Every matching key starts with it. */
export function literalPrefix(pattern: string): string {
  return /^[^*?[\\]*/.exec(pattern)?.[0] ?? ''
}

/**
 * Translates a pattern into a regular expression. The text between two stars matches at its first occurrence, without backtracking. A later
 * match is never better, since stars stop at slashes, and backtracking would take exponential time with many stars.
 */
function translate(pattern: string): string {
  const [head = '', ...parts] = splitAtStars([...pattern])
  const last = parts.pop()
  if (last === undefined) return head
  const middle = parts.filter((part) => part !== '').map((part, at) => `(?=([^/]*?${part}))\\${at + 1}`)
  return `${head}${middle.join('')}[^/]*${last}`
}

/** Returns the regular expressions for the parts before, between and after the stars. */
function splitAtStars(chars: readonly string[]): readonly string[] {
  const pieces: string[] = []
  let piece = ''
  for (let at = 0; at < chars.length; at += 1) {
    const char = chars[at] as string
    if (char === '*') {
      pieces.push(piece)
      piece = ''
    } else if (char === '?') piece += '[^/]'
    else if (char === '[') {
      const end = endOfClass(chars, at)
      piece += `(?!/)${classOf(chars.slice(at + 1, end))}`
      at = end
    } else if (char === '\\') {
      at += 1
      if (at >= chars.length) throw patternError()
      piece += escapeChar(chars[at] as string)
    } else piece += escapeChar(char)
  }
  return [...pieces, piece]
}

/** Index of the `]`. */
function endOfClass(chars: readonly string[], from: number): number {
  let at = from + 1
  if (chars[at] === '^') at += 1
  for (let first = true; at < chars.length; at += 1, first = false) {
    if (chars[at] === ']' && !first) return at
    if (chars[at] === '\\') at += 1
  }
  throw patternError()
}

function classOf(chars: readonly string[]): string {
  const negated = chars[0] === '^'
  let ranges = ''
  let at = negated ? 1 : 0
  const one = (): string => {
    let char = chars[at]
    if (char === '-' || char === ']') throw patternError()
    if (char === '\\') {
      at += 1
      char = chars[at]
    }
    if (char === undefined) throw patternError()
    at += 1
    return char
  }
  while (at < chars.length) {
    const low = one()
    if (chars[at] !== '-') {
      ranges += escapeChar(low)
      continue
    }
    at += 1
    const high = one()
    // In Go, a reversed range matches nothing.
    if ((low.codePointAt(0) as number) <= (high.codePointAt(0) as number))
      ranges += `${escapeChar(low)}-${escapeChar(high)}`
  }
  return `[${negated ? '^' : ''}${ranges}]`
}

/** Escapes by code point, because in Unicode mode a backslash before a non-special character is an error. */
function escapeChar(char: string): string {
  return /\w/.test(char) ? char : `\\u{${(char.codePointAt(0) as number).toString(16)}}`
}

function patternError(): FunctionError {
  return new FunctionError('syntax error in pattern')
}

/** Go's path.Clean. */
export function cleanPath(path: string): string {
  return withoutTrailing(posix.normalize(path), '/') || '/'
}

/** Go's path.Dir. */
export function dirOf(path: string): string {
  return cleanPath(path.slice(0, path.lastIndexOf('/') + 1))
}

/** Go's path.Base. */
export function baseOf(path: string): string {
  return path === '' ? '.' : posix.basename(path) || '/'
}
