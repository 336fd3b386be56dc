/**
 * Text of others on a terminal or in a log: what would move the cursor, begin a line or turn the direction of writing is shown escaped.
 *
 * Owns: which characters those are, and how they are shown: as in JSON. Keys, values, names and messages of other programs may hold anything.
 */

/** Controls, ends of lines and paragraphs, marks of direction, and a byte-order mark, which nobody sees. */
const HIDDEN = /[\p{Cc}\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/gu
const SHORT: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** For one line, or a part of one. */
export function printable(text: string): string {
  return text.replace(HIDDEN, escaped)
}

/** For text whose own line feeds and tabs are meant: those stay. */
export function printableLines(text: string): string {
  return text.replace(HIDDEN, (character) =>
    character === '\n' || character === '\t' ? character : escaped(character),
  )
}

/** For the stack of an error: a line feed stays where a frame or a cause begins. Others belong to the message. */
export function printableStack(stack: string): string {
  return stack.replace(HIDDEN, (character, at: number) =>
    character === '\n' && /^(\s+at |caused by: )/.test(stack.slice(at + 1, at + 20)) ? character : escaped(character),
  )
}

function escaped(character: string): string {
  return SHORT[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}
