/**
 * Decides which stored rows stay packed (undecoded) at startup, so that the member serves sooner.
 *
 * A row may stay packed if only its directory has to track it: a visible file without a TTL that is not an orphan (a leftover of a removed
 * directory). `packed-files.ts` holds the bytes, and `rebuild.ts` decodes all other rows.
 */
import type { Children } from '../tree/children.ts'
import type { ByteCounter } from '../tree/footprint.ts'
import type { ParentDirectory } from '../tree/keyspace.ts'
import type { Node } from '../tree/node.ts'
import { PackedBuffer, PackedFiles } from '../tree/packed-files.ts'
import type { RowBlock } from './row-block.ts'
import { createdIndexOfPermanentFile, modifiedIndexOfRow, Section } from './rows.ts'

export interface PackingBounds {
  /** The maximum number of files (keys with a value) that stay undecoded at startup. */
  readonly filesMax: number
  readonly bytesMax: number
}

/**
 * A full listing right after startup unpacks all files in one step. At these limits that takes about a quarter of the default election
 * timeout. Further rows are decoded during startup.
 */
export const PACKING_BOUNDS: PackingBounds = { filesMax: 128 * 1024, bytesMax: 32 * 1024 * 1024 }

/** A generous estimate of the size of a packable row. */
const ROW_BYTES = 1024

const SLASH = 47
const UNDERSCORE = 95

export class Packer {
  /** The directories that have packed files. */
  readonly directories: Children<Node>[] = []
  /** The memory counter of the tree that these files belong to. */
  readonly memory: ByteCounter = { bytes: 0 }
  #bytesMax: number
  #buffer: PackedBuffer | undefined
  /** How many more files may be packed. 0 once the byte limit is reached. */
  #filesLeft: number
  /** The directory of the last row, and the key prefix of its children. */
  #parent: ParentDirectory | undefined
  #prefix: Buffer = Buffer.alloc(0)

  constructor(bounds: PackingBounds) {
    this.#bytesMax = bounds.bytesMax
    this.#filesLeft = bounds.filesMax
  }

  /** Sizes the buffer for this many rows. A much larger buffer would only trigger garbage collection. */
  setExpectedRows(rows: number): void {
    this.#bytesMax = Math.min(this.#bytesMax, rows * ROW_BYTES)
  }

  /**
   * Packs rows starting at `from`, until one has to be decoded.
   *
   * @param parent The directory of the last decoded row. Only rows of the same directory are packed.
   * @returns The first row that was not packed.
   */
  pack(rows: RowBlock, from: number, to: number, parent: ParentDirectory): number {
    const { directory, path } = parent
    // Most rows that cannot be packed fail here, before a prefix is built for their directory.
    if (this.#filesLeft === 0 || !isPermanentFile(rows, from, directory.createdIndex)) return from
    if (parent !== this.#parent) {
      this.#parent = parent
      this.#prefix = Buffer.concat([Buffer.from([Section.nodes]), Buffer.from(`${path}/`)])
    }
    const packableTo = endOfPackableFiles(
      rows,
      from,
      Math.min(to, from + this.#filesLeft),
      this.#prefix,
      directory.createdIndex,
    )
    if (packableTo === from) return from
    const children = directory.children as Children<Node>
    let packed = children.packed as PackedFiles | undefined
    if (packed === undefined) {
      this.#buffer ??= new PackedBuffer(this.#bytesMax, this.memory)
      packed = new PackedFiles(this.#buffer, `${path}/`)
      children.packed = packed
      this.directories.push(children)
    }
    const packedTo = packed.add(rows, from, packableTo, this.#prefix.length)
    children.raiseNewestIndex(newestIndexOf(rows, from, packedTo))
    this.#filesLeft = packedTo < packableTo ? 0 : this.#filesLeft - (packedTo - from)
    return packedTo
  }
}

function newestIndexOf({ values, valueFrom }: RowBlock, from: number, to: number): number {
  let newest = 0
  for (let at = from; at < to; at += 1) newest = Math.max(newest, modifiedIndexOfRow(values, valueFrom[at] as number))
  return newest
}

/** The first row that has to become a node at once. */
function endOfPackableFiles(rows: RowBlock, from: number, to: number, prefix: Buffer, createdIndexMin: number): number {
  let at = from
  while (at < to && hasPackableName(rows, at, prefix) && isPermanentFile(rows, at, createdIndexMin)) at += 1
  return at
}

/** Whether the row is a file without a TTL. One that is older than its directory is an orphan, and does not count. */
function isPermanentFile({ values, valueFrom, valueTo }: RowBlock, at: number, createdIndexMin: number): boolean {
  return createdIndexOfPermanentFile(values, valueFrom[at] as number, valueTo[at] as number) >= createdIndexMin
}

/** Whether the row's key is `prefix` and one visible name in ASCII, where bytes and characters are in the same order. */
function hasPackableName({ keys, keyFrom, keyTo }: RowBlock, at: number, prefix: Buffer): boolean {
  const start = keyFrom[at] as number
  const end = keyTo[at] as number
  const nameAt = start + prefix.length
  if (end <= nameAt || keys[nameAt] === UNDERSCORE) return false
  for (let byte = nameAt; byte < end; byte += 1) if (keys[byte] === SLASH || (keys[byte] as number) > 127) return false
  for (let byte = 0; byte < prefix.length; byte += 1) if (keys[start + byte] !== prefix[byte]) return false
  return true
}
