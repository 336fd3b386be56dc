/**
 * Reads all intact rows from the files of a damaged LevelDB. Modifies nothing.
 *
 * It uses the table blocks and journal records whose checksums match, and keeps the newest row of each key. LevelDB's own repair trusts
 * damaged records, including their sequence numbers. The rows are interpreted in `../salvage/`.
 *
 * Each row has a sequence number and a type (value or deletion). In a table, both follow the key. In a journal, the rows of a batch are
 * numbered consecutively from the batch's first sequence number.
 */
import { open, readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isEnvironmentError } from '../errors.ts'
import { crc32c, maskCrc } from './crc32c.ts'
import { FieldError, FieldReader } from './fields.ts'
import { rowsOfBatch } from './journals.ts'
import { findNextRecord, readLogFile } from './log-file.ts'
import { snappyDecompress } from './snappy.ts'
import { type BlockRange, blocksOf, FOOTER_BYTES, hasValidCrc, SNAPPY_COMPRESSED, TRAILER_BYTES } from './table.ts'

const VALUE = 1
const BATCH_HEADER_BYTES = 12
/** The sequence number and type (u64) after each key in a table. */
const SUFFIX_BYTES = 8

interface RowVersion {
  readonly sequence: number
  /** Undefined if the key was deleted. */
  readonly value: Buffer | undefined
}

export interface SalvagedFiles {
  /** Values by key, decoded as latin1. The value is undefined for a key that is known to be deleted. */
  readonly rows: ReadonlyMap<string, Buffer | undefined>
  /** The number of corrupt blocks, records and files, as far as they can be counted. */
  readonly corruptCount: number
}

/** Reads what is left of the database in `folder`. */
export async function salvageFiles(folder: string): Promise<SalvagedFiles> {
  const newest = new Map<string, RowVersion>()
  const put = (key: Buffer, sequence: number, value: Buffer | undefined): void => {
    const name = key.toString('latin1')
    if ((newest.get(name)?.sequence ?? -1) < sequence) newest.set(name, { sequence, value })
  }
  let corruptCount = 0
  for (const name of (await readdir(folder)).sort()) {
    const path = join(folder, name)
    try {
      if (/^\d+\.(ldb|sst)$/.test(name)) corruptCount += await salvageTable(path, put)
      if (/^\d+\.log$/.test(name)) corruptCount += salvageJournal(await readFile(path), put)
    } catch (error) {
      if (isEnvironmentError(error)) throw error
      // The file is unreadable.
      corruptCount += 1
    }
  }
  return { rows: new Map([...newest].map(([key, { value }]) => [key, value])), corruptCount }
}

type Put = (key: Buffer, sequence: number, value: Buffer | undefined) => void

async function salvageTable(path: string, put: Put): Promise<number> {
  const bytes = await readFile(path)
  const blocks = (await listedBlocks(path, bytes.length)) ?? [...scanBlocks(bytes)]
  let corruptCount = blocks.length === 0 ? 1 : 0
  for (const { from, to } of blocks) {
    try {
      if (!hasValidCrc(bytes, from, to)) throw new FieldError('its sum is wrong')
      const content = bytes.subarray(from, to - TRAILER_BYTES)
      readBlock(bytes[to - TRAILER_BYTES] === SNAPPY_COMPRESSED ? snappyDecompress(content) : content, put)
    } catch (error) {
      if (!(error instanceof FieldError)) throw error
      corruptCount += 1
    }
  }
  return corruptCount
}

/** The blocks in the table's index, or undefined if the index is damaged. */
async function listedBlocks(path: string, size: number): Promise<readonly BlockRange[] | undefined> {
  const file = await open(path)
  try {
    return await blocksOf(file, size)
  } catch (error) {
    if (error instanceof FieldError || error instanceof RangeError) return undefined
    throw error
  } finally {
    await file.close()
  }
}

/** Finds blocks without an index: a block ends where its checksum matches, and the next begins there. Stops at the first damaged block. */
function* scanBlocks(bytes: Buffer): Generator<BlockRange, void, void> {
  const end = bytes.length - FOOTER_BYTES
  for (let from = 0; from < end;) {
    let sum = 0
    let typeAt = from
    do {
      sum = crc32c(bytes, typeAt, typeAt + 1, sum)
      typeAt += 1
    } while (typeAt + 4 <= end && maskCrc(sum) !== bytes.readUInt32LE(typeAt))
    if (typeAt + 4 > end) return
    yield { from, to: typeAt + 4 }
    from = typeAt + 4
  }
}

/**
 * Each entry is: shared key bytes, unshared key bytes and value length, followed by the unshared bytes and the value. The restart offsets
 * and their count follow the entries.
 */
function readBlock(block: Buffer, put: Put): void {
  const end = block.length - 4 - 4 * block.readUInt32LE(block.length - 4)
  const fields = new FieldReader(block)
  let key = Buffer.alloc(0)
  while (fields.at < end) {
    const shared = fields.varint()
    const unshared = fields.varint()
    const valueBytes = fields.varint()
    key = Buffer.concat([key.subarray(0, shared), fields.take(unshared)])
    const value = fields.take(valueBytes)
    const at = key.length - SUFFIX_BYTES
    if (at < 0) continue
    put(key.subarray(0, at), key.readUIntLE(at + 1, 6), key[at] === VALUE ? value : undefined)
  }
}

function salvageJournal(bytes: Buffer, put: Put): number {
  let corruptCount = 0
  for (let from: number | undefined = 0; from !== undefined;) {
    const { records, damagedAt } = readLogFile(bytes, from)
    for (const batch of records) readBatch(batch, put)
    if (damagedAt === undefined) break
    corruptCount += 1
    from = findNextRecord(bytes, damagedAt)
  }
  return corruptCount
}

function readBatch(batch: Buffer, put: Put): void {
  if (batch.length < BATCH_HEADER_BYTES) return
  let sequence = batch.readUInt32LE(0) + batch.readUInt32LE(4) * 2 ** 32
  for (const row of rowsOfBatch(batch)) put(row.key, sequence++, row.type === 'put' ? row.value : undefined)
}
