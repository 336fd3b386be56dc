/**
 * Tests that the state of real files after a power cut is never reported as damage. That state is all synced data, plus any subset of the
 * sectors of the last write.
 *
 * `POWER_CUTS=1000` runs more cases than the default. A failure prints its seed, and `TEST_SEED=n` replays it.
 */

import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Database } from '../../src/disk/database.ts'
import { eventually } from '../support/eventually.ts'
import type { Chance } from '../support/memory-files.ts'
import { scratchDir } from '../support/scratch.ts'
import { SEED, sized } from '../support/search.ts'
import { command } from '../support/store-rig.ts'
import { chanceOf } from './chance.ts'
import { DiskRig, eventsOn } from './disk-rig.ts'

const CUTS = Number(process.env['POWER_CUTS'] ?? sized(10, 100))
/** Of one pair of copies. */
const CUTS_OF_ONE_WRITE = 5
const OPTIONS = { segmentBytes: 128 * 1024 }

type Files = ReadonlyMap<string, Buffer>

/** What is on the disk, once nothing moves any more. */
async function settled(folder: string): Promise<Files> {
  let before = ''
  return eventually('files that stand still', async () => {
    const files = new Map<string, Buffer>()
    for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
      const path = join(entry.parentPath, entry.name)
      if (entry.isFile()) files.set(relative(folder, path), await readFile(path))
    }
    const now = [...files].map(([name, bytes]) => `${name} ${bytes.toString('latin1')}`).join()
    const isStill = now === before
    before = now
    return isStill && files
  })
}

/** A file of which everything behind `synced` may be missing: the end, or any sectors. */
function torn(bytes: Buffer, synced: number, { below }: Chance): Buffer {
  const end = below(2) === 0 ? synced + below(bytes.length - synced + 1) : bytes.length
  const left = Buffer.from(bytes.subarray(0, end))
  if (below(3) === 0) return left
  for (let at = synced; at < end;) {
    const next = Math.min(at - (at % 512) + 512, end)
    if (below(2) === 0) left.fill(0, at, next)
    at = next
  }
  return left
}

/** From a few bytes to a segment, with zeros as any value may have them. */
function someValue({ below }: Chance): string {
  return ''.padEnd(below(10 ** (1 + below(5))), below(5) === 0 ? '\0' : `${below(1e9)} `)
}

test('drops a torn log record or checkpoint, and keeps all earlier data', {
  timeout: 60_000 + CUTS * 5_000,
}, async () => {
  const random = chanceOf(SEED)
  const live = await scratchDir()
  const directory = join(await scratchDir(), 'cut')
  let rig = await DiskRig.on(await Database.open(live, OPTIONS))
  onTestFinished(() => rig.disk.close())
  const write = (): Promise<void> => rig.do(command.set(`/${random.below(20)}`, someValue(random)))
  for (let cut = 0, round = 0; cut < CUTS; round += 1) {
    if (random.below(4) === 0) {
      await rig.disk.close()
      rig = await DiskRig.on(await Database.open(live, OPTIONS))
    }
    await write()
    await rig.trim()
    for (let some = 1 + random.below(10); some > 0; some -= 1) await write()
    const before = await settled(live)
    const digests = [rig.store.digest()]
    await (round % 2 === 0 ? write() : rig.save())
    const after = await settled(live)
    digests.push(rig.store.digest())
    for (let one = 0; one < CUTS_OF_ONE_WRITE; one += 1, cut += 1) {
      const left = new Map(before)
      // The mark is the old one: nobody waits for it. The history is synced before its checkpoint begins.
      for (const [name, bytes] of after) {
        if (name.endsWith('.events')) left.set(name, bytes)
        if (/\.(wal|log)$/.test(name)) left.set(name, torn(bytes, before.get(name)?.length ?? 0, random))
      }
      for (const [name, bytes] of left) {
        await mkdir(dirname(join(directory, name)), { recursive: true })
        await writeFile(join(directory, name), bytes)
      }
      let disk: Database | undefined
      try {
        disk = await Database.open(directory, OPTIONS)
        const again = await DiskRig.on(disk)
        expect(digests).toContain(again.store.digest())
        expect(disk.needsRepair).toBe(false)
        await again.save()
        expect(await eventsOn(disk, 0)).toHaveLength(again.store.storeIndex)
        expect(await disk.verify(async () => {})).toEqual({ damage: undefined, lostUpToIndex: 0 })
      } catch (error) {
        throw new Error(`TEST_SEED=${SEED}, cut ${cut}`, { cause: error })
      } finally {
        await disk?.close()
      }
      await rm(directory, { recursive: true })
    }
  }
})
