/**
 * Text that is put together from millions of pieces.
 *
 * V8 keeps 32 bytes for each `+=`, and `replace` with a function keeps every match until the last. A value at its limit would fill the heap.
 */

const PIECES_MAX = 4096

export class LongText {
  #joined = ''
  #pieces: string[] = []

  add(piece: string): void {
    if (this.#pieces.push(piece) === PIECES_MAX) this.#join()
  }

  toString(): string {
    this.#join()
    return this.#joined
  }

  #join(): void {
    this.#joined += this.#pieces.join('')
    this.#pieces = []
  }
}

/** Replaces each backslash and what follows it. @param code Sticky. What may follow. `meaningOf` gets that. */
export function unescaped(written: string, code: RegExp, meaningOf: (code: string) => string): string {
  const text = new LongText()
  let from = 0
  for (let at = written.indexOf('\\'); at !== -1; at = written.indexOf('\\', from)) {
    code.lastIndex = at + 1
    const end = code.test(written) ? code.lastIndex : at + 1
    text.add(written.slice(from, at) + meaningOf(written.slice(at + 1, end)))
    from = end
  }
  return text + written.slice(from)
}
