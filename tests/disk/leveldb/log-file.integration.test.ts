/**
 * Tests the reader of LevelDB's log format. It reads files written by LevelDB, distinguishes a torn write from corruption, and computes
 * correct checksums.
 */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { describe, expect, test } from 'vitest'
import { crc32c, maskCrc } from '../../../src/disk/leveldb/crc32c.ts'
import { readLogFile } from '../../../src/disk/leveldb/log-file.ts'
import { scratchDir } from '../../support/scratch.ts'

const BLOCK_BYTES = 32_768

/** The file that LevelDB writes for some batches, one row each, with values of so many bytes. */
async function journalOf(sizes: readonly number[]): Promise<Buffer> {
  const folder = await scratchDir()
  const level = new ClassicLevel(folder)
  for (const [at, size] of sizes.entries()) await level.put(`key${at}`, 'v'.repeat(size))
  await level.close()
  const name = (await readdir(folder)).find((each) => each.endsWith('.log')) ?? ''
  return readFile(join(folder, name))
}

test('computes CRC-32C correctly, both at once and incrementally', () => {
  // The check value of the polynomial, and a vector of RFC 3720.
  expect(crc32c(Buffer.from('123456789'))).toBe(0xe3069283)
  expect(crc32c(Buffer.alloc(32))).toBe(0x8a9136aa)
  const bytes = Buffer.from(Array.from({ length: 100 }, (_, at) => at * 37))
  for (let cut = 0; cut <= 100; cut += 1) expect(crc32c(bytes, cut, 100, crc32c(bytes, 0, cut))).toBe(crc32c(bytes))
  expect(maskCrc(0)).toBe(0xa282ead8)
})

describe('the LevelDB journal reader', () => {
  test('reads batches that fit in a block, span blocks, or end exactly at a block boundary', async () => {
    // A record is 7 bytes of header, 12 of batch, and key and value with their lengths.
    for (const first of [BLOCK_BYTES - 7 - 12 - 9, BLOCK_BYTES - 7 - 12 - 9 - 7, BLOCK_BYTES - 7 - 12 - 9 - 3, 10]) {
      const { records, tornAt, damagedAt } = readLogFile(await journalOf([first, 100_000, 0, 5]))
      expect([records.length, tornAt, damagedAt]).toEqual([4, undefined, undefined])
      expect(records[1]?.length).toBeGreaterThan(100_000)
    }
  })

  test('reports a torn write when the file ends anywhere inside the last record', async () => {
    const bytes = await journalOf([20, 20, 70_000])
    const whole = readLogFile(bytes)
    const last = 2 * (7 + 12 + 1 + 1 + 4 + 1 + 20)
    expect(whole.records.length).toBe(3)
    for (let end = last + 1; end < bytes.length; end += 1 + Math.floor(end / 300)) {
      expect(readLogFile(bytes.subarray(0, end)), String(end)).toMatchObject({ tornAt: last, damagedAt: undefined })
    }
    expect(readLogFile(bytes.subarray(0, last))).toMatchObject({ tornAt: undefined, damagedAt: undefined })
  })

  test('reports a torn write when a sector of the last record is zeroed', async () => {
    const bytes = await journalOf([20, 70_000])
    const last = 7 + 12 + 1 + 1 + 4 + 1 + 20
    for (let sector = 0; sector < bytes.length; sector += 512) {
      const holed = Buffer.from(bytes).fill(0, Math.max(sector, last), Math.min(sector + 512, bytes.length))
      expect(readLogFile(holed), String(sector)).toMatchObject({ tornAt: last, damagedAt: undefined })
    }
  })

  test('reports any flipped bit as damage, even in the last record', async () => {
    const bytes = await journalOf([20, 30, 40])
    for (let bit = 0; bit < bytes.length * 8; bit += 1) {
      const changed = Buffer.from(bytes)
      changed[bit >> 3] = (changed[bit >> 3] as number) ^ (1 << (bit & 7))
      expect(readLogFile(changed), String(bit)).toMatchObject({ tornAt: undefined, damagedAt: expect.any(Number) })
    }
  })

  test('reports damage when a fragment header of a multi-block record is corrupted', async () => {
    const bytes = await journalOf([20, 100_000, 20])
    for (const at of [46, BLOCK_BYTES, 2 * BLOCK_BYTES, 3 * BLOCK_BYTES]) {
      for (let bit = 0; bit < 7 * 8; bit += 1) {
        const changed = Buffer.from(bytes)
        changed[at + (bit >> 3)] = (changed[at + (bit >> 3)] as number) ^ (1 << (bit & 7))
        expect(readLogFile(changed), `${at} ${bit}`).toMatchObject({ tornAt: undefined, damagedAt: expect.any(Number) })
      }
    }
  })
})
