/**
 * Text that is put together from pieces, within the budget.
 *
 * Owns: the price of building text, and what V8 keeps behind a string: `+` only links its two sides, and a slice keeps all that it was cut from.
 */
import { type Budget, CHAR_BYTES } from './budget.ts'
import { FunctionError } from './errors.ts'

/** Characters of the output, and of any other text. A file of more is no configuration. */
const TEXT_CHARS_MAX = 64 * 1024 * 1024
/** So many pieces are joined at once: a short one takes more memory than its characters. */
const PIECES_MAX = 1024
const PIECE_STEPS = 0.5
/** Shorter text is always copied. */
const LINKED_CHARS_MIN = 256
/** V8 copies what is shorter. */
const SLICED_CHARS_MIN = 13
/** A text that grows is copied so often while its length doubles. That takes linear time, and keeps its links smaller than its characters. */
const COPIES_PER_DOUBLING = 32
/** Characters that `rewritten` changes between two looks at the budget. */
const CHUNK_CHARS = 16 * 1024

export class TextBuilder {
  readonly #budget: Budget
  readonly #joined: string[] = []
  #pieces: string[] = []
  #chars = 0

  constructor(budget: Budget) {
    this.#budget = budget
  }

  /** @throws FunctionError */
  add(piece: string): void {
    this.#budget.spend(PIECE_STEPS)
    if (piece === '') return
    this.#chars += piece.length
    if (this.#chars > TEXT_CHARS_MAX)
      throw new FunctionError(`the text is longer than ${TEXT_CHARS_MAX} characters: split it into several files`)
    this.#budget.holdBytes(CHAR_BYTES * piece.length)
    if (this.#pieces.push(piece) < PIECES_MAX) return
    this.#joined.push(this.#pieces.join(''))
    this.#pieces = []
  }

  /** Frees the text's bytes in the budget. A caller that keeps the text must hold them again. */
  finish(): string {
    this.#budget.freeBytes(CHAR_BYTES * this.#chars)
    const pieces = this.#joined.length === 0 ? this.#pieces : [...this.#joined, ...this.#pieces]
    const mayLink = this.#chars >= LINKED_CHARS_MIN && this.#joined.length === 0
    const at = mayLink ? pieces.findIndex(({ length }) => sizeClass(length) === sizeClass(this.#chars)) : -1
    const kept = pieces[at]
    this.#budget.scan(this.#chars - (kept?.length ?? 0))
    if (kept === undefined) return pieces.join('')
    return detached(pieces.slice(0, at).join('')) + kept + detached(pieces.slice(at + 1).join(''))
  }
}

function sizeClass(chars: number): number {
  return Math.floor(Math.log2(chars) * COPIES_PER_DOUBLING)
}

/** The same characters, without a hold on the longer text that they may have been cut from. */
export function detached(text: string): string {
  return text.length < SLICED_CHARS_MIN ? text : ` ${text}`.slice(1)
}

/** Text after a change that treats each character by itself, at the price of a step for each that it adds or for four that it keeps. */
export function rewritten(text: string, budget: Budget, change: (chunk: string) => string): string {
  const result = new TextBuilder(budget)
  for (let from = 0; from < text.length; ) {
    const splitsPair = (text.codePointAt(from + CHUNK_CHARS - 1) ?? 0) > 0xffff
    const chunk = text.slice(from, from + CHUNK_CHARS + Number(splitsPair))
    const changed = detached(change(chunk))
    budget.spend(chunk.length / 4 + Math.abs(changed.length - chunk.length))
    result.add(changed)
    from += chunk.length
  }
  return result.finish()
}

/** Without any of these characters at its end. `/ +$/` would begin anew at each blank of a run that is not the last. */
export function withoutTrailing(text: string, chars: string): string {
  let end = text.length
  while (end > 0 && chars.includes(text.charAt(end - 1))) end -= 1
  return text.slice(0, end)
}
