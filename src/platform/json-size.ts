/** Measures a JSON text before it is parsed. The three bytes `{},` take sixty on the heap, and `JSON.parse` cannot be interrupted. */

/** Counts the punctuation outside of strings. */
export function measureJson(text: string): { readonly values: number; readonly maps: number; readonly depth: number } {
  const size = { values: 0, maps: 0, depth: 0 }
  let open = 0
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at]
    if (character === '"') at = endOfString(text, at)
    else if (character === ',') size.values += 1
    else if (character === '}' || character === ']') open -= 1
    else if (character === '{' || character === '[') {
      open += 1
      size.depth = Math.max(size.depth, open)
      size.values += 1
      if (character === '{') size.maps += 1
    }
  }
  return size
}

export function endOfString(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end >= 0; end = text.indexOf('"', end + 1)) {
    let backslashes = 0
    while (text[end - 1 - backslashes] === '\\') backslashes += 1
    if (backslashes % 2 === 0) return end
  }
  return text.length
}
