/** A database whose last writes are in the ring alone: a start finds them all, or says that it cannot. */
import { cp, mkdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { Database } from '../../../src/disk/database.ts'
import { BLOCK_BYTES, SECTOR_BYTES } from '../../../src/disk/ring/sectors.ts'
import { readMark } from '../../../src/disk/sync-mark.ts'
import type { Row } from '../../../src/store/rows.ts'
import { allRows } from '../../support/data-damage.ts'
import { hasDirectWrites } from '../../support/direct-writes.ts'
import { eventually } from '../../support/eventually.ts'
import { scratchDir } from '../../support/scratch.ts'

const WRITES = 5
/** Where the last of them stands. */
const LAST_AT = (WRITES - 1) * BLOCK_BYTES

/** Takes two sectors. */
function put(key: string, letter: string): Row {
  return { type: 'put', key: Buffer.from(key), value: Buffer.alloc(600, letter) }
}

async function open(directory: string): Promise<Database> {
  const disk = await Database.open(directory)
  onTestFinished(() => disk.close())
  return disk
}

/** The files as a kill leaves them, once the mark says `count`. */
async function copyOf(live: string, count: number): Promise<string> {
  await eventually('the mark', async () => (await readMark(join(live, 'db')))?.count === count)
  const directory = await scratchDir()
  await cp(live, directory, { recursive: true })
  return directory
}

interface Killed {
  readonly directory: string
  readonly ring: string
  /** The folder of the database before the last write. */
  readonly earlier: string
}

async function killed(): Promise<Killed> {
  const live = await scratchDir()
  const disk = await open(live)
  for (let count = 1; count < WRITES; count += 1) await disk.write([put(`x${count}`, 'v')], true)
  const earlier = join(await copyOf(live, WRITES - 1), 'db')
  await disk.write([put(`x${WRITES}`, 'v'), { type: 'del', key: Buffer.from('x1') }], true)
  const directory = await copyOf(live, WRITES)
  return { directory, ring: join(directory, 'db', 'RING'), earlier }
}

async function change(path: string, act: (bytes: Buffer) => unknown): Promise<void> {
  const bytes = await readFile(path)
  act(bytes)
  await writeFile(path, bytes)
}

async function keysOf(disk: Database): Promise<string[]> {
  return (await allRows(disk)).split('\n').map((line) => line.slice(0, 2))
}

/** A power cut took the second sector of the last write, and the mark that counts it. */
async function tear({ directory, ring, earlier }: Killed): Promise<void> {
  await change(ring, (bytes) => bytes.fill(0, LAST_AT + SECTOR_BYTES))
  await cp(join(earlier, 'SYNCED'), join(directory, 'db', 'SYNCED'))
}

const FAULTS: Readonly<Record<string, readonly [(files: Killed) => Promise<void>, RegExp]>> = {
  'a ring that is gone': [({ ring }) => rm(ring), /ends with write 0, and write 5 was on the disk/],
  'a ring that was cut': [({ ring }) => truncate(ring, BLOCK_BYTES), /RING: it has 4096 bytes instead of/],
  'a folder in its place': [({ ring }) => rm(ring).then(() => mkdir(ring)), /RING: it is a folder/],
  'an older copy': [({ ring, earlier }) => cp(join(earlier, 'RING'), ring), /ends with write 4, and write 5 was/],
  'a last write that lacks a sector, though the mark counts it': [
    ({ ring }) => change(ring, (bytes) => bytes.fill(0, LAST_AT + SECTOR_BYTES)),
    /ends with write 4, and write 5 was/,
  ],
  'a changed bit in a last write that the mark does not count': [
    async ({ directory, ring, earlier }) => {
      await change(ring, (bytes) => bytes.fill('w', LAST_AT + 100, LAST_AT + 101))
      await cp(join(earlier, 'SYNCED'), join(directory, 'db', 'SYNCED'))
    },
    /RING: the sector at byte 16384 is not what was written/,
  ],
  'a missing write in front of a torn one': [
    async (files) => {
      await tear(files)
      await change(files.ring, (bytes) => bytes.fill(0, LAST_AT - BLOCK_BYTES, LAST_AT))
    },
    /write 4 is missing, and write 5 is there/,
  ],
}

describe.skipIf(!(await hasDirectWrites()))('the ring', () => {
  test('its writes are there after a kill, also for a start that reads the tables itself', async () => {
    const disk = await open((await killed()).directory)
    const scanned: string[] = []
    expect(await disk.scan((row) => scanned.push(String(row.key())))).toBe(true)
    expect(scanned).toEqual(['x2', 'x3', 'x4', 'x5'])
    expect(await keysOf(disk)).toEqual(scanned)
  })

  test.each(Object.entries(FAULTS))('%s is damage at every start', async (_, [break_, says]) => {
    const files = await killed()
    await break_(files)
    for (let start = 0; start < 2; start += 1) {
      await expect(Database.open(files.directory)).rejects.toMatchObject({
        code: 'MUSTER_DATA_DAMAGED',
        message: expect.stringMatching(says),
      })
    }
  })

  test('a torn write is dropped, and its sectors do not complete the next one that is torn', async () => {
    const files = await killed()
    await tear(files)
    const disk = await open(files.directory)
    const markBefore = await readFile(join(files.directory, 'db', 'SYNCED'))
    await disk.write([put('x6', 'w'), { type: 'del', key: Buffer.from('x2') }], true)
    const again = await copyOf(files.directory, WRITES + 1)
    await change(join(again, 'db', 'RING'), (bytes) => bytes.fill(0, 0, SECTOR_BYTES))
    await writeFile(join(again, 'db', 'SYNCED'), markBefore)
    expect(await keysOf(await open(again))).toEqual(['x1', 'x2', 'x3', 'x4'])
  })

  test('after an orderly end LevelDB has everything, and a ring that is gone is made anew', async () => {
    const directory = await scratchDir()
    const first = await Database.open(directory)
    await first.write([put('x1', 'v')], true)
    await first.close()
    await rm(join(directory, 'db', 'RING'))
    expect(await keysOf(await open(directory))).toEqual(['x1'])
    expect((await readFile(join(directory, 'db', 'RING'))).every((byte) => byte === 0)).toBe(true)
  })
})

test('where the ring cannot be made, LevelDB takes every write at once', async () => {
  const live = await scratchDir()
  await mkdir(join(live, 'db', 'RING.new'), { recursive: true })
  const disk = await open(live)
  await disk.write([put('x1', 'v')], true)
  const directory = await copyOf(live, 1)
  await expect(readFile(join(directory, 'db', 'RING'))).rejects.toMatchObject({ code: 'ENOENT' })
  expect(await keysOf(await open(directory))).toEqual(['x1'])
})
