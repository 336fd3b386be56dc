/**
 * The files of one directory whose rows were verified at startup, but not decoded yet.
 *
 * Creating nodes is the largest part of startup, and most are not accessed in the first second. `packer.ts` decides which rows stay packed,
 * and `children.ts` decodes them on demand.
 */

import type { RowBlock } from '../saving/row-block.ts'
import { decodeNode } from '../saving/rows.ts'
import { type ByteCounter, FILE_BYTES, nodeBytes } from './footprint.ts'
import type { Node } from './node.ts'

/** The bytes of all packed files of one tree. They are freed once no directory refers to them. */
export class PackedBuffer {
  readonly bytes: Buffer
  /** The tree's memory counter. A packed file counts by the length of its row. */
  readonly memory: ByteCounter
  end = 0

  /** Allocates the maximum size at once. The operating system provides only the pages that get used. */
  constructor(bytesMax: number, memory: ByteCounter) {
    this.memory = memory
    this.bytes = Buffer.allocUnsafeSlow(bytesMax)
  }
}

/** Offsets per file: the start of its name, the start of its row's value, and the end of that value. */
const FIELDS = 3
/** Replaces the end offset once the file was decoded. */
const TAKEN = -1

export class PackedFiles {
  readonly #buffer: PackedBuffer
  /** The key prefix that precedes each name. */
  readonly #prefix: string
  readonly #offsets: number[] = []
  /** All files before this position are decoded. */
  #next = 0
  #size = 0

  constructor(buffer: PackedBuffer, prefix: string) {
    this.#buffer = buffer
    this.#prefix = prefix
  }

  /** The number of files that are still packed. */
  get size(): number {
    return this.#size
  }

  /**
   * Copies rows whose names follow `prefixBytes` in their keys. Names are ASCII, and come in ascending order.
   *
   * @returns `to`, or the first row that does not fit into the buffer.
   */
  add(
    { keys, keyFrom, keyTo, values, valueFrom, valueTo }: RowBlock,
    from: number,
    to: number,
    prefixBytes: number,
  ): number {
    const buffer = this.#buffer
    const { bytes } = buffer
    for (let at = from; at < to; at += 1) {
      const nameFrom = (keyFrom[at] as number) + prefixBytes
      const nameBytes = (keyTo[at] as number) - nameFrom
      const nameAt = buffer.end
      const valueAt = nameAt + nameBytes
      const end = valueAt + (valueTo[at] as number) - (valueFrom[at] as number)
      if (end > bytes.length) return at
      for (let byte = 0; byte < nameBytes; byte += 1) bytes[nameAt + byte] = keys[nameFrom + byte] as number
      values.copy(bytes, valueAt, valueFrom[at], valueTo[at])
      this.#offsets.push(nameAt, valueAt, end)
      buffer.end = end
      buffer.memory.bytes += this.#packedBytes(nameAt, end)
      this.#size += 1
    }
    return to
  }

  /** Decodes and returns the file with that name, if it is still packed. */
  take(name: string): Node | undefined {
    let low = this.#next
    let high = this.#offsets.length / FIELDS
    while (low < high) {
      const middle = (low + high) >>> 1
      const order = this.#compare(middle, name)
      if (order === 0) return this.#takeAt(middle)
      if (order < 0) low = middle + 1
      else high = middle
    }
    return undefined
  }

  /** Decodes and returns the first file that is still packed. */
  takeNext(): Node | undefined {
    let node: Node | undefined
    while (node === undefined && this.#size > 0) node = this.#takeAt(this.#next++)
    return node
  }

  #takeAt(position: number): Node | undefined {
    const at = position * FIELDS
    const valueAt = this.#offsets[at + 1] as number
    const end = this.#offsets[at + 2] as number
    if (end === TAKEN) return undefined
    this.#offsets[at + 2] = TAKEN
    this.#size -= 1
    const { bytes, memory } = this.#buffer
    // Unlike `+`, `join` makes one flat string, and the key is kept for long.
    const key = [this.#prefix, bytes.toString('latin1', this.#offsets[at], valueAt)].join('')
    const node = decodeNode(key, bytes, valueAt, end)
    memory.bytes += nodeBytes(node) - this.#packedBytes(this.#offsets[at] as number, end)
    return node
  }

  #packedBytes(nameAt: number, end: number): number {
    return FILE_BYTES + this.#prefix.length + end - nameAt
  }

  #compare(position: number, name: string): number {
    const { bytes } = this.#buffer
    const from = this.#offsets[position * FIELDS] as number
    const length = (this.#offsets[position * FIELDS + 1] as number) - from
    for (let at = 0; at < length && at < name.length; at += 1) {
      const difference = (bytes[from + at] as number) - name.charCodeAt(at)
      if (difference !== 0) return difference
    }
    return length - name.length
  }
}
