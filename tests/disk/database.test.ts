/** The data directory: what can be wrong with it, and the sentence for it. */
import { chmod, mkdir, readdir, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { describe, expect, onTestFinished, test } from 'vitest'
import { Database } from '../../src/disk/database.ts'
import { FORMAT_KEY, keyAfter, type Row } from '../../src/store/rows.ts'
import { scratchDir } from '../support/scratch.ts'

async function open(directory: string): Promise<Database> {
  const disk = await Database.open(directory)
  onTestFinished(() => disk.close().catch(() => {}))
  return disk
}

const row: Row = { type: 'put', key: Buffer.from('xa'), value: Buffer.from('1') }

test('a directory that does not exist is made, for this user only, parents too', async () => {
  const directory = join(await scratchDir(), 'deep', 'down')
  await open(directory)
  expect((await stat(directory)).mode & 0o777).toBe(0o700)
})

test('what was written is there after closing and opening again, unsynced rows too', async () => {
  const directory = await scratchDir()
  const disk = await open(directory)
  await disk.write([row], false)
  await disk.close()
  const again = await open(directory)
  expect(String(await again.get(row.key))).toBe('1')
})

test('a directory that another process has open is refused, and says so', async () => {
  const directory = await scratchDir()
  await open(directory)
  await expect(Database.open(directory)).rejects.toMatchObject({
    code: 'MUSTER_DATA_DIR_LOCKED',
    message: `cannot open "${directory}": another process has it open; stop that one, or give this one another data directory`,
  })
})

test('a directory with something else in it is refused and left as it was', async () => {
  const directory = await scratchDir()
  await writeFile(join(directory, 'letter.txt'), 'dear diary')
  await expect(Database.open(directory)).rejects.toMatchObject({
    code: 'MUSTER_DATA_DIR_FOREIGN',
    message: `cannot use "${directory}" as data directory: it is not empty and muster did not make it`,
  })
  expect(await readdir(directory)).toEqual(['letter.txt'])
})

test('a data directory of etcd is recognised', async () => {
  const directory = await scratchDir()
  await mkdir(join(directory, 'member'))
  await expect(Database.open(directory)).rejects.toMatchObject({
    code: 'MUSTER_DATA_DIR_FOREIGN',
    message: expect.stringContaining('looks like a data directory of etcd'),
  })
})

test('a LevelDB of somebody else is refused', async () => {
  const directory = await scratchDir()
  const level = new Level(join(directory, 'db'))
  await level.put('theirs', 'rows')
  await level.close()
  await expect(Database.open(directory)).rejects.toMatchObject({ code: 'MUSTER_DATA_DIR_FOREIGN' })
})

test('what a fresh volume holds is no obstacle', async () => {
  const directory = await scratchDir()
  await mkdir(join(directory, 'lost+found'))
  await writeFile(join(directory, '.keep'), '')
  await open(directory)
})

test('an attempt that ended before anything was stored is no obstacle', async () => {
  const directory = await scratchDir()
  const level = new Level(join(directory, 'db'))
  await level.open()
  await level.close()
  await open(directory)
})

test('data of a newer format is refused, with both numbers', async () => {
  const directory = await scratchDir()
  await (await open(directory)).close()
  const level = new Level<Buffer, Buffer>(join(directory, 'db'), { keyEncoding: 'buffer', valueEncoding: 'buffer' })
  await level.put(FORMAT_KEY, Buffer.from([0, 0, 0, 9]))
  await level.close()
  await expect(Database.open(directory)).rejects.toMatchObject({
    code: 'MUSTER_DATA_FORMAT_NEWER',
    message: expect.stringContaining('has format 9, this release knows 2'),
  })
})

test('a path that is a file is refused', async () => {
  const path = join(await scratchDir(), 'file')
  await writeFile(path, '')
  await expect(Database.open(path)).rejects.toMatchObject({
    code: 'MUSTER_DATA_DIR_UNUSABLE',
    message: expect.stringContaining(path),
  })
})

test.skipIf(process.getuid?.() === 0)('a directory that may not be written is refused', async () => {
  const directory = await scratchDir()
  await chmod(directory, 0o500)
  await expect(Database.open(directory)).rejects.toMatchObject({ code: 'MUSTER_DATA_DIR_UNUSABLE' })
})

test('a file in place of the database is named', async () => {
  const directory = await scratchDir()
  await writeFile(join(directory, 'db'), '')
  await expect(Database.open(directory)).rejects.toMatchObject({
    code: 'MUSTER_DATA_DIR_UNUSABLE',
    message: expect.stringMatching(/\/db is a file$/),
  })
})

test.skipIf(process.getuid?.() === 0)('a file that belongs to somebody else is named, with the way out', async () => {
  const directory = await scratchDir()
  await (await open(directory)).close()
  for (const name of ['CURRENT', 'LOCK']) {
    await chmod(join(directory, 'db', name), 0)
    await expect(Database.open(directory)).rejects.toMatchObject({
      code: 'MUSTER_DATA_DIR_UNUSABLE',
      message: expect.stringMatching(`this user may not use .*/${name}; start musterd as the user who owns`),
    })
    await chmod(join(directory, 'db', name), 0o600)
  }
})

test('where no MANIFEST is left, the sentence names what is missing, and every table stays', async () => {
  const directory = await scratchDir()
  const disk = await open(directory)
  await disk.write([row], true)
  await disk.close()
  await (await open(directory)).close()
  const folder = join(directory, 'db')
  for (const name of await readdir(folder)) if (/^(CURRENT|MANIFEST)/.test(name)) await rm(join(folder, name))
  const before = await readdir(folder)
  await expect(Database.open(directory)).rejects.toMatchObject({
    code: 'MUSTER_DATA_DAMAGED',
    message: expect.stringContaining('db/CURRENT: it is missing, and there is no MANIFEST'),
    damage: { file: 'db/CURRENT' },
  })
  expect(await readdir(folder)).toEqual(expect.arrayContaining(before))
})

test.each([
  ['missing', (path: string) => rm(path)],
  ['naming a file that is not there', (path: string) => writeFile(path, 'MANIFEST-999999\n')],
  ['empty', (path: string) => truncate(path, 0)],
])('CURRENT, %s, is written anew when one MANIFEST fits the other files', async (_, damage) => {
  const directory = await scratchDir()
  const disk = await open(directory)
  await disk.write([row], true)
  await disk.close()
  await damage(join(directory, 'db', 'CURRENT'))
  const again = await open(directory)
  expect(String(await again.get(row.key))).toBe('1')
  expect(again.notices).toEqual([expect.stringContaining('CURRENT was missing or damaged')])
})

describe('a table file that is not what was written', () => {
  const damages: Record<string, (path: string, size: number) => Promise<void>> = {
    'cut to nothing': (path) => truncate(path, 0),
    'cut to half': (path, size) => truncate(path, Math.floor(size / 2)),
    'other bytes': (path, size) => writeFile(path, Buffer.alloc(size, 0xa5)),
    missing: (path) => rm(path),
  }

  test.each(Object.keys(damages))('%s: the sentence names the file and what may be missing', async (which) => {
    const directory = await scratchDir()
    const disk = await open(directory)
    await disk.write([row], true)
    await disk.close()
    // Opening again moves what the journal holds into a table.
    await (await open(directory)).close()
    const folder = join(directory, 'db')
    for (const name of (await readdir(folder)).filter((file) => file.endsWith('.ldb'))) {
      await damages[which]?.(join(folder, name), (await stat(join(folder, name))).size)
    }
    await expect(Database.open(directory)).rejects.toMatchObject({
      name: 'StoreError',
      code: 'MUSTER_DATA_DAMAGED',
      message: expect.stringMatching(
        new RegExp(
          `^cannot read the data in "${directory}": it is damaged \\(db/0000\\d\\d\\.ldb: .+; any keys may be missing or have old values\\)$`,
        ),
      ),
    })
  })
})

test.each([
  ['a value that changed', row.key, (sealed: Buffer) => sealed.fill('2', 0, 1)],
  ['a value under the key of another row', Buffer.from('xb'), (sealed: Buffer) => sealed],
  ['a value without a checksum', row.key, () => Buffer.from('1')],
])('%s in a table with good sums is noticed when it is read', async (_, key, change) => {
  const directory = await scratchDir()
  const disk = await open(directory)
  await disk.write([row], true)
  await disk.close()
  const level = new Level<Buffer, Buffer>(join(directory, 'db'), { keyEncoding: 'buffer', valueEncoding: 'buffer' })
  await level.put(key, change((await level.get(row.key)) as Buffer))
  await level.close()
  const again = await open(directory)
  const damaged = { code: 'MUSTER_DATA_DAMAGED', message: expect.stringContaining(directory) }
  await expect(again.get(key)).rejects.toMatchObject(damaged)
  const view = again.view()
  await expect(view.entries(key, keyAfter(key), { limit: 1 })).rejects.toMatchObject(damaged)
  await view.close()
})

test('a disk that is closed refuses reads and writes with the code of a failed disk', async () => {
  const disk = await open(await scratchDir())
  await disk.close()
  await expect(disk.get(row.key)).rejects.toMatchObject({ code: 'MUSTER_DISK_FAILED' })
  await expect(disk.write([row], true)).rejects.toMatchObject({ code: 'MUSTER_DISK_FAILED' })
})
