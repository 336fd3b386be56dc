/** The ring runs ahead of LevelDB. Readers never notice, and nothing is overwritten that only the ring has. */
import { constants } from 'node:fs'
import { readdir, readFile, readlink, realpath } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { Database } from '../../../src/disk/database.ts'
import { RING_BYTES, RingFile } from '../../../src/disk/ring/ring-file.ts'
import { BLOCK_BYTES } from '../../../src/disk/ring/sectors.ts'
import type { Row } from '../../../src/store/rows.ts'
import { hasDirectWrites } from '../../support/direct-writes.ts'
import { aroundLevelWrites } from '../../support/level-writes.ts'
import { scratchDir } from '../../support/scratch.ts'

const KEY = Buffer.from('xa')
/** Small writes that fill the ring. */
const LAP = RING_BYTES / BLOCK_BYTES

afterEach(() => vi.restoreAllMocks())

function put(value: number): Row[] {
  return [{ type: 'put', key: KEY, value: Buffer.from(String(value)) }]
}

async function open(directory?: string): Promise<Database> {
  const disk = await Database.open(directory ?? (await scratchDir()))
  onTestFinished(() => disk.close().catch(() => {}))
  return disk
}

/** LevelDB writes nothing until the returned function is called. */
function holdLevel(): () => void {
  const { promise, resolve } = Promise.withResolvers<void>()
  aroundLevelWrites((write) => promise.then(write))
  onTestFinished(() => resolve())
  return resolve
}

test('where the ring cannot be opened, LevelDB takes every write', async () => {
  const directory = await scratchDir()
  vi.spyOn(RingFile, 'open').mockResolvedValueOnce(undefined)
  const disk = await open(directory)
  expect(disk.hasRing).toBe(false)
  const levelWrite = vi.fn((write: () => Promise<void>) => write())
  aroundLevelWrites(levelWrite)
  await disk.write(put(1), true)
  expect(levelWrite).toHaveBeenCalledOnce()
  await disk.close()
  const again = await open(directory)
  expect([again.hasRing, String(await again.get(KEY))]).toEqual([await hasDirectWrites(), '1'])
})

describe.skipIf(!(await hasDirectWrites()))('the ring', () => {
  test('is open so that each write is synced before it returns', async () => {
    const directory = await realpath(await scratchDir())
    await open(directory)
    const flags: number[] = []
    for (const file of await readdir('/proc/self/fd')) {
      if ((await readlink(`/proc/self/fd/${file}`).catch(() => '')) !== join(directory, 'db', 'RING')) continue
      const info = await readFile(`/proc/self/fdinfo/${file}`, 'utf8')
      flags.push(Number.parseInt(/flags:\s*(\d+)/.exec(info)?.[1] ?? '', 8) & constants.O_DSYNC)
    }
    expect(flags).toEqual([constants.O_DSYNC])
  })

  test('takes one batch at a time, since they share its memory', async () => {
    const disk = await open()
    const write = RingFile.prototype.write
    const underWay: number[] = []
    let count = 0
    vi.spyOn(RingFile.prototype, 'write').mockImplementation(async function (this: RingFile, ...given) {
      underWay.push(++count)
      await write.apply(this, given)
      count -= 1
    })
    await Promise.all([1, 2, 3].map((value) => disk.write(put(value), true)))
    expect(underWay).toEqual([1, 1, 1])
  })

  test('goes on for one lap while LevelDB hangs, and then waits for it', async () => {
    const disk = await open()
    const release = holdLevel()
    for (let value = 0; value < LAP; value += 1) await disk.write(put(value), true)
    const write = vi.spyOn(RingFile.prototype, 'write')
    const next = disk.write(put(LAP), true)
    // Nothing but promises would stand between the call and the ring.
    await new Promise(setImmediate)
    expect(write).not.toHaveBeenCalled()
    release()
    await next
    expect(String(await disk.get(KEY))).toBe(String(LAP))
  })

  test('does not show in views: each has what was synced before it, and nothing later', async () => {
    const disk = await open()
    const release = holdLevel()
    const views = []
    for (const value of [1, 2, 3]) {
      await disk.write(put(value), true)
      views.push(disk.view())
    }
    await disk.write(put(4), true)
    const last = disk.get(KEY)
    release()
    expect(String(await last)).toBe('4')
    const seen = await Promise.all(views.map((view) => view.entries(KEY, Buffer.from('y'), { limit: 1 })))
    await Promise.all(views.map((view) => view.close()))
    expect(seen.map(([entry]) => String(entry?.[1]))).toEqual(['1', '2', '3'])
  })

  test('takes nothing more once LevelDB has failed, and loses nothing that it took', async () => {
    const directory = await scratchDir()
    const disk = await open(directory)
    let writes = 0
    aroundLevelWrites((write) => (++writes === 1 ? Promise.reject(new Error('no space left')) : write()))
    for (let value = 0; value <= LAP / 2; value += 1) await disk.write(put(value), true)
    const failed = { code: 'MUSTER_DISK_FAILED', message: expect.stringContaining('no space left') }
    await expect(disk.write(put(-1), true)).rejects.toMatchObject(failed)
    await expect(disk.close()).rejects.toMatchObject(failed)
    expect(String(await (await open(directory)).get(KEY))).toBe(String(LAP / 2))
  })
})
