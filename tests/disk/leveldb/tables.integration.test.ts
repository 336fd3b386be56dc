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

type Entry = readonly [key: Buffer, value: Buffer]

/** Reads what a killed process left, from its files and then through LevelDB. */
async function compare(directory: string): Promise<{ readonly runs: number; readonly tables: number }> {
  const place = { directory, folder: 'db' }
  expect(await checkFiles(place, false)).toEqual({ isNew: false, repairs: [] })
  const scanned: Entry[] = []
  const flaw = await readLevelDb(place, (rows, from, to) => {
    for (let at = from; at < to; at += 1)
      scanned.push([Buffer.from(rows.span(at).key()), Buffer.from(rows.span(at).value())])
  })
  expect(flaw).toBeUndefined()
  const names = await namesIn(place)
  const { manifest } = await readManifestFile(place, (await readCurrent(place, names)) ?? '')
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
    return { runs: runs.length, tables: Math.max(...runs.map((tables) => tables.length)) }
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
      for (const seed of seeds) {
        const writer = startChild(NODE, ['tests/support/table-writer.ts', directory, String(seed)])
        expect(await writer.exited, writer.stderr).toEqual({ code: null, signal: 'SIGKILL' })
        const { runs, tables } = await compare(directory)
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
