/** Tests that recovery distinguishes a torn end of the log from damage. A torn end is never reported, and damage always is. */
import { describe, expect, test } from 'vitest'
import { encodeRecord, segmentsIn } from '../../../src/disk/wal/record.ts'
import { MemoryFiles } from '../../support/memory-files.ts'
import { command } from '../../support/store-rig.ts'
import { chanceOf } from '../chance.ts'
import { DiskRig, entryOf } from '../disk-rig.ts'
import { append, entriesTo, entry, RECORD_BYTES, recover, SECTOR_BYTES, segmentsOf } from './written-log.ts'

const DAMAGED = { code: 'MUSTER_DATA_DAMAGED' }
/** Of a record with one usual entry: its head, empty facts, the index, the entry. Zeros fill its last sector. */
const USED_BYTES = 24 + 6 + 8 + 50 + 1100

async function written(count: number): Promise<MemoryFiles> {
  const files = new MemoryFiles()
  await append(files, entriesTo(count))
  return files
}

function bytesOf(files: MemoryFiles, segment: number): Buffer {
  return files.files.get(segmentsOf(files).at(segment) as string) as Buffer
}

function flip(bytes: Buffer, at: number): void {
  bytes[at] = (bytes[at] as number) ^ (1 << (at % 8))
}

/** The damage that a start is told of, by an error or as a hole. */
function damageOf(files: MemoryFiles): Promise<unknown> {
  return recover(files).then(
    ({ gap }) => gap,
    (error: { readonly damage?: unknown }) => error.damage ?? Promise.reject(error),
  )
}

/** Any of its sectors, cut at any of these places. */
function* tears(record: Buffer): Generator<Buffer> {
  const sectors = record.length / SECTOR_BYTES
  for (let lost = 0; lost < 2 ** sectors; lost += 1) {
    const left = Buffer.from(record)
    for (let at = 0; at < sectors; at += 1)
      if (lost & (1 << at)) left.fill(0, at * SECTOR_BYTES, (at + 1) * SECTOR_BYTES)
    for (const end of [0, 1, 23, 24, 100, 511, 512, 513, 1024, record.length - 1, record.length])
      yield left.subarray(0, end)
  }
}

/** With sound records at the beginnings of sectors, where the value of a record at `position` has them. */
function lookalike(position: number, salt: number, isPlaced: boolean): Buffer {
  const records = [1, 2].map((sector) => {
    const record = { sequence: 100 + sector, firstSegment: 1, metadata: { isRestored: true as const }, entries: [] }
    return encodeRecord(record, salt, isPlaced ? position + sector * SECTOR_BYTES : 0, Buffer.alloc(0)).bytes
  })
  return Buffer.concat([Buffer.alloc(SECTOR_BYTES - (USED_BYTES - 1100), 'x'), ...records])
}

describe.each([
  ['first in the log', 0],
  ['inside a segment', 4],
  ['first in a segment', 6],
])('a torn record (%s)', (_, synced) => {
  const position = (synced % 3) * RECORD_BYTES
  const salt = 0x51a70000 + Math.floor(synced / 3)
  test.each([
    ['a plain value', Buffer.alloc(1100, 'v')],
    ['a value containing records that are valid except for the salt', lookalike(position, salt + 1, true)],
    ['a value containing records from the same segment', lookalike(position, salt, false)],
  ])('is dropped, and later appends succeed, when it holds %s', async (_, value) => {
    const whole = await written(synced)
    const last = entryOf(synced + 1, 1, value)
    await append(whole, [last])
    const path = segmentsOf(whole).at(-1) as string
    expect(segmentsIn([path.slice(4)])[0]?.salt).toBe(salt)
    const bytes = bytesOf(whole, -1)
    const used = bytes.subarray(position, position + USED_BYTES - 1100 + value.length)
    for (const left of tears(bytes.subarray(position))) {
      const files = new MemoryFiles().copyFrom(whole)
      files.files.set(path, Buffer.concat([bytes.subarray(0, position), left]))
      files.mark = synced
      const entries = [...entriesTo(synced), ...(left.subarray(0, used.length).equals(used) ? [last] : [])]
      const read = async (): Promise<unknown> => {
        const { metadata, gap, entries: found } = await recover(files)
        return [metadata, gap, found.map(({ checksum }) => checksum)]
      }
      expect(await read()).toEqual([{}, undefined, entries.map(({ checksum }) => checksum)])
      const next = entry(entries.length + 1, 2, 10)
      await append(files, [next])
      expect(await read()).toEqual([{}, undefined, [...entries, next].map(({ checksum }) => checksum)])
    }
  })
})

test('reports a flipped bit in any record as damage, but not one in the zero padding', async () => {
  const files = await written(8)
  for (const segment of [0, 1, 2]) {
    const bytes = bytesOf(files, segment)
    // Every byte of the heads and of the edges, and some of each value.
    for (let at = 0; at < bytes.length; at += at % RECORD_BYTES < 100 || at % RECORD_BYTES > 1170 ? 1 : 13) {
      flip(bytes, at)
      const isDamage = (await damageOf(files)) !== undefined
      if (isDamage !== at % RECORD_BYTES < USED_BYTES) expect.fail(`segment ${segment}, byte ${at}: ${isDamage}`)
      flip(bytes, at)
    }
  }
  expect((await recover(files)).entries).toEqual(entriesTo(8))
})

test('reports a flipped bit in a record before the last as damage, even if the sync mark is behind', async () => {
  for (const at of [5, 600, RECORD_BYTES + 5, RECORD_BYTES + 600]) {
    const files = await written(6)
    files.mark = 0
    flip(bytesOf(files, -1), at)
    await expect(recover(files), `byte ${at}`).rejects.toMatchObject(DAMAGED)
  }
})

test('reports a lost record before a torn one as damage, even if the sync mark is behind', async () => {
  const files = await written(6)
  files.mark = 0
  bytesOf(files, -1).fill(0, RECORD_BYTES, 2 * RECORD_BYTES)
  bytesOf(files, -1).fill(0, 2 * RECORD_BYTES + SECTOR_BYTES)
  await expect(recover(files)).rejects.toThrow('it ends with record 4, and record 5 was on the disk')
})

test('ignores garbage after the last record', async () => {
  const files = await written(5)
  const { below } = chanceOf(1)
  const noise = Buffer.from(Array.from({ length: 5000 }, () => below(256)))
  files.files.set(segmentsOf(files).at(-1) as string, Buffer.concat([bytesOf(files, -1), noise]))
  expect(await recover(files)).toMatchObject({ entries: entriesTo(5), gap: undefined })
})

describe.each([
  ['is missing', (files: MemoryFiles, path: string) => files.files.delete(path)],
  ['is empty', (files: MemoryFiles, path: string) => files.files.set(path, Buffer.alloc(0))],
  [
    'lacks its last record',
    (files: MemoryFiles, path: string) =>
      files.files.set(path, files.files.get(path)?.subarray(0, -RECORD_BYTES) as Buffer),
  ],
])('a segment that %s', (_, lose) => {
  test.each([0, 1, 2, 3])('is reported as damage (segment %i of four)', async (segment) => {
    const files = await written(11)
    lose(files, segmentsOf(files)[segment] as string)
    expect(await damageOf(files)).toMatchObject({ missing: expect.stringContaining('the last writes') })
  })
})

test('detects a missing last segment even after a power cut', async () => {
  const files = await written(8)
  files.powerCut({ below: () => 0 })
  files.files.delete(segmentsOf(files).at(-1) as string)
  await expect(recover(files)).rejects.toThrow('it ends with record 6, and record 7 was on the disk')
})

test('reports damage if either the log or its sync mark file is missing', async () => {
  const [unmarked, empty] = [await written(2), await written(2)]
  unmarked.mark = undefined
  empty.files.clear()
  await expect(recover(unmarked)).rejects.toMatchObject({ ...DAMAGED, damage: { file: 'wal/SYNCED' } })
  await expect(recover(empty)).rejects.toMatchObject({ ...DAMAGED, damage: { file: 'wal' } })
})

test('verify() finds a flipped bit in an open log', async () => {
  const files = new MemoryFiles()
  const log = await append(files, entriesTo(5))
  expect(await log.verify(async () => {})).toBeUndefined()
  flip(bytesOf(files, -1), RECORD_BYTES + 200)
  expect(await log.verify(async () => {})).toMatchObject({ file: segmentsOf(files).at(-1) })
})

test.each([false, true])(
  'a lost middle segment prevents a start unless a checkpoint covers it (covered: %s)',
  async (isSaved) => {
    const files = new MemoryFiles()
    const rig = await DiskRig.on(await files.open({ segmentBytes: 2048 }))
    for (let at = 0; at < 14; at += 1) {
      await rig.do(command.set(`/${at}`, 'v'))
      if (at === (isSaved ? 6 : 5)) await rig.save()
    }
    // It holds the entries 4 to 7.
    files.files.delete(segmentsOf(files)[1] as string)
    const before = new MemoryFiles().copyFrom(files)
    const starting = DiskRig.on(await files.open())
    if (isSaved) {
      const { store, disk } = await starting
      expect([store.digest(), disk.needsRepair]).toEqual([rig.store.digest(), true])
    } else {
      await expect(starting).rejects.toMatchObject(DAMAGED)
      expect([files.files, files.tables]).toEqual([before.files, before.tables])
    }
  },
)
