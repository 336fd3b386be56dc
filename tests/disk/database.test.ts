/** Tests opening a data directory: the possible problems, and the error message for each. */

import { chmod, mkdir, readdir, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { describe, expect, onTestFinished, test } from 'vitest'
import { FORMAT_KEY } from '../../src/disk/data-directory.ts'
import { Database } from '../../src/disk/database.ts'
import { asPlainUser } from '../support/plain-user.ts'
import { scratchDir } from '../support/scratch.ts'
import { command } from '../support/store-rig.ts'
import { DiskRig } from './disk-rig.ts'
import { tearManifest } from './torn-manifest.ts'

async function open(directory: string): Promise<Database> {
  const disk = await Database.open(directory)
  onTestFinished(() => disk.close().catch(() => {}))
  return disk
}

async function start(directory: string): Promise<DiskRig> {
  return DiskRig.on(await open(directory))
}

/** A directory whose key `/a` is in a table of the checkpoint, and no more in the log. */
async function written(): Promise<string> {
  const directory = await scratchDir()
  for (const key of ['/a', '/b']) {
    // When LevelDB opens again, it moves what the journal holds into a table.
    const rig = await start(directory)
    await rig.do(command.set(key, '1'))
    await rig.trim()
    await rig.disk.close()
  }
  return directory
}

const KEYS = join('db', 'store', 'keys-2')

test('creates a missing directory and its parents, with mode 0700', async () => {
  const directory = join(await scratchDir(), 'deep', 'down')
  await open(directory)
  expect((await stat(directory)).mode & 0o777).toBe(0o700)
})

test('keeps keys and unsynced log metadata across a close and reopen', async () => {
  const directory = await scratchDir()
  const rig = await start(directory)
  await rig.do(command.set('/a', '1'))
  await rig.disk.write({ metadata: { isRestored: true } }, false)
  await rig.disk.close()
  const { disk, store } = await start(directory)
  expect([store.tree.find('/a')?.value, disk.metadata.isRestored, disk.needsRepair]).toEqual(['1', true, false])
})

test('refuses a directory that is already open, with an error that explains the lock', async () => {
  const directory = await scratchDir()
  await open(directory)
  await expect(Database.open(directory)).rejects.toMatchObject({
    code: 'MUSTER_DATA_DIR_LOCKED',
    message: `cannot open "${directory}": another process has it open; stop that one, or give this one another data directory`,
  })
})

test('refuses a directory with unrelated files, and leaves it unchanged', async () => {
  const directory = await scratchDir()
  await writeFile(join(directory, 'letter.txt'), 'dear diary')
  await expect(Database.open(directory)).rejects.toMatchObject({
    code: 'MUSTER_DATA_DIR_FOREIGN',
    message: `cannot use "${directory}" as data directory: it is not empty and muster did not make it`,
  })
  expect(await readdir(directory)).toEqual(['letter.txt'])
})

test('recognizes an etcd data directory in its error message', async () => {
  const directory = await scratchDir()
  await mkdir(join(directory, 'member'))
  await expect(Database.open(directory)).rejects.toMatchObject({
    code: 'MUSTER_DATA_DIR_FOREIGN',
    message: expect.stringContaining('looks like a data directory of etcd'),
  })
})

test('refuses a LevelDB database that another program created', async () => {
  const directory = await scratchDir()
  const level = new ClassicLevel(join(directory, 'db'))
  await level.put('theirs', 'rows')
  await level.close()
  await expect(Database.open(directory)).rejects.toMatchObject({ code: 'MUSTER_DATA_DIR_FOREIGN' })
})

test('accepts a directory that contains only lost+found and dotfiles', async () => {
  const directory = await scratchDir()
  await mkdir(join(directory, 'lost+found'))
  await writeFile(join(directory, '.keep'), '')
  await open(directory)
})

test('accepts an empty database left by an interrupted first start', async () => {
  const directory = await scratchDir()
  const level = new ClassicLevel(join(directory, 'db'))
  await level.open()
  await level.close()
  await open(directory)
})

test('refuses a newer data format, and reports both format versions', async () => {
  const directory = await scratchDir()
  await (await open(directory)).close()
  const level = new ClassicLevel<Buffer, Buffer>(join(directory, 'db'), {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
  })
  await level.put(FORMAT_KEY, Buffer.from([0, 0, 0, 9]))
  await level.close()
  await expect(Database.open(directory)).rejects.toMatchObject({
    code: 'MUSTER_DATA_FORMAT_NEWER',
    message: expect.stringContaining('has format 9, this release knows 4'),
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

test('refuses a directory that is not writable', async () => {
  const directory = await scratchDir()
  await chmod(directory, 0o500)
  await expect(asPlainUser(directory, () => Database.open(directory))).rejects.toMatchObject({
    code: 'MUSTER_DATA_DIR_UNUSABLE',
  })
})

test('reports the path when db is a file instead of a directory', async () => {
  const directory = await scratchDir()
  await writeFile(join(directory, 'db'), '')
  await expect(Database.open(directory)).rejects.toMatchObject({
    code: 'MUSTER_DATA_DIR_UNUSABLE',
    message: expect.stringMatching(/\/db is a file$/),
  })
})

test('reports a file that the user cannot access, and suggests starting musterd as its owner', async () => {
  const directory = await scratchDir()
  await (await open(directory)).close()
  for (const name of ['CURRENT', 'LOCK']) {
    await chmod(join(directory, 'db', name), 0)
    await expect(asPlainUser(directory, () => Database.open(directory))).rejects.toMatchObject({
      code: 'MUSTER_DATA_DIR_UNUSABLE',
      message: expect.stringMatching(`this user may not use .*/${name}; start musterd as the user who owns`),
    })
    await chmod(join(directory, 'db', name), 0o600)
  }
})

test('reports the missing file and deletes no table when the checkpoint has no CURRENT or MANIFEST', async () => {
  const directory = await written()
  const folder = join(directory, KEYS)
  for (const name of await readdir(folder)) if (/^(CURRENT|MANIFEST)/.test(name)) await rm(join(folder, name))
  const before = await readdir(folder)
  await expect(start(directory)).rejects.toMatchObject({
    code: 'MUSTER_DATA_DAMAGED',
    message: expect.stringContaining('CURRENT: it is missing, or names no file that is there'),
    damage: { file: join(KEYS, 'CURRENT') },
  })
  expect(await readdir(folder)).toEqual(before)
})

describe.each([
  ['missing', (path: string) => rm(path)],
  ['pointing to a missing file', (path: string) => writeFile(path, 'MANIFEST-999999\n')],
  ['empty', (path: string) => truncate(path, 0)],
])('a LevelDB CURRENT file that is %s', (_, damage) => {
  test.each(['db', KEYS])('causes no data loss in %s', async (folder) => {
    const directory = await written()
    await damage(join(directory, folder, 'CURRENT'))
    const { disk, store } = await start(directory)
    expect([store.tree.find('/a')?.value, disk.needsRepair]).toEqual(['1', folder === KEYS])
  })
})

test.each(['db', KEYS])('a MANIFEST that a kill has torn causes no data loss in %s', async (folder) => {
  const directory = await written()
  await tearManifest(join(directory, folder))
  const { disk, store } = await start(directory)
  expect(['/a', '/b'].map((key) => store.tree.find(key)?.value)).toEqual(['1', '1'])
  expect(disk.needsRepair).toBe(folder === KEYS)
})

describe('a corrupted table file', () => {
  const damages: Record<string, (path: string, size: number) => Promise<void>> = {
    'cut to nothing': (path) => truncate(path, 0),
    'cut to half': (path, size) => truncate(path, Math.floor(size / 2)),
    'other bytes': (path, size) => writeFile(path, Buffer.alloc(size, 0xa5)),
    missing: (path) => rm(path),
  }

  test.each(Object.keys(damages))('is named in the error, with the data that may be lost (%s)', async (which) => {
    const directory = await written()
    const folder = join(directory, KEYS)
    for (const name of (await readdir(folder)).filter((file) => file.endsWith('.ldb'))) {
      await damages[which]?.(join(folder, name), (await stat(join(folder, name))).size)
    }
    await expect(start(directory)).rejects.toMatchObject({
      name: 'StoreError',
      code: 'MUSTER_DATA_DAMAGED',
      message: expect.stringMatching(
        new RegExp(
          `^cannot read the data in "${directory}": it is damaged \\(${KEYS}/0000\\d\\d\\.ldb: .+; any keys may be missing or have old values\\)$`,
        ),
      ),
    })
  })
})

test('a write after close fails with MUSTER_DISK_FAILED', async () => {
  const rig = await start(await scratchDir())
  await rig.disk.close()
  await expect(rig.do(command.set('/a', '1'))).rejects.toMatchObject({ code: 'MUSTER_DISK_FAILED' })
})
