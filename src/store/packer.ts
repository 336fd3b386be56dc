/**
 * Decides which rows a start leaves packed, so that the member serves sooner.
 *
 * Owns: the rule and its bounds. A row may wait if nothing but its directory has to know of it: it is a visible file without a TTL, and no
 * orphan. Leaves to others: the bytes (`packed-files.ts`), all other rows (`rebuild.ts`).
 */
import type { Children } from './children.ts'
import type { Siblings } from './keyspace.ts'
import { PackedFiles, Packing } from './packed-files.ts'
import type { RowSpan } from './row-span.ts'
import { createdIndexOfPermanentFile, KEY_PREFIX_BYTES } from './rows.ts'

export interface PackingBounds {
  readonly filesMax: number
  readonly bytesMax: number
}

/**
 * Whoever lists everything right after a start has all files unpacked in one step. So many take about a quarter of the default election
 * timeout. Further rows become nodes during the start.
 */
export const PACKING_BOUNDS: PackingBounds = { filesMax: 128 * 1024, bytesMax: 32 * 1024 * 1024 }

const SLASH = 47
const UNDERSCORE = 95

export class Packer {
  /** The directories that have packed files. */
  readonly directories: Children[] = []
  readonly #bounds: PackingBounds
  #packing: Packing | undefined
  #count = 0
  /** The directory of the last row, and the bytes of its children's keys in front of their names. */
  #siblings: Siblings | undefined
  #prefix: Buffer = Buffer.alloc(0)

  constructor(bounds: PackingBounds) {
    this.#bounds = bounds
  }

  /**
   * @param siblings where the last row went that became a node. Only rows of the same directory are packed.
   * @returns whether the row was packed.
   */
  pack(row: RowSpan, siblings: Siblings | undefined): boolean {
    if (siblings === undefined || this.#count >= this.#bounds.filesMax) return false
    const { directory, path } = siblings
    if (createdIndexOfPermanentFile(row.bytes, row.from, row.to) < directory.createdIndex) return false
    if (siblings !== this.#siblings) {
      this.#siblings = siblings
      this.#prefix = Buffer.from(`${path}/`)
    }
    if (!hasPlainNameAfter(this.#prefix, row)) return false
    const children = directory.children as Children
    if (children.packed === undefined) {
      this.#packing ??= new Packing(this.#bounds.bytesMax)
      children.packed = new PackedFiles(this.#packing, `${path}/`)
      this.directories.push(children)
    }
    if (!children.packed.add(row, KEY_PREFIX_BYTES + this.#prefix.length)) return false
    this.#count += 1
    return true
  }
}

/** Whether the row's path is `prefix` and one visible name in ASCII, where bytes and characters are in the same order. */
function hasPlainNameAfter(prefix: Buffer, { keyBytes, keyLength }: RowSpan): boolean {
  const nameAt = KEY_PREFIX_BYTES + prefix.length
  if (keyLength <= nameAt || keyBytes[nameAt] === UNDERSCORE) return false
  for (let at = nameAt; at < keyLength; at += 1) {
    if (keyBytes[at] === SLASH || (keyBytes[at] as number) > 127) return false
  }
  for (let at = 0; at < prefix.length; at += 1) if (keyBytes[KEY_PREFIX_BYTES + at] !== prefix[at]) return false
  return true
}
