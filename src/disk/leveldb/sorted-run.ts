/**
 * Sequentially reads a sorted run: a series of tables with ascending, non-overlapping keys.
 *
 * It reads in chunks, and verifies and decompresses each block. `block.ts` parses the rows, and `scan.ts` merges the runs.
 */
import { type FileHandle, open } from 'node:fs/promises'
import { RowBlock } from '../../store/saving/row-block.ts'
import type { Throttle } from '../files.ts'
import { readRows, readSequenceNumber } from './block.ts'
import { FieldError } from './fields.ts'
import { snappyDecompress } from './snappy.ts'
import {
  type BlockRange,
  groupIntoChunks,
  hasValidCrc,
  readBlockLayout,
  readRange,
  SNAPPY_COMPRESSED,
  TRAILER_BYTES,
} from './table.ts'

/** The size of one read: a few milliseconds of work before yielding to the event loop. */
const CHUNK_BYTES = 256 * 1024
/** Enough for a typical block. Larger blocks get their own buffer. */
const BLOCK_BUFFER_BYTES = 64 * 1024

export interface TableFile {
  readonly path: string
  readonly size: number
}

export class SortedRun {
  /** The rows of the current block. */
  readonly rows = new RowBlock()
  readonly #tables: TableFile[]
  readonly #throttle: Throttle | undefined
  #path = ''
  #file: FileHandle | undefined
  #chunks: Iterator<readonly BlockRange[]> = [][Symbol.iterator]()
  readonly #chunkBuffer = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  readonly #blockBuffer = Buffer.allocUnsafeSlow(BLOCK_BUFFER_BYTES)
  #chunk: Buffer = this.#chunkBuffer
  #blocks: readonly BlockRange[] = []
  #nextBlock = 0

  constructor(tables: readonly TableFile[], throttle?: Throttle) {
    this.#throttle = throttle
    this.#tables = [...tables]
  }

  /** The sequence number of a row in the current block. Later writes have higher numbers. */
  sequenceOf(at: number): number {
    return readSequenceNumber(this.rows.keys, this.rows.keyTo[at] as number)
  }

  /** Advances to the next non-empty block. Returns false if `load` must be called first. @throws FieldError if the block is corrupt. */
  nextBlock(): boolean {
    while (this.#nextBlock < this.#blocks.length) {
      readRows(this.#decodeBlock(this.#blocks[this.#nextBlock++] as BlockRange), this.rows)
      if (this.rows.count > 0) return true
    }
    return false
  }

  /** Reads the next chunk. Returns false at the end of the run. */
  load(): Promise<boolean> {
    return this.#load().catch((error: unknown) => Promise.reject(this.#withPath(error)))
  }

  async #load(): Promise<boolean> {
    for (;;) {
      const chunk = this.#chunks.next()
      if (chunk.done !== true) {
        const { from } = chunk.value[0] as BlockRange
        const { to } = chunk.value[chunk.value.length - 1] as BlockRange
        this.#chunk = await readRange(this.#file as FileHandle, from, to, this.#chunkBuffer)
        this.#blocks = chunk.value
        this.#nextBlock = 0
        await this.#throttle?.(to - from)
        return true
      }
      await this.close()
      const table = this.#tables.shift()
      if (table === undefined) return false
      this.#path = table.path
      this.#file = await open(table.path)
      this.#chunks = groupIntoChunks((await readBlockLayout(this.#file, table.size)).data, CHUNK_BYTES)
    }
  }

  async close(): Promise<void> {
    await this.#file?.close()
    this.#file = undefined
  }

  /** Adds the table's `path` to an error. Node.js sets it when an open fails, but not when a read fails. */
  #withPath(error: unknown): unknown {
    const isFileError = error instanceof FieldError || (error instanceof Error && 'syscall' in error)
    return isFileError ? Object.assign(error, { path: this.#path }) : error
  }

  #decodeBlock(block: BlockRange): Buffer {
    const { from: start } = this.#blocks[0] as BlockRange
    const from = block.from - start
    const to = block.to - start
    if (!hasValidCrc(this.#chunk, from, to)) {
      throw this.#withPath(new FieldError(`the block at byte ${block.from} is not what was written`))
    }
    const content = this.#chunk.subarray(from, to - TRAILER_BYTES)
    return this.#chunk[to - TRAILER_BYTES] === SNAPPY_COMPRESSED
      ? snappyDecompress(content, this.#blockBuffer)
      : content
  }
}
