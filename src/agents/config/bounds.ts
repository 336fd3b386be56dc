/** What a file may hold, whatever its format. A parser takes a hundred times the memory of its input, so tokens are counted before it runs. */

import { DEPTH_MAX, type DocumentNode } from '../../document/node.ts'
import { scaledToHeap } from '../../platform/heap-scaling.ts'
import { LineError } from './errors.ts'

const MOST_KEYS = 200_000
/** A few lines of YAML can stand for billions of keys. */
export const KEYS_MAX = scaledToHeap(MOST_KEYS, 2)
/** In the directory that a file is compared with, or made of. */
export const STORED_KEYS_MAX = 4 * KEYS_MAX
/** Lines, and tokens. Each key of the largest file may take seven. */
export const TOKENS_MAX = 7 * KEYS_MAX
/** Of all values together, and of one. No request can carry a longer one. */
const CHARS_MAX = scaledToHeap(256 * 1024 * 1024, 2)
const VALUE_CHARS_MAX = 10 * 1024 * 1024
/** The libraries build these one by one, at 32 bytes each: YAML's text in double quotes, and both characters of an escape. */
export const QUOTED_CHARS_MAX = Math.floor(CHARS_MAX / 8)
export const ESCAPES_MAX = Math.floor(QUOTED_CHARS_MAX / 2)
/** Of all paths together. A long name is a part of every path below it. */
export const PATH_CHARS_MAX = Math.floor(CHARS_MAX / 4)
/** No member takes a longer key. V8 hashes very long texts by their length alone, so a map of them would take quadratic time. */
export const NAME_CHARS_MAX = 4096

/** Counts the nodes of one file, or of all that are applied together. */
export class Budget {
  #keys = 0
  #chars = 0

  /** @throws LineError */
  spend(line: number | undefined, depth: number, text = ''): void {
    this.#keys += Math.min(depth, 1)
    this.#chars += text.length
    if (depth > DEPTH_MAX) throw tooDeep(line)
    if (this.#keys > KEYS_MAX) throw tooMany(line, KEYS_MAX, 'keys')
    if (this.#chars > CHARS_MAX) throw tooMany(line, CHARS_MAX, 'characters')
    if (text.length > VALUE_CHARS_MAX) throw tooMany(line, VALUE_CHARS_MAX, 'characters in one value')
    if (!text.isWellFormed()) throw new LineError(line, 'the value has half of a surrogate pair')
  }

  /** @throws LineError */
  spendOn(node: DocumentNode, depth = 0): void {
    this.spend(undefined, depth, node.text)
    for (const child of node.children) this.spendOn(child, depth + 1)
  }
}

export function tooMany(line: number | undefined, max: number, what: string): LineError {
  return new LineError(
    line,
    `there are more than ${max} ${what}; split the file${KEYS_MAX < MOST_KEYS ? ', or use a machine with more memory' : ''}`,
  )
}

export function tooDeep(line: number | undefined): LineError {
  return new LineError(line, `keys are nested more than ${DEPTH_MAX} levels deep`)
}

export function refuseLongName(name: string, line: number | undefined): void {
  if (name.length > NAME_CHARS_MAX)
    throw new LineError(line, `a name has more than ${NAME_CHARS_MAX} characters, which no key can have; shorten it`)
}

/** Notes a name of one map. Refuses one that is there twice, also where both hold maps. */
export function noteName(seen: Map<string, number>, name: string, line: number): void {
  refuseLongName(name, line)
  const first = seen.get(name)
  if (first !== undefined) throw new LineError(line, `"${name}" is there twice; see line ${first}`)
  seen.set(name, line)
}

export function countOf(part: string, text: string): number {
  let count = 0
  for (let at = text.indexOf(part); at !== -1; at = text.indexOf(part, at + part.length)) count += 1
  return count
}
