/**
 * Escapes untrusted text for a terminal or a log, in JSON's syntax.
 *
 * Keys, values, names and messages of other programs may contain characters that move the cursor, start a line or change the writing
 * direction.
 */

/** Control characters, line and paragraph separators, direction marks, and the invisible byte-order mark. */
const UNPRINTABLE = /[\p{Cc}\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/gu
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** Escapes text for use within one line. */
export function printable(text: string): string {
  return text.replace(UNPRINTABLE, escaped)
}

/** Escapes text, but keeps its line feeds and tabs. */
export function printableLines(text: string): string {
  return text.replace(UNPRINTABLE, (character) =>
    character === '\n' || character === '\t' ? character : escaped(character),
  )
}

/** Escapes an error's stack. Line feeds are kept before a frame or a cause. Other line feeds belong to the message, and are escaped. */
export function printableStack(stack: string): string {
  return stack.replace(UNPRINTABLE, (character, at: number) =>
    character === '\n' && /^(\s+at |caused by: )/.test(stack.slice(at + 1, at + 20)) ? character : escaped(character),
  )
}

function escaped(character: string): string {
  return SHORT_ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}
