/** Tests that damage anywhere in etcd's log is rejected. Only a torn write from a crash is accepted as the end of the log. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readWal } from '../../../src/disk/etcd/wal.ts'
import { dataDirOf, logOf, request, writeLog } from './written-log.ts'

const SECTOR_BYTES = 512
const DAMAGED = 'MUSTER_ETCD_DATA_DAMAGED'

function puts(count: number, valueBytes: number): ReturnType<typeof logOf> {
  return logOf(Array.from({ length: count }, (_, at) => request('PUT', `/1/k${at}`, 'x'.repeat(valueBytes + at))))
}

/** Gives a function that says how many entries a log has, or the code with which it is refused. */
async function reader(): Promise<(bytes: Buffer) => Promise<number | string>> {
  const dataDir = await dataDirOf([])
  return async (bytes) => {
    await writeLog(dataDir, bytes)
    return readWal(join(dataDir, 'member/wal'), 0).then(
      ({ entries }) => entries.length,
      (error: Error & { code?: string }) => error.code ?? error.message,
    )
  }
}

test('a flipped bit in a record length never silently loses an entry', async () => {
  const read = await reader()
  const { bytes, starts } = puts(5, 20)
  for (const start of starts.slice(-3)) {
    for (let bit = 0; bit < 64; bit += 1) {
      const changed = Buffer.from(bytes)
      const at = start + (bit >> 3)
      changed.writeUInt8(changed.readUInt8(at) ^ (1 << (bit & 7)), at)
      expect([5, DAMAGED], `bit ${bit} of the length at ${start}`).toContain(await read(changed))
    }
  }
})

test('reports a zeroed sector as damage if a record follows it', async () => {
  const read = await reader()
  const { bytes, starts } = puts(60, 100)
  for (let at = 0; at + SECTOR_BYTES <= (starts.at(-1) ?? 0); at += SECTOR_BYTES) {
    expect(await read(Buffer.from(bytes).fill(0, at, at + SECTOR_BYTES)), `at ${at}`).toBe(DAMAGED)
  }
})

test('reports zeroed records or a fully zeroed file as damage', async () => {
  const read = await reader()
  const { bytes, starts } = puts(5, 20)
  expect(await read(Buffer.from(bytes).fill(0, starts.at(-3), starts.at(-1)))).toBe(DAMAGED)
  expect(await read(Buffer.alloc(bytes.length))).toBe(DAMAGED)
})

test('treats a partially written last record as the end of the log', async () => {
  const read = await reader()
  const { bytes, starts, end } = puts(3, 2000)
  const last = starts.at(-1) ?? 0
  expect(await read(bytes)).toBe(3)
  for (let at = last; at < end; at += at < last + 24 ? 1 : 97) {
    expect(await read(bytes.subarray(0, at)), `cut at ${at}`).toBe(2)
  }
  for (let at = Math.ceil(last / SECTOR_BYTES) * SECTOR_BYTES; at < end; at += SECTOR_BYTES) {
    expect(await read(Buffer.from(bytes).fill(0, at)), `unwritten from ${at}`).toBe(2)
    expect(await read(Buffer.from(bytes).fill(0, at, at + SECTOR_BYTES)), `unwritten at ${at}`).toBe(2)
  }
})
