/**
 * Tables whose keys follow each other, read from the first row to the last.
 *
 * Owns: reading them in pieces, and checking and unpacking their blocks. Leaves to others: the rows in a block (`block.ts`), the order among
 * runs, and which row of a key counts (`scan.ts`).
 */
import { type FileHandle, open } from 'node:fs/promises'
import { RowBlock } from '../../store/saving/row-block.ts'
import type { Pace } from '../files.ts'
import { numberAfter, readRows } from './block.ts'
import { FieldError } from './fields.ts'
import { unsnap } from './snappy.ts'
import { type Block, isSound, PACKED, partsOf, piecesOf, read, TRAILER_BYTES } from './table.ts'

/** What is read at once: some milliseconds of work, after which the loop gets its turn. */
const PIECE_BYTES = 256 * 1024
/** A block of usual size fits in; for others there is more. */
const ROOM_BYTES = 64 * 1024

export interface TableFile {
  readonly path: string
  readonly size: number
}

export class Run {
  /** Those of the present block. */
  readonly rows = new RowBlock()
  readonly #tables: TableFile[]
  readonly #pace: Pace | undefined
  #path = ''
  #file: FileHandle | undefined
  #pieces: Iterator<readonly Block[]> = [][Symbol.iterator]()
  readonly #pieceRoom = Buffer.allocUnsafeSlow(PIECE_BYTES)
  readonly #blockRoom = Buffer.allocUnsafeSlow(ROOM_BYTES)
  #piece: Buffer = this.#pieceRoom
  #blocks: readonly Block[] = []
  #nextBlock = 0

  constructor(tables: readonly TableFile[], pace?: Pace) {
    this.#pace = pace
    this.#tables = [...tables]
  }

  /** When that row of the present block was written: a later one has a greater number. */
  numberOf(at: number): number {
    return numberAfter(this.rows.keys, this.rows.keyTo[at] as number)
  }

  /** Goes to the next block that has rows. False: more has to be read first (`load`). @throws FieldError when it is not what was written. */
  nextBlock(): boolean {
    while (this.#nextBlock < this.#blocks.length) {
      readRows(this.#open(this.#blocks[this.#nextBlock++] as Block), this.rows)
      if (this.rows.count > 0) return true
    }
    return false
  }

  /** Reads what comes next. False: nothing does. */
  load(): Promise<boolean> {
    return this.#load().catch((error: unknown) => Promise.reject(this.#named(error)))
  }

  async #load(): Promise<boolean> {
    for (;;) {
      const piece = this.#pieces.next()
      if (piece.done !== true) {
        const { from } = piece.value[0] as Block
        const { to } = piece.value[piece.value.length - 1] as Block
        this.#piece = await read(this.#file as FileHandle, from, to, this.#pieceRoom)
        this.#blocks = piece.value
        this.#nextBlock = 0
        await this.#pace?.(to - from)
        return true
      }
      await this.close()
      const table = this.#tables.shift()
      if (table === undefined) return false
      this.#path = table.path
      this.#file = await open(table.path)
      this.#pieces = piecesOf((await partsOf(this.#file, table.size)).data, PIECE_BYTES)
    }
  }

  async close(): Promise<void> {
    await this.#file?.close()
    this.#file = undefined
  }

  /** Damage gets the `path` of its table. The system names it when an open fails, and not when a read does. */
  #named(error: unknown): unknown {
    const isOfFile = error instanceof FieldError || (error instanceof Error && 'syscall' in error)
    return isOfFile ? Object.assign(error, { path: this.#path }) : error
  }

  #open(block: Block): Buffer {
    const { from: start } = this.#blocks[0] as Block
    const from = block.from - start
    const to = block.to - start
    if (!isSound(this.#piece, from, to)) {
      throw this.#named(new FieldError(`the block at byte ${block.from} is not what was written`))
    }
    const content = this.#piece.subarray(from, to - TRAILER_BYTES)
    return this.#piece[to - TRAILER_BYTES] === PACKED ? unsnap(content, this.#blockRoom) : content
  }
}
