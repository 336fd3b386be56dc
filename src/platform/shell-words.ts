/** Quotes arguments for a shell, so that no text from the store can be executed as a command. Pure. */

export function commandLine(words: readonly string[]): string {
  return words.map(quoted).join(' ')
}

function quoted(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word
  // A terminal interprets control characters even within quotes, so they are escaped in the `$'…'` syntax of bash and zsh.
  if (/[\x00-\x1f\x7f-\x9f]/.test(word)) {
    const escaped = word.replace(/[\x00-\x1f\x7f-\x9f'\\]/g, (char) => {
      const code = char.charCodeAt(0)
      return code < 0x80 ? `\\${code.toString(8).padStart(3, '0')}` : `\\u${code.toString(16).padStart(4, '0')}`
    })
    return `$'${escaped}'`
  }
  return `'${word.replaceAll("'", "'\\''")}'`
}
