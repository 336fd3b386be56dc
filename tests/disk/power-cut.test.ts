/**
 * What a power cut may leave is never taken for damage: the files as they were synced, and of the last write any sectors.
 *
 * `POWER_CUTS=1000` tries more of them than usual; a failure names its seed, `POWER_SEED=n` replays it.
 */
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Database } from '../../src/disk/database.ts'
import { RING_BATCH_BYTES_MAX } from '../../src/disk/ring/ring-file.ts'
import type { Row } from '../../src/store/rows.ts'
import { allRows, below, type Random, seeded } from '../support/data-damage.ts'
import { eventually } from '../support/eventually.ts'
import { aroundLevelWrites } from '../support/level-writes.ts'
import { scratchDir } from '../support/scratch.ts'

const CUTS = Number(process.env['POWER_CUTS'] ?? 30)
const SEED = Number(process.env['POWER_SEED'] ?? Math.floor(Math.random() * 2 ** 31))
/** Of one pair of copies. */
const CUTS_OF_ONE_WRITE = 10

type Files = ReadonlyMap<string, Buffer>

/** What LevelDB and the mark have on the disk, once nothing moves any more. */
async function settled(folder: string): Promise<Files> {
  let before = ''
  return eventually('files that stand still', async () => {
    const files = new Map<string, Buffer>()
    for (const name of await readdir(folder)) files.set(name, await readFile(join(folder, name)))
    const now = [...files].map(([name, bytes]) => `${name} ${bytes.toString('latin1')}`).join()
    const isStill = now === before
    before = now
    return isStill && files
  })
}

/** A file of which everything behind `synced` may be missing: the end, or any sectors. */
function torn(bytes: Buffer, synced: number, random: Random): Buffer {
  const end = random() < 0.5 ? synced + below(random, bytes.length - synced + 1) : bytes.length
  const left = Buffer.from(bytes.subarray(0, end))
  if (random() < 0.3) return left
  for (let at = synced; at < end; ) {
    const next = Math.min(at - (at % 512) + 512, end)
    if (random() < 0.5) left.fill(0, at, next)
    at = next
  }
  return left
}

/** The ring, of which any sectors may still be as they were before the write. */
function tornRing(before: Buffer, after: Buffer, random: Random): Buffer {
  const left = Buffer.from(after)
  const lost = random() ** 3
  for (let at = 0; at < left.length; at += 512) if (random() < lost) before.copy(left, at, at, at + 512)
  return left
}

/** From a few bytes to more than the ring takes, with zeros as any value may have them. */
function someValue(random: Random): Buffer {
  const bytes = below(random, 2 * 10 ** (1 + below(random, 5)))
  if (random() < 0.2) return Buffer.alloc(bytes)
  // What can be compressed would always fit into the ring.
  return Buffer.from(Array.from({ length: bytes }, () => below(random, 256)))
}

test('a torn last write is dropped, and everything before it is there', {
  timeout: 60_000 + CUTS * 5_000,
}, async () => {
  const random = seeded(SEED)
  const live = await scratchDir()
  const scratch = await scratchDir()
  let disk = await Database.open(live)
  onTestFinished(() => disk.close())
  let levelWrite = Promise.resolve()
  aroundLevelWrites((write) => (levelWrite = write()))
  const files = async (): Promise<Files> => {
    // One write may wait behind another.
    for (let waited: unknown; waited !== levelWrite; ) {
      waited = levelWrite
      await levelWrite
      await new Promise(setImmediate)
    }
    return settled(join(live, 'db'))
  }
  // The database is not asked: a read would move the rows from the ring to LevelDB.
  const written = new Map<string, string>()
  const writtenRows = (): string =>
    [...written.keys()]
      .sort()
      .map((key) => `${key}=${written.get(key)}`)
      .join('\n')
  for (let cut = 0, round = 0; cut < CUTS; round += 1) {
    const write = (value = someValue(random)): Promise<void> => {
      const keys = [0, 1, 2].map((at) => `x${round % 50}-${at}`)
      for (const key of keys) written.set(key, value.toString('latin1'))
      return disk.write(
        keys.map((key): Row => ({ type: 'put', key: Buffer.from(key), value })),
        true,
      )
    }
    for (let some = below(random, 20); some > 0; some -= 1) await write()
    if (random() < 0.2) {
      await disk.close()
      disk = await Database.open(live)
    }
    const last = someValue(random)
    // A batch that may pass the ring would take two steps of LevelDB, and a cut tears only one. A read makes it take the first.
    if (last.length > RING_BATCH_BYTES_MAX / 4) await disk.get(Buffer.from('x'))
    const before = await files()
    const rowsBefore = writtenRows()
    await write(last)
    const after = await files()
    const rowsAfter = writtenRows()
    for (let one = 0; one < CUTS_OF_ONE_WRITE; one += 1, cut += 1) {
      const directory = join(scratch, 'cut')
      const folder = join(directory, 'db')
      await mkdir(folder, { recursive: true })
      // The mark is the old one: nobody waits for it.
      for (const [name, bytes] of before) await writeFile(join(folder, name), bytes)
      for (const [name, bytes] of after) {
        const synced = before.get(name)?.length ?? 0
        // A table is synced before the MANIFEST names it.
        if (name.endsWith('.ldb')) await writeFile(join(folder, name), bytes)
        if (name === 'RING') await writeFile(join(folder, name), tornRing(before.get(name) as Buffer, bytes, random))
        if (!/^(\d+\.log|MANIFEST-\d+)$/.test(name) || bytes.length === synced) continue
        await writeFile(join(folder, name), torn(bytes, synced, random))
      }
      const again = await Database.open(directory).catch((error: unknown) => {
        throw new Error(`POWER_SEED=${SEED}, cut ${cut}`, { cause: error })
      })
      const rows = await allRows(again)
      await again.close()
      expect(rows === rowsBefore || rows === rowsAfter, `POWER_SEED=${SEED}, cut ${cut}`).toBe(true)
      await rm(directory, { recursive: true })
    }
  }
})
