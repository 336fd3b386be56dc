/** Tests the sync calls and open flags that make writes to a real disk survive a power cut. */
import { constants, existsSync, fstatSync, statSync } from 'node:fs'
import { type FileHandle, open, readdir, readFile, readlink, realpath } from 'node:fs/promises'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { Database } from '../../src/disk/database.ts'
import { systemFiles } from '../../src/disk/system-files.ts'
import { syncFolder } from '../../src/platform/sync-folder.ts'
import { scratchDir } from '../support/scratch.ts'
import { command } from '../support/store-rig.ts'
import { DiskRig } from './disk-rig.ts'

afterEach(() => vi.restoreAllMocks())

async function handlePrototype(): Promise<FileHandle> {
  await using file = await open(import.meta.filename)
  return Object.getPrototypeOf(file)
}

/** The inodes of the files and folders that are synced from here on. */
async function watchSyncs(): Promise<readonly number[]> {
  const prototype = await handlePrototype()
  const { sync } = prototype
  const synced: number[] = []
  vi.spyOn(prototype, 'sync').mockImplementation(function (this: FileHandle) {
    synced.push(fstatSync(this.fd).ino)
    return sync.call(this)
  })
  return synced
}

async function start(directory: string): Promise<DiskRig> {
  const disk = await Database.open(directory)
  onTestFinished(() => disk.close())
  return DiskRig.on(disk)
}

test.runIf(existsSync('/proc/self/fd'))('opens the log and history files with O_DSYNC', async () => {
  const directory = await realpath(await scratchDir())
  const rig = await start(directory)
  await rig.do(command.set('/a', '1'))
  await rig.save()
  const flags: Record<string, number> = {}
  for (const file of await readdir('/proc/self/fd')) {
    const path = await readlink(`/proc/self/fd/${file}`).catch(() => '')
    const [, kind] = /\.(wal|events)$/.exec(path) ?? []
    if (kind === undefined || !path.startsWith(directory)) continue
    const info = await readFile(`/proc/self/fdinfo/${file}`, 'utf8')
    flags[kind] = Number.parseInt(/flags:\s*(\d+)/.exec(info)?.[1] ?? '', 8) & constants.O_DSYNC
  }
  expect(flags).toEqual({ wal: constants.O_DSYNC, events: constants.O_DSYNC })
})

test('syncs a new file, its new directory and the parent directory before the first append', async () => {
  const directory = await scratchDir()
  const synced = await watchSyncs()
  await (await systemFiles(directory, '').openToAppend('wal/1', 0)).close()
  const inodes = ['', 'wal', 'wal/1'].map((path) => statSync(join(directory, path)).ino)
  expect(synced.toSorted()).toEqual(inodes.toSorted())
})

test('truncates a file to the given length on open, and appends from there', async () => {
  const files = systemFiles(await scratchDir(), '')
  for (const [length, text] of [[0, 'whole, torn'] as const, [5, '!'] as const]) {
    const file = await files.openToAppend('wal/1', length)
    await file.append(Buffer.from(text))
    await file.close()
  }
  expect(String(await files.read('wal/1'))).toBe('whole!')
  expect((await files.readRanges('wal/1', [{ from: 4, length: 9 }])).map(String)).toEqual(['e!'])
})

test('writes a checkpoint as one synced LevelDB batch, and syncs its directory', async () => {
  const directory = await scratchDir()
  const rig = await start(directory)
  const probe = new ClassicLevel(await scratchDir())
  await probe.open()
  const prototype = Object.getPrototypeOf(probe.batch()) as { _write(options: object): Promise<void> }
  await probe.close()
  const write = vi.spyOn(prototype, '_write')
  const synced = await watchSyncs()
  await rig.do(...Array.from({ length: 5000 }, (_, at) => command.set(`/${at}`, 'v')))
  await rig.save()
  expect(write.mock.calls).toEqual([[{ sync: true }]])
  expect(synced).toContain(statSync(join(directory, 'db', 'store', 'keys-1')).ino)
})

test.each(['EPERM', 'EISDIR'])('ignores %s from a directory sync on Windows only', async (code) => {
  const folder = await scratchDir()
  vi.spyOn(await handlePrototype(), 'sync').mockRejectedValue(Object.assign(new Error(code), { code }))
  await expect(syncFolder(folder, 'win32')).resolves.toBeUndefined()
  await expect(syncFolder(folder, 'linux')).rejects.toMatchObject({ code })
})

test('throws other directory sync errors on Windows too', async () => {
  const folder = await scratchDir()
  await expect(syncFolder(join(folder, 'none'), 'win32')).rejects.toMatchObject({ code: 'ENOENT' })
  vi.spyOn(await handlePrototype(), 'sync').mockRejectedValue(Object.assign(new Error('EIO'), { code: 'EIO' }))
  await expect(syncFolder(folder, 'win32')).rejects.toMatchObject({ code: 'EIO' })
})
