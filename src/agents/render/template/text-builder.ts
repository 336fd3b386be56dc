/**
 * Builds strings from pieces, and charges the budget for them.
 *
 * It accounts for the memory that V8 keeps behind a string: `+` only links its two operands, and a slice retains the whole original string.
 */
import { CHAR_BYTES, type RenderBudget } from './budget.ts'
import { FunctionError } from './errors.ts'

/** The length limit for the output and any other string. No configuration file is larger. */
const TEXT_CHARS_MAX = 64 * 1024 * 1024
/** Pieces are joined in batches of this size, because a short piece takes more memory than its characters. */
const PIECES_MAX = 1024
const PIECE_STEPS = 0.5
/** A shorter string is always copied instead of linked. */
const LINKED_CHARS_MIN = 256
/** V8 copies a shorter substring instead of slicing it. */
const SLICED_CHARS_MIN = 13
/**
 * A growing string is copied this many times while its length doubles. That takes linear time, and keeps its links smaller than its
 * characters.
 */
const COPIES_PER_DOUBLING = 32
/** The number of characters that `transformChunks` processes between two budget checks. */
const CHUNK_CHARS = 16 * 1024

export class TextBuilder {
  readonly #budget: RenderBudget
  readonly #joined: string[] = []
  #pieces: string[] = []
  #chars = 0

  constructor(budget: RenderBudget) {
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
    this.#budget.chargeScan(this.#chars - (kept?.length ?? 0))
    if (kept === undefined) return pieces.join('')
    return detachString(pieces.slice(0, at).join('')) + kept + detachString(pieces.slice(at + 1).join(''))
  }
}

function sizeClass(chars: number): number {
  return Math.floor(Math.log2(chars) * COPIES_PER_DOUBLING)
}

/** Copies a string, so that it does not retain a longer string that it may be a slice of. */
export function detachString(text: string): string {
  return text.length < SLICED_CHARS_MIN ? text : ` ${text}`.slice(1)
}

/** Applies a per-character transformation in chunks. It costs one step for each character added, and one for every four characters read. */
export function transformChunks(text: string, budget: RenderBudget, change: (chunk: string) => string): string {
  const result = new TextBuilder(budget)
  for (let from = 0; from < text.length;) {
    const splitsPair = (text.codePointAt(from + CHUNK_CHARS - 1) ?? 0) > 0xffff
    const chunk = text.slice(from, from + CHUNK_CHARS + Number(splitsPair))
    const changed = detachString(change(chunk))
    budget.spend(chunk.length / 4 + Math.abs(changed.length - chunk.length))
    result.add(changed)
    from += chunk.length
  }
  return result.finish()
}

/** Removes any of these characters from the end. A pattern such as `/ +$/` would take quadratic time on a run of spaces in the middle. */
export function withoutTrailing(text: string, chars: string): string {
  let end = text.length
  while (end > 0 && chars.includes(text.charAt(end - 1))) end -= 1
  return text.slice(0, end)
}
