/**
 * Decides which rows a start leaves packed, so that the member serves sooner.
 *
 * Owns: the rule and its bounds. A row may wait if nothing but its directory has to know of it: it is a visible file without a TTL, and no
 * orphan. Leaves to others: the bytes (`packed-files.ts`), all other rows (`rebuild.ts`).
 */
import type { Children } from '../tree/children.ts'
import type { Tally } from '../tree/footprint.ts'
import type { Siblings } from '../tree/keyspace.ts'
import type { Node } from '../tree/node.ts'
import { PackedFiles, Packing } from '../tree/packed-files.ts'
import type { RowBlock } from './row-block.ts'
import { createdIndexOfPermanentFile, modifiedIndexOfRow, Section } from './rows.ts'

export interface PackingBounds {
  readonly filesMax: number
  readonly bytesMax: number
}

/**
 * Whoever lists everything right after a start has all files unpacked in one step. So many take about a quarter of the default election
 * timeout. Further rows become nodes during the start.
 */
export const PACKING_BOUNDS: PackingBounds = { filesMax: 128 * 1024, bytesMax: 32 * 1024 * 1024 }

/** More than most rows take that can be packed. */
const ROW_BYTES = 1024

const SLASH = 47
const UNDERSCORE = 95

export class Packer {
  /** The directories that have packed files. */
  readonly directories: Children<Node>[] = []
  /** For the tree that these files belong to. */
  readonly tally: Tally = { bytes: 0 }
  #bytesMax: number
  #packing: Packing | undefined
  /** How many more may be packed. None once the bytes are used up. */
  #filesLeft: number
  /** The directory of the last row, and the bytes of its children's keys in front of their names. */
  #siblings: Siblings | undefined
  #prefix: Buffer = Buffer.alloc(0)

  constructor(bounds: PackingBounds) {
    this.#bytesMax = bounds.bytesMax
    this.#filesLeft = bounds.filesMax
  }

  /** So many rows will come. Room for many more would only make V8 collect its garbage. */
  expect(rows: number): void {
    this.#bytesMax = Math.min(this.#bytesMax, rows * ROW_BYTES)
  }

  /**
   * Packs rows from `from` on, until one may not wait.
   *
   * @param siblings where the last row went that became a node. Only rows of the same directory are packed.
   * @returns the first row that is left.
   */
  pack(rows: RowBlock, from: number, to: number, siblings: Siblings): number {
    const { directory, path } = siblings
    // Most rows that cannot wait fail here, before a prefix is made for their directory.
    if (this.#filesLeft === 0 || !isPermanentFile(rows, from, directory.createdIndex)) return from
    if (siblings !== this.#siblings) {
      this.#siblings = siblings
      this.#prefix = Buffer.concat([Buffer.from([Section.nodes]), Buffer.from(`${path}/`)])
    }
    const plainTo = endOfPlainFiles(
      rows,
      from,
      Math.min(to, from + this.#filesLeft),
      this.#prefix,
      directory.createdIndex,
    )
    if (plainTo === from) return from
    const children = directory.children as Children<Node>
    let packed = children.packed as PackedFiles | undefined
    if (packed === undefined) {
      this.#packing ??= new Packing(this.#bytesMax, this.tally)
      packed = new PackedFiles(this.#packing, `${path}/`)
      children.packed = packed
      this.directories.push(children)
    }
    const left = packed.add(rows, from, plainTo, this.#prefix.length)
    children.noteIndex(newestIndexOf(rows, from, left))
    this.#filesLeft = left < plainTo ? 0 : this.#filesLeft - (left - from)
    return left
  }
}

function newestIndexOf({ values, valueFrom }: RowBlock, from: number, to: number): number {
  let newest = 0
  for (let at = from; at < to; at += 1) newest = Math.max(newest, modifiedIndexOfRow(values, valueFrom[at] as number))
  return newest
}

/** The first row that has to become a node at once. */
function endOfPlainFiles(rows: RowBlock, from: number, to: number, prefix: Buffer, createdIndexMin: number): number {
  let at = from
  while (at < to && hasPlainName(rows, at, prefix) && isPermanentFile(rows, at, createdIndexMin)) at += 1
  return at
}

/** Whether the row is a file without a TTL. One that is older than its directory is an orphan, and does not count. */
function isPermanentFile({ values, valueFrom, valueTo }: RowBlock, at: number, createdIndexMin: number): boolean {
  return createdIndexOfPermanentFile(values, valueFrom[at] as number, valueTo[at] as number) >= createdIndexMin
}

/** Whether the row's key is `prefix` and one visible name in ASCII, where bytes and characters are in the same order. */
function hasPlainName({ keys, keyFrom, keyTo }: RowBlock, at: number, prefix: Buffer): boolean {
  const start = keyFrom[at] as number
  const end = keyTo[at] as number
  const nameAt = start + prefix.length
  if (end <= nameAt || keys[nameAt] === UNDERSCORE) return false
  for (let byte = nameAt; byte < end; byte += 1) if (keys[byte] === SLASH || (keys[byte] as number) > 127) return false
  for (let byte = 0; byte < prefix.length; byte += 1) if (keys[start + byte] !== prefix[byte]) return false
  return true
}
