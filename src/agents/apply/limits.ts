/**
 * Size limits for input files of every format. A parser uses a hundred times the memory of its input, so tokens are counted before it runs.
 */

import { DEPTH_MAX, type DocumentNode } from '../../document/node.ts'
import { scaledToHeap } from '../../platform/heap-scaling.ts'
import { LineError } from './errors.ts'

const KEYS_MAX_UNSCALED = 200_000
/** A few lines of YAML can expand to billions of keys. */
export const KEYS_MAX = scaledToHeap(KEYS_MAX_UNSCALED, 2)
/** The most keys in the store directory that is compared with a file, or exported to one. */
export const STORED_KEYS_MAX = 4 * KEYS_MAX
/** Limits both lines and tokens. It allows seven for each key of the largest file. */
export const TOKENS_MAX = 7 * KEYS_MAX
/** The limits for all values together, and for one value. No request can carry a longer value. */
const CHARS_MAX = scaledToHeap(256 * 1024 * 1024, 2)
const VALUE_CHARS_MAX = 10 * 1024 * 1024
/** The parsers build double-quoted YAML text and both characters of an escape one character at a time, at 32 bytes each. */
export const QUOTED_CHARS_MAX = Math.floor(CHARS_MAX / 8)
export const ESCAPES_MAX = Math.floor(QUOTED_CHARS_MAX / 2)
/** The limit for all paths together. A long name is repeated in every path below it. */
export const PATH_CHARS_MAX = Math.floor(CHARS_MAX / 4)
/** No member accepts a longer key. V8 hashes very long strings by their length alone, so a map of them would take quadratic time. */
export const NAME_CHARS_MAX = 4096

/** Counts the nodes of one file, or of all files that are applied together. */
export class DocumentBudget {
  #keys = 0
  #chars = 0

  /** @throws LineError */
  countNode(line: number | undefined, depth: number, text = ''): void {
    this.#keys += Math.min(depth, 1)
    this.#chars += text.length
    if (depth > DEPTH_MAX) throw tooDeepError(line)
    if (this.#keys > KEYS_MAX) throw tooManyError(line, KEYS_MAX, 'keys')
    if (this.#chars > CHARS_MAX) throw tooManyError(line, CHARS_MAX, 'characters')
    if (text.length > VALUE_CHARS_MAX) throw tooManyError(line, VALUE_CHARS_MAX, 'characters in one value')
    if (!text.isWellFormed()) throw new LineError(line, 'the value has half of a surrogate pair')
  }

  /** @throws LineError */
  countTree(node: DocumentNode, depth = 0): void {
    this.countNode(undefined, depth, node.text)
    for (const child of node.children) this.countTree(child, depth + 1)
  }
}

export function tooManyError(line: number | undefined, max: number, what: string): LineError {
  return new LineError(
    line,
    `there are more than ${max} ${what}; split the file${KEYS_MAX < KEYS_MAX_UNSCALED ? ', or use a machine with more memory' : ''}`,
  )
}

export function tooDeepError(line: number | undefined): LineError {
  return new LineError(line, `keys are nested more than ${DEPTH_MAX} levels deep`)
}

export function checkNameLength(name: string, line: number | undefined): void {
  if (name.length > NAME_CHARS_MAX)
    throw new LineError(line, `a name has more than ${NAME_CHARS_MAX} characters, which no key can have; shorten it`)
}

/** Records a name in one map. Throws on a duplicate, even if both values are maps. */
export function addUniqueName(seen: Map<string, number>, name: string, line: number): void {
  checkNameLength(name, line)
  const first = seen.get(name)
  if (first !== undefined) throw new LineError(line, `"${name}" is there twice; see line ${first}`)
  seen.set(name, line)
}

export function countOccurrences(part: string, text: string): number {
  let count = 0
  for (let at = text.indexOf(part); at !== -1; at = text.indexOf(part, at + part.length)) count += 1
  return count
}
