/**
 * Parses boolean values. The accepted spellings are Go's, so that old command lines and unit files keep their meaning.
 */

/** Returns undefined if the text is not a boolean. */
export function parseSwitch(text: string): boolean | undefined {
  if (/^(1|t|T|true|TRUE|True)$/.test(text)) return true
  if (/^(0|f|F|false|FALSE|False)$/.test(text)) return false
  return undefined
}
