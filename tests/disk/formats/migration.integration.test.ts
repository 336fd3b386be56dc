/**
 * Tests the migration from data formats 1 and 2 to the current format. It completes, even after a crash at any step, or it leaves the data
 * in the old format.
 */

import { cpSync, existsSync, readdirSync, statSync } from 'node:fs'
import { appendFile, cp, open, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { zstdCompressSync } from 'node:zlib'
import { ClassicLevel } from 'classic-level'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { FORMAT_KEY } from '../../../src/disk/data-directory.ts'
import { Database } from '../../../src/disk/database.ts'
import { COUNT_KEY, FORMAT_SECTION, MIGRATED_KEY, parseWriteCount } from '../../../src/disk/formats/old-rows.ts'
import { readOldSalvageableData } from '../../../src/disk/formats/old-salvage.ts'
import { readSectors } from '../../../src/disk/formats/ring.ts'
import { createLevelDb, type LevelDb } from '../../../src/disk/leveldb/checkpoint-db.ts'
import { mergeSalvageableData } from '../../../src/disk/salvage/merge.ts'
import { EntryKind } from '../../../src/raft/types.ts'
import { decodeCommand } from '../../../src/store/commands/command-codec.ts'
import { Section } from '../../../src/store/saving/rows.ts'
import { valuesOf } from '../../support/data-damage.ts'
import { scratchDir } from '../../support/scratch.ts'
import { eventsOn } from '../disk-rig.ts'
import { BLOCK_BYTES, SECTOR_BYTES, sealed, writeBatch } from './old-writer.ts'

afterEach(() => vi.restoreAllMocks())

type Methods = Record<string, (...given: unknown[]) => Promise<unknown>>

async function copyOf(fixture: string): Promise<string> {
  const directory = await scratchDir()
  await cp(join(import.meta.dirname, '../../old-data', fixture, 'data'), directory, { recursive: true })
  return directory
}

async function inLevel<T>(directory: string, use: (db: LevelDb) => Promise<T>): Promise<T> {
  const db = createLevelDb({ directory, folder: 'db' }, { createIfMissing: false })
  await db.open()
  return use(db).finally(() => db.close())
}

function formatOf(directory: string): Promise<number | undefined> {
  return inLevel(directory, async (db) => (await db.get(FORMAT_KEY))?.readUInt32BE())
}

/** Everything that a member finds there. */
async function found(directory: string): Promise<string> {
  const disk = await Database.open(directory)
  try {
    const { raft, store } = (await disk.load()) ?? expect.fail('there is no state')
    const events = await eventsOn(disk, store.history.clearedTo)
    return JSON.stringify([raft, disk.metadata, store.digest(), store.stateMeta, events, disk.needsRepair])
  } finally {
    await disk.close()
  }
}

/** Migrates `directory`. @returns a copy of each state that its files were in, before and after each sync and each call to LevelDB. */
async function crashesOf(directory: string): Promise<string[]> {
  const scratch = await scratchDir()
  const copies = new Map<string, string>()
  const copy = (): void => {
    const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => !/LOG/.test(name))
    const state = names
      .map((name) => `${name} ${statSync(join(directory, name), { throwIfNoEntry: false })?.size}`)
      .join()
    if (copies.has(state)) return
    const to = join(scratch, String(copies.size))
    cpSync(directory, to, { recursive: true })
    copies.set(state, to)
  }
  const probe = new ClassicLevel(join(scratch, 'probe'))
  await probe.open()
  const batch = Object.getPrototypeOf(probe.batch()) as Methods
  await probe.close()
  await using file = await open(import.meta.filename)
  const level = ClassicLevel.prototype as unknown as Methods
  const steps = [
    [Object.getPrototypeOf(file) as Methods, 'sync'] as const,
    [batch, '_write'] as const,
    ...['_open', '_put', '_batch', '_close'].map((name) => [level, name] as const),
  ]
  for (const [owner, name] of steps) {
    const original = owner[name] as Methods[string]
    vi.spyOn(owner, name).mockImplementation(function (this: unknown, ...given) {
      copy()
      return original.apply(this, given).finally(copy)
    })
  }
  await (await Database.open(directory)).close()
  vi.restoreAllMocks()
  return [...copies.values()]
}

describe.each(['format-1/alone', 'format-2/of-three'])('migration of the fixture %s', (fixture) => {
  test('loses no data when CURRENT is missing or the last MANIFEST record is torn', async () => {
    const [intact, unnamed, torn] = [await copyOf(fixture), await copyOf(fixture), await copyOf(fixture)]
    await rm(join(unnamed, 'db/CURRENT'))
    const manifest = join(torn, 'db', (await readFile(join(torn, 'db/CURRENT'), 'utf8')).trim())
    await appendFile(manifest, (await readFile(manifest)).subarray(0, 12))
    const expected = await found(intact)
    expect([(await found(unnamed)) === expected, (await found(torn)) === expected]).toEqual([true, true])
  })

  test('is refused without a MANIFEST, and salvage recovers every key', async () => {
    const directory = await copyOf(fixture)
    await rm(join(directory, 'db', (await readFile(join(directory, 'db/CURRENT'), 'utf8')).trim()))
    await expect(Database.open(directory)).rejects.toMatchObject({ code: 'MUSTER_DATA_DAMAGED' })
    const salvaged = mergeSalvageableData(await readOldSalvageableData(join(directory, 'db')), 0)
    const disk = await Database.open(await copyOf(fixture))
    const { store, raft } = (await disk.load()) ?? expect.fail('there is no state')
    await disk.close()
    const [expected, kept] = [{ store, entries: raft.entries }, salvaged].map(({ store, entries = [] }) => {
      for (const entry of entries.filter(({ index }) => index > store.appliedIndex)) {
        store.apply(entry, entry.kind === EntryKind.command ? decodeCommand(entry.data) : undefined)
      }
      return valuesOf(store)
    })
    expect(expected.size).toBeGreaterThan(3)
    expect(kept).toEqual(expected)
  })

  test('completes on the next start after a crash at any step', { timeout: 120_000 }, async () => {
    const directory = await copyOf(fixture)
    const crashes = await crashesOf(directory)
    const expected = await found(directory)
    const has = (crash: string, name: string): boolean => existsSync(join(crash, 'db', name))
    expect(crashes.filter((crash) => has(crash, 'store.new')).length).toBeGreaterThan(6)
    // The old files go one by one, with no sync between them.
    const switched = crashes.find((crash) => has(crash, 'store')) as string
    const old = (await readdir(join(switched, 'db'))).filter((name) => !/^(store|locking|LOCK|LOG.*)$/.test(name))
    for (const gone of old.flatMap((name, at) => (at === 0 ? [[name]] : [[name], old.slice(0, at + 1)]))) {
      const crash = await scratchDir()
      await cp(switched, crash, { recursive: true })
      for (const name of gone) await rm(join(crash, 'db', name))
      crashes.push(crash)
    }
    expect(await formatOf(switched)).toBe(4)
    for (const [step, crash] of crashes.entries()) {
      expect((await found(crash)) === expected, `step ${step}`).toBe(true)
      const rows = await inLevel(crash, (db) => db.values().all())
      expect([rows, has(crash, 'store.new')], `step ${step}`).toEqual([[Buffer.from([0, 0, 0, 4])], false])
    }
  })
})

test('reads the checksummed and compressed rows left by an unfinished migration to format 2', async () => {
  const expected = await found(await copyOf('format-1/alone'))
  const directory = await copyOf('format-1/alone')
  await inLevel(directory, async (db) => {
    const rows = (await db.iterator().all()).filter(([key]) => key[0] !== FORMAT_SECTION)
    const done = rows.slice(0, rows.length >> 1)
    const skippable = Buffer.from([0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 7, 7])
    for (const [at, [key, value]] of done.entries()) {
      const frames = [...(at % 3 === 0 ? [skippable] : []), zstdCompressSync(value)]
      await db.put(key, at % 3 === 2 ? sealed(key, value) : sealed(key, Buffer.concat(frames), true))
    }
    await db.put(MIGRATED_KEY, done.at(-1)?.[0] as Buffer)
    await db.put(FORMAT_KEY, Buffer.from([0, 0, 0, 2]))
  })
  const mark = Buffer.alloc(8)
  await writeFile(join(directory, 'db', 'SYNCED'), sealed(Buffer.alloc(0), mark))
  expect(await found(directory)).toBe(expected)
})

describe('migration from format 2', () => {
  /** Changes the ring. `count` is that of its last batch, and the blocks from `free` on hold nothing. */
  async function changeRing(
    directory: string,
    act: (ring: Buffer, count: number, free: number) => unknown,
  ): Promise<void> {
    const path = join(directory, 'db', 'RING')
    const ring = await readFile(path)
    act(ring, readSectors(ring, 0).sequenceMax, ring.length - 2 * BLOCK_BYTES)
    await writeFile(path, ring)
  }

  /** Its second sector is missing. */
  function writeTorn(ring: Buffer, count: number, at: number): void {
    writeBatch(ring, [{ type: 'put', key: Buffer.from('rx'), value: Buffer.alloc(600) }], count, at)
    ring.fill(0, at + SECTOR_BYTES, at + BLOCK_BYTES)
  }

  const ringOf = (directory: string): string => join(directory, 'db', 'RING')
  const LACKS = /it ends with write \d+, and write \d+ was on the disk/

  test('uses a fixture with writes that exist only in the RING file', async () => {
    const directory = await copyOf('format-2/alone')
    const stored = parseWriteCount(await inLevel(directory, (db) => db.get(COUNT_KEY))) as number
    expect(readSectors(await readFile(ringOf(directory)), stored).batches.length).toBeGreaterThan(0)
  })

  test('drops a torn last write in the RING file', async () => {
    const directory = await copyOf('format-2/alone')
    await changeRing(directory, (ring, count, free) => writeTorn(ring, count + 1, free))
    expect(await found(directory)).toBe(await found(await copyOf('format-2/alone')))
  })

  test.each<readonly [string, (directory: string) => Promise<unknown>, RegExp]>([
    ['a missing ring file', (directory) => rm(ringOf(directory)), LACKS],
    ['a truncated ring file', (directory) => truncate(ringOf(directory), BLOCK_BYTES), LACKS],
    [
      'a changed bit in the last write',
      (directory) =>
        changeRing(directory, (ring, count) => {
          let at = 0
          while (ring.readDoubleBE(at + 4) !== count) at += SECTOR_BYTES
          ring.writeUInt8(ring.readUInt8(at + 30) ^ 1, at + 30)
        }),
      LACKS,
    ],
    [
      'a missing write before a torn write',
      (directory) => changeRing(directory, (ring, count, free) => writeTorn(ring, count + 2, free)),
      LACKS,
    ],
    ['a missing SYNCED file', (directory) => rm(join(directory, 'db', 'SYNCED')), /SYNCED: it is missing or damaged/],
    [
      'a changed row in a table with valid checksums',
      (directory) =>
        inLevel(directory, async (db) => {
          const [row] = await db.iterator({ gte: Buffer.from([Section.nodes]), limit: 1 }).all()
          const [key, value] = row as [Buffer, Buffer]
          await db.put(key, value.fill(0xee, 1, 2))
        }),
      /the row .* is not what was written/,
    ],
  ])('reports %s as damage on every start, and leaves the data in format 2', async (_, damage, says) => {
    const directory = await copyOf('format-2/alone')
    await damage(directory)
    for (let start = 0; start < 2; start += 1) {
      await expect(found(directory)).rejects.toMatchObject({
        code: 'MUSTER_DATA_DAMAGED',
        message: expect.stringMatching(says),
      })
    }
    expect(await formatOf(directory)).toBe(2)
  })
})
