/**
 * LevelDB's tables: blocks one after the other, each with a sum of its own, and a footer that leads to the block which lists them.
 *
 * Owns: reading a table piece by piece and checking every sum; LevelDB checks none of them. Leaves to others: which tables there are
 * (`manifest.ts`), when to look (`verify.ts`).
 *
 * Behind each block stand its type (u8, 1: packed) and the masked CRC-32C of block and type (u32).
 */
import { type FileHandle, open } from 'node:fs/promises'
import { crc32c, masked } from './crc32c.ts'
import { FieldError, FieldReader } from './fields.ts'
import { unsnap } from './snappy.ts'

export const FOOTER_BYTES = 48
const MAGIC = Buffer.from('57fb808b247547db', 'hex')
export const TRAILER_BYTES = 5
export const PACKED = 1
/** Blocks are some 4 KiB, so many are read at once. Summing up so much takes a millisecond. */
const PIECE_BYTES = 1024 * 1024

export interface Block {
  readonly from: number
  /** Behind the trailer. */
  readonly to: number
}

/**
 * Reads a whole table and checks it.
 *
 * @param size what the MANIFEST says.
 * @returns what is wrong with it, or undefined. Rejects when the file cannot be read.
 */
export async function checkTable(path: string, size: number): Promise<string | undefined> {
  const file = await open(path)
  try {
    const found = (await file.stat()).size
    if (found !== size) return `it has ${found} bytes, and had ${size}`
    if (size < FOOTER_BYTES) return 'it is no table'
    const room = Buffer.allocUnsafeSlow(Math.min(size, PIECE_BYTES))
    for (const blocks of piecesOf(await blocksOf(file, size))) {
      const { from } = blocks[0] as Block
      const { to } = blocks[blocks.length - 1] as Block
      const bytes = await read(file, from, to, room)
      const wrong = blocks.find((block) => !isSound(bytes, block.from - from, block.to - from))
      if (wrong !== undefined) return `the block at byte ${wrong.from} is not what was written`
    }
    return undefined
  } catch (error) {
    if (error instanceof FieldError) return error.message
    throw error
  } finally {
    await file.close()
  }
}

/** Every block of a table in the order of the file. No byte in front of the footer lies outside. */
export async function blocksOf(file: FileHandle, size: number): Promise<readonly Block[]> {
  const { data, others } = await partsOf(file, size)
  return [...data, ...others]
}

/** The blocks that hold rows, in the order of their keys, and those behind them. */
export async function partsOf(
  file: FileHandle,
  size: number,
): Promise<{ readonly data: readonly Block[]; readonly others: readonly Block[] }> {
  const end = size - FOOTER_BYTES
  const footer = await read(file, end, size)
  if (!footer.subarray(-MAGIC.length).equals(MAGIC)) throw new FieldError('it is no table')
  const fields = new FieldReader(footer)
  const meta = blockOf(fields)
  const index = blockOf(fields)
  if (meta.to !== index.from || index.to !== end) throw new FieldError('its footer is not what was written')
  const bytes = await read(file, index.from, index.to)
  if (!isSound(bytes, 0, bytes.length)) throw new FieldError('its index is not what was written')
  const data = listed(bytes)
  let next = 0
  for (const { from, to } of data) {
    if (from !== next) throw new FieldError('its index has a hole')
    next = to
  }
  // Nothing, or one more block: a filter, which muster does not use.
  const rest = next === meta.from ? [] : [{ from: next, to: meta.from }]
  return { data, others: [...rest, meta] }
}

/** Where a block is: offset and size without the trailer. */
function blockOf(fields: FieldReader): Block {
  const from = fields.number()
  return { from, to: from + fields.number() + TRAILER_BYTES }
}

/** The blocks that an index lists. Its entries are key (shared part, rest) and place; behind them stand offsets, and their number. */
function listed(index: Buffer): readonly Block[] {
  const content = index.subarray(0, -TRAILER_BYTES)
  const bytes = index[content.length] === PACKED ? unsnap(content) : content
  const end = bytes.length - 4 - 4 * bytes.readUInt32LE(bytes.length - 4)
  const fields = new FieldReader(bytes)
  const blocks: Block[] = []
  while (fields.at < end) {
    fields.number()
    const keyBytes = fields.number()
    const placeBytes = fields.number()
    fields.skip(keyBytes)
    const placeEnd = fields.at + placeBytes
    blocks.push(blockOf(fields))
    if (fields.at !== placeEnd) throw new FieldError('its index is not what was written')
  }
  return blocks
}

/** Blocks that are read at once. */
export function* piecesOf(blocks: readonly Block[], bytesMax = PIECE_BYTES): Generator<readonly Block[], void, void> {
  let piece: Block[] = []
  for (const block of blocks) {
    const { from } = piece[0] ?? block
    if (piece.length > 0 && block.to - from > bytesMax) {
      yield piece
      piece = []
    }
    piece.push(block)
  }
  if (piece.length > 0) yield piece
}

export function isSound(bytes: Buffer, from: number, to: number): boolean {
  const sumAt = to - 4
  return sumAt > from && masked(crc32c(bytes, from, sumAt)) === bytes.readUInt32LE(sumAt)
}

/** @param room is used for the bytes where they fit in, and costs less than a new buffer. */
export async function read(file: FileHandle, from: number, to: number, room?: Buffer): Promise<Buffer> {
  const length = to - from
  if (length <= 0) throw new FieldError('its footer is not what was written')
  const bytes = room !== undefined && length <= room.length ? room.subarray(0, length) : Buffer.allocUnsafeSlow(length)
  const { bytesRead } = await file.read(bytes, 0, bytes.length, from)
  if (bytesRead < bytes.length) throw new FieldError('it is cut short')
  return bytes
}
