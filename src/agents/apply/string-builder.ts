/**
 * Builds a string from millions of pieces in little memory.
 *
 * V8 keeps 32 bytes for each `+=`, and `replace` with a function keeps every match until it is done. A value of the maximum size would fill
 * the heap.
 */

const PIECES_MAX = 4096

export class StringBuilder {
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

/** Replaces each backslash escape. @param code A sticky pattern for the text after the backslash. `decode` receives its match. */
export function replaceEscapes(raw: string, code: RegExp, decode: (code: string) => string): string {
  const text = new StringBuilder()
  let from = 0
  for (let at = raw.indexOf('\\'); at !== -1; at = raw.indexOf('\\', from)) {
    code.lastIndex = at + 1
    const end = code.test(raw) ? code.lastIndex : at + 1
    text.add(raw.slice(from, at) + decode(raw.slice(at + 1, end)))
    from = end
  }
  return text + raw.slice(from)
}
