/**
 * Files of one directory that a start has checked, but left as the bytes of their rows.
 *
 * Owns: those bytes, finding a file by its name, and handing each out once. Making nodes is the largest part of a start, and most are not
 * asked for in its first second. Leaves to others: which rows wait (`rebuild.ts`), where their nodes hang (`children.ts`).
 */

import type { RowBlock } from '../saving/row-block.ts'
import { decodeNode } from '../saving/rows.ts'
import { FILE_BYTES, nodeBytes, type Tally } from './footprint.ts'
import type { Node } from './node.ts'

/** The bytes of all such files of one tree. They are freed when the last of its directories lets go. */
export class Packing {
  readonly bytes: Buffer
  /** Of the tree. A file counts by the length of its row until it is a node. */
  readonly tally: Tally
  end = 0

  /** The system provides only the pages that get used. */
  constructor(bytesMax: number, tally: Tally) {
    this.tally = tally
    this.bytes = Buffer.allocUnsafeSlow(bytesMax)
  }
}

/** Numbers kept for each file: where its name begins, where its row's value does, and where that ends. */
const FIELDS = 3
/** In place of the end, once the file was handed out. */
const TAKEN = -1

export class PackedFiles {
  readonly #packing: Packing
  /** What stands in front of the names in their keys. */
  readonly #prefix: string
  readonly #places: number[] = []
  /** No file in front of this one is left. */
  #next = 0
  #size = 0

  constructor(packing: Packing, prefix: string) {
    this.#packing = packing
    this.#prefix = prefix
  }

  /** How many are left. */
  get size(): number {
    return this.#size
  }

  /**
   * Copies rows whose names follow `prefixBytes` in their keys. Names are ASCII, and come in ascending order.
   *
   * @returns `to`, or the first row for which there is no room.
   */
  add(
    { keys, keyFrom, keyTo, values, valueFrom, valueTo }: RowBlock,
    from: number,
    to: number,
    prefixBytes: number,
  ): number {
    const packing = this.#packing
    const { bytes } = packing
    for (let at = from; at < to; at += 1) {
      const nameFrom = (keyFrom[at] as number) + prefixBytes
      const nameBytes = (keyTo[at] as number) - nameFrom
      const nameAt = packing.end
      const valueAt = nameAt + nameBytes
      const end = valueAt + (valueTo[at] as number) - (valueFrom[at] as number)
      if (end > bytes.length) return at
      for (let byte = 0; byte < nameBytes; byte += 1) bytes[nameAt + byte] = keys[nameFrom + byte] as number
      values.copy(bytes, valueAt, valueFrom[at], valueTo[at])
      this.#places.push(nameAt, valueAt, end)
      packing.end = end
      packing.tally.bytes += this.#packedBytes(nameAt, end)
      this.#size += 1
    }
    return to
  }

  /** Hands out the file of that name, if it is left. */
  take(name: string): Node | undefined {
    let low = this.#next
    let high = this.#places.length / FIELDS
    while (low < high) {
      const middle = (low + high) >>> 1
      const order = this.#compare(middle, name)
      if (order === 0) return this.#takeAt(middle)
      if (order < 0) low = middle + 1
      else high = middle
    }
    return undefined
  }

  /** Hands out the first that is left. */
  takeNext(): Node | undefined {
    let node: Node | undefined
    while (node === undefined && this.#size > 0) node = this.#takeAt(this.#next++)
    return node
  }

  #takeAt(position: number): Node | undefined {
    const at = position * FIELDS
    const valueAt = this.#places[at + 1] as number
    const end = this.#places[at + 2] as number
    if (end === TAKEN) return undefined
    this.#places[at + 2] = TAKEN
    this.#size -= 1
    const { bytes, tally } = this.#packing
    // Unlike `+`, `join` makes one flat string, and the key is kept for long.
    const key = [this.#prefix, bytes.toString('latin1', this.#places[at], valueAt)].join('')
    const node = decodeNode(key, bytes, valueAt, end)
    tally.bytes += nodeBytes(node) - this.#packedBytes(this.#places[at] as number, end)
    return node
  }

  #packedBytes(nameAt: number, end: number): number {
    return FILE_BYTES + this.#prefix.length + end - nameAt
  }

  #compare(position: number, name: string): number {
    const { bytes } = this.#packing
    const from = this.#places[position * FIELDS] as number
    const length = (this.#places[position * FIELDS + 1] as number) - from
    for (let at = 0; at < length && at < name.length; at += 1) {
      const difference = (bytes[from + at] as number) - name.charCodeAt(at)
      if (difference !== 0) return difference
    }
    return length - name.length
  }
}
