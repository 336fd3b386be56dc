/** From format 1 to format 2: in pieces, and from wherever a crash ended it. */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { Database } from '../../../src/disk/database.ts'
import { FORMAT_KEY } from '../../../src/store/rows.ts'
import { scratchDir } from '../../support/scratch.ts'

afterEach(() => vi.restoreAllMocks())

const ROWS = 3500

function openLevel(directory: string): Level<Buffer, Buffer> {
  return new Level(join(directory, 'db'), { keyEncoding: 'buffer', valueEncoding: 'buffer' })
}

/** As a release with format 1 wrote it: rows without checksums, on both sides of the row of the format. */
async function formatOne(): Promise<string> {
  const directory = await scratchDir()
  const level = openLevel(directory)
  await level.open()
  const batch = level.batch().put(FORMAT_KEY, Buffer.from([0, 0, 0, 1]))
  for (let at = 0; at < ROWS; at += 1) {
    const section = at % 2 === 0 ? 'e' : 'x'
    batch.put(Buffer.from(`${section}${at}`), Buffer.alloc(at === 7 ? 3_000_000 : at % 50, at))
  }
  await batch.write({ sync: true })
  await level.close()
  return directory
}

async function expectAll(directory: string): Promise<void> {
  const disk = await Database.open(directory)
  onTestFinished(() => disk.close())
  const keys = Array.from({ length: ROWS }, (_, at) => Buffer.from(`${at % 2 === 0 ? 'e' : 'x'}${at}`))
  const values = await Promise.all(keys.map((key) => disk.get(key)))
  const wrong = values.findIndex(
    (value, at) => value?.equals(Buffer.alloc(at === 7 ? 3_000_000 : at % 50, at)) !== true,
  )
  expect(wrong).toBe(-1)
}

test('every row has its checksum after the first start', async () => {
  const directory = await formatOne()
  await expectAll(directory)
})

test('a migration that ended after any of its batches goes on there, and an older release refuses meanwhile', async () => {
  const original = await formatOne()
  for (let batches = 1; ; batches += 1) {
    const directory = await scratchDir()
    await cp(original, directory, { recursive: true })
    const probe = openLevel(await scratchDir())
    await probe.open()
    const prototype = Object.getPrototypeOf(probe.batch()) as { _write(options: object): Promise<void> }
    await probe.close()
    const write = prototype._write
    let left = batches
    const spy = vi.spyOn(prototype, '_write').mockImplementation(async function (this: typeof prototype, options) {
      if (left-- === 0) throw new Error('the process ended')
      await write.call(this, options)
    })
    const isWhole = await Database.open(directory).then(
      async (disk) => {
        await disk.close()
        return true
      },
      () => false,
    )
    spy.mockRestore()
    const level = openLevel(directory)
    expect((await level.get(FORMAT_KEY))?.readUInt32BE()).toBe(2)
    await level.close()
    await expectAll(directory)
    if (isWhole) {
      expect(batches).toBeGreaterThan(3)
      return
    }
  }
})
