/**
 * Everything in the files of a damaged LevelDB that is still as it was written.
 *
 * Owns: reading around damage: blocks of tables and records of journals whose sums are right, and of each key the newest row. LevelDB's own
 * repair believes damaged records, and its order of rows with them. Changes nothing. Leaves to others: what the rows mean (`../salvage/`).
 *
 * A row's number says when it was written; behind it stands whether it holds a value. In a table both follow the key, in a journal the
 * rows of a batch count on from its first number.
 */
import { open, readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isOfProcess } from '../errors.ts'
import { crc32c, masked } from './crc32c.ts'
import { FieldError, FieldReader } from './fields.ts'
import { rowsOfBatch } from './journals.ts'
import { readLogFile, recordBehind } from './log-file.ts'
import { unsnap } from './snappy.ts'
import { type Block, blocksOf, FOOTER_BYTES, isSound, PACKED, TRAILER_BYTES } from './table.ts'

const VALUE = 1
const BATCH_HEADER_BYTES = 12
/** Behind the key in a table: number and kind (u64). */
const SUFFIX_BYTES = 8

interface Found {
  readonly number: number
  /** Undefined: the key was deleted. */
  readonly value: Buffer | undefined
}

export interface SalvagedFiles {
  /** By their keys, as latin1. Undefined: known to be deleted. */
  readonly rows: ReadonlyMap<string, Buffer | undefined>
  /** Blocks, records and files that are not what was written, as far as they can be counted. */
  readonly lost: number
}

/** Reads what is left of the database in `folder`. */
export async function salvageFiles(folder: string): Promise<SalvagedFiles> {
  const newest = new Map<string, Found>()
  const put = (key: Buffer, number: number, value: Buffer | undefined): void => {
    const name = key.toString('latin1')
    if ((newest.get(name)?.number ?? -1) < number) newest.set(name, { number, value })
  }
  let lost = 0
  for (const name of (await readdir(folder)).sort()) {
    const path = join(folder, name)
    try {
      if (/^\d+\.(ldb|sst)$/.test(name)) lost += await salvageTable(path, put)
      if (/^\d+\.log$/.test(name)) lost += salvageJournal(await readFile(path), put)
    } catch (error) {
      if (isOfProcess(error)) throw error
      // A file that the disk does not give any more.
      lost += 1
    }
  }
  return { rows: new Map([...newest].map(([key, { value }]) => [key, value])), lost }
}

type Put = (key: Buffer, number: number, value: Buffer | undefined) => void

async function salvageTable(path: string, put: Put): Promise<number> {
  const bytes = await readFile(path)
  const blocks = (await listedBlocks(path, bytes.length)) ?? [...blocksInARow(bytes)]
  let lost = blocks.length === 0 ? 1 : 0
  for (const { from, to } of blocks) {
    try {
      if (!isSound(bytes, from, to)) throw new FieldError('its sum is wrong')
      const content = bytes.subarray(from, to - TRAILER_BYTES)
      readBlock(bytes[to - TRAILER_BYTES] === PACKED ? unsnap(content) : content, put)
    } catch (error) {
      if (!(error instanceof FieldError)) throw error
      lost += 1
    }
  }
  return lost
}

/** By the index of the table; undefined when that is damaged. */
async function listedBlocks(path: string, size: number): Promise<readonly Block[] | undefined> {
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

/** Without an index: each block ends where its sum is right, and the next one begins there. Ends at the first that is damaged. */
function* blocksInARow(bytes: Buffer): Generator<Block, void, void> {
  const end = bytes.length - FOOTER_BYTES
  for (let from = 0; from < end; ) {
    let sum = 0
    let typeAt = from
    do {
      sum = crc32c(bytes, typeAt, typeAt + 1, sum)
      typeAt += 1
    } while (typeAt + 4 <= end && masked(sum) !== bytes.readUInt32LE(typeAt))
    if (typeAt + 4 > end) return
    yield { from, to: typeAt + 4 }
    from = typeAt + 4
  }
}

/** Entries are: bytes shared with the key before, bytes that follow, length of the value; then both. Behind them stand offsets, and their number. */
function readBlock(block: Buffer, put: Put): void {
  const end = block.length - 4 - 4 * block.readUInt32LE(block.length - 4)
  const fields = new FieldReader(block)
  let key = Buffer.alloc(0)
  while (fields.at < end) {
    const shared = fields.number()
    const rest = fields.number()
    const valueBytes = fields.number()
    key = Buffer.concat([key.subarray(0, shared), fields.take(rest)])
    const value = fields.take(valueBytes)
    const at = key.length - SUFFIX_BYTES
    if (at < 0) continue
    put(key.subarray(0, at), key.readUIntLE(at + 1, 6), key[at] === VALUE ? value : undefined)
  }
}

function salvageJournal(bytes: Buffer, put: Put): number {
  let lost = 0
  for (let from: number | undefined = 0; from !== undefined; ) {
    const { records, damagedAt } = readLogFile(bytes, from)
    for (const batch of records) readBatch(batch, put)
    if (damagedAt === undefined) break
    lost += 1
    from = recordBehind(bytes, damagedAt)
  }
  return lost
}

function readBatch(batch: Buffer, put: Put): void {
  if (batch.length < BATCH_HEADER_BYTES) return
  let number = batch.readUInt32LE(0) + batch.readUInt32LE(4) * 2 ** 32
  for (const row of rowsOfBatch(batch)) put(row.key, number++, row.type === 'put' ? row.value : undefined)
}
