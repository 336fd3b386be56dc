/** Tests that damaged files are kept in the data directory without filling it. */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { quarantine } from '../../../src/server/recovery/quarantine.ts'
import { scratchDir } from '../../support/scratch.ts'

test('moves the database to damaged/, leaves an empty folder, and keeps only the newest three copies', async () => {
  const directory = await scratchDir()
  const database = join(directory, 'db')
  const moved: string[] = []
  for (let time = 0; time < 5; time++) {
    await mkdir(database, { recursive: true })
    await writeFile(join(database, 'CURRENT'), `${time}`)
    moved.push((await quarantine(directory, time * 1000)) ?? '')
    expect(await readdir(database)).toEqual([])
  }
  expect(await readdir(join(directory, 'damaged'))).toHaveLength(3)
  expect(await Promise.all(moved.slice(2).map((path) => readFile(join(path, 'CURRENT'), 'utf8')))).toEqual([
    '2',
    '3',
    '4',
  ])
})

test('quarantines nothing when the database is missing or empty', async () => {
  const directory = await scratchDir()
  expect(await quarantine(directory, 0)).toBeUndefined()
  expect(await quarantine(directory, 0)).toBeUndefined()
  expect(await readdir(directory)).toEqual(['db'])
})
