/**
 * Reads LevelDB's table files in chunks and verifies every block checksum, which LevelDB itself does not do.
 *
 * A table is a sequence of blocks, and a footer that points to the index block. Each block is followed by its type (u8, 1 for Snappy) and
 * the masked CRC-32C of block and type (u32).
 */
import { type FileHandle, open } from 'node:fs/promises'
import { crc32c, maskCrc } from './crc32c.ts'
import { FieldError, FieldReader } from './fields.ts'
import { snappyDecompress } from './snappy.ts'

export const FOOTER_BYTES = 48
const MAGIC = Buffer.from('57fb808b247547db', 'hex')
export const TRAILER_BYTES = 5
export const SNAPPY_COMPRESSED = 1
/** Blocks are about 4 KiB, so many are read at once. Checksumming this much takes a millisecond. */
const CHUNK_BYTES = 1024 * 1024

export interface BlockRange {
  /** The start offset. */
  readonly from: number
  /** The end offset, including the trailer. */
  readonly to: number
}

/**
 * Reads a whole table and verifies it.
 *
 * @param size The size according to the MANIFEST.
 * @returns a description of the damage, or undefined. Rejects if the file cannot be read.
 */
export async function checkTable(path: string, size: number): Promise<string | undefined> {
  const file = await open(path)
  try {
    const found = (await file.stat()).size
    if (found !== size) return `it has ${found} bytes, and had ${size}`
    if (size < FOOTER_BYTES) return 'it is no table'
    const scratch = Buffer.allocUnsafeSlow(Math.min(size, CHUNK_BYTES))
    for (const blocks of groupIntoChunks(await blocksOf(file, size))) {
      const { from } = blocks[0] as BlockRange
      const { to } = blocks[blocks.length - 1] as BlockRange
      const bytes = await readRange(file, from, to, scratch)
      const corrupt = blocks.find((block) => !hasValidCrc(bytes, block.from - from, block.to - from))
      if (corrupt !== undefined) return `the block at byte ${corrupt.from} is not what was written`
    }
    return undefined
  } catch (error) {
    if (error instanceof FieldError) return error.message
    throw error
  } finally {
    await file.close()
  }
}

/** All blocks of a table in file order. Together they cover every byte before the footer. */
export async function blocksOf(file: FileHandle, size: number): Promise<readonly BlockRange[]> {
  const { data, metaBlocks } = await readBlockLayout(file, size)
  return [...data, ...metaBlocks]
}

/** The data blocks in key order, and the other blocks that follow them. */
export async function readBlockLayout(
  file: FileHandle,
  size: number,
): Promise<{ readonly data: readonly BlockRange[]; readonly metaBlocks: readonly BlockRange[] }> {
  const end = size - FOOTER_BYTES
  const footer = await readRange(file, end, size)
  if (!footer.subarray(-MAGIC.length).equals(MAGIC)) throw new FieldError('it is no table')
  const fields = new FieldReader(footer)
  const meta = readBlockHandle(fields)
  const index = readBlockHandle(fields)
  if (meta.to !== index.from || index.to !== end) throw new FieldError('its footer is not what was written')
  const bytes = await readRange(file, index.from, index.to)
  if (!hasValidCrc(bytes, 0, bytes.length)) throw new FieldError('its index is not what was written')
  const data = parseIndex(bytes)
  let next = 0
  for (const { from, to } of data) {
    if (from !== next) throw new FieldError('its index has a hole')
    next = to
  }
  // There may be one more block: a filter, which muster does not use.
  const rest = next === meta.from ? [] : [{ from: next, to: meta.from }]
  return { data, metaBlocks: [...rest, meta] }
}

/** Reads a block handle: the offset, and the size without the trailer. */
function readBlockHandle(fields: FieldReader): BlockRange {
  const from = fields.varint()
  return { from, to: from + fields.varint() + TRAILER_BYTES }
}

/**
 * The blocks that an index lists. Each entry is a prefix-compressed key and a block handle. The restart offsets and their count follow the
 * entries.
 */
function parseIndex(index: Buffer): readonly BlockRange[] {
  const content = index.subarray(0, -TRAILER_BYTES)
  const bytes = index[content.length] === SNAPPY_COMPRESSED ? snappyDecompress(content) : content
  const end = bytes.length - 4 - 4 * bytes.readUInt32LE(bytes.length - 4)
  const fields = new FieldReader(bytes)
  const blocks: BlockRange[] = []
  while (fields.at < end) {
    fields.varint()
    const keyBytes = fields.varint()
    const handleBytes = fields.varint()
    fields.skip(keyBytes)
    const handleEnd = fields.at + handleBytes
    blocks.push(readBlockHandle(fields))
    if (fields.at !== handleEnd) throw new FieldError('its index is not what was written')
  }
  return blocks
}

/** Groups blocks into chunks that are each read at once. */
export function* groupIntoChunks(
  blocks: readonly BlockRange[],
  bytesMax = CHUNK_BYTES,
): Generator<readonly BlockRange[], void, void> {
  let chunk: BlockRange[] = []
  for (const block of blocks) {
    const { from } = chunk[0] ?? block
    if (chunk.length > 0 && block.to - from > bytesMax) {
      yield chunk
      chunk = []
    }
    chunk.push(block)
  }
  if (chunk.length > 0) yield chunk
}

export function hasValidCrc(bytes: Buffer, from: number, to: number): boolean {
  const sumAt = to - 4
  return sumAt > from && maskCrc(crc32c(bytes, from, sumAt)) === bytes.readUInt32LE(sumAt)
}

/** @param scratch Used instead of a new buffer if it is large enough. */
export async function readRange(file: FileHandle, from: number, to: number, scratch?: Buffer): Promise<Buffer> {
  const length = to - from
  if (length <= 0) throw new FieldError('its footer is not what was written')
  const bytes =
    scratch !== undefined && length <= scratch.length ? scratch.subarray(0, length) : Buffer.allocUnsafeSlow(length)
  const { bytesRead } = await file.read(bytes, 0, bytes.length, from)
  if (bytesRead < bytes.length) throw new FieldError('it is cut short')
  return bytes
}
