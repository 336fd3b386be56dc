/**
 * Tests that reading the table files directly returns the same rows as LevelDB, after random writes, deletes and compactions by a process
 * that was then killed.
 */

import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { readLevelDb } from '../../../src/disk/leveldb/read.ts'
import { checkFiles, namesIn, readCurrent, readManifestFile, runsOf } from '../../../src/disk/leveldb/verify.ts'
import { NODE } from '../../support/child.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'
import { sized } from '../../support/search.ts'
import { openSmallLevel } from '../../support/small-level.ts'
import { tearManifest } from '../torn-manifest.ts'

type Entry = readonly [key: Buffer, value: Buffer]

/** Reads what a killed process left, from its files and then through LevelDB. */
async function compare(directory: string): Promise<{ runs: number; tables: number; isTorn: boolean }> {
  const place = { directory, folder: 'db' }
  const names = await namesIn(place)
  const current = (await readCurrent(place, names)) ?? ''
  const { manifest, tornAt } = await readManifestFile(place, current)
  // Every batch was awaited, so the kill can tear only the record that a compaction is adding to the MANIFEST.
  const isTorn = tornAt !== undefined
  const repairs = isTorn ? [{ kind: 'truncateManifest', manifest: current, at: tornAt }] : []
  expect(await checkFiles(place, false)).toEqual({ isNew: false, repairs })
  const scanned: Entry[] = []
  const flaw = await readLevelDb(place, (rows, from, to) => {
    for (let at = from; at < to; at += 1)
      scanned.push([Buffer.from(rows.span(at).key()), Buffer.from(rows.span(at).value())])
  })
  expect(flaw?.file).toBe(isTorn ? join('db', current) : undefined)
  const runs = runsOf(place, manifest, names)
  const db = await openSmallLevel(directory)
  try {
    const shown = await db.iterator().all()
    expect(scanned.length).toBe(shown.length)
    // `toEqual` takes minutes for so many bytes.
    const differs = shown.findIndex(([key, value], at) => {
      const [scannedKey, scannedValue] = scanned[at] as Entry
      return !key.equals(scannedKey) || !value.equals(scannedValue)
    })
    expect(differs).toBe(-1)
    return { runs: runs.length, tables: Math.max(...runs.map((tables) => tables.length)), isTorn }
  } finally {
    await db.close()
  }
}

test('reading the table files directly matches LevelDB after the writing process is killed', async () => {
  let mostRuns = 0
  let mostTables = 0
  await fc.assert(
    fc.property(fc.tuple(fc.nat(), fc.nat()), async (seeds) => {
      const directory = await scratchDir()
      await mkdir(join(directory, 'db'))
      for (const [round, seed] of seeds.entries()) {
        const writer = startChild(NODE, ['tests/support/table-writer.ts', directory, String(seed)])
        expect(await writer.exited, writer.stderr).toEqual({ code: null, signal: 'SIGKILL' })
        // The kill itself tears the MANIFEST only about once in a hundred runs.
        if (round === 1) await tearManifest(join(directory, 'db'))
        const { runs, tables, isTorn } = await compare(directory)
        if (round === 1) expect(isTorn).toBe(true)
        mostRuns = Math.max(mostRuns, runs)
        mostTables = Math.max(mostTables, tables)
      }
    }),
    { numRuns: sized(1, 2), endOnFailure: true },
  )
  // Otherwise little was shown: several runs have to be merged, and some have several tables.
  expect(mostRuns).toBeGreaterThan(2)
  expect(mostTables).toBeGreaterThan(1)
})
