/** What reading a long range costs the loop and the garbage collector. */
import { Level } from 'level'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { Database } from '../../src/disk/database.ts'
import { keyAfter, type Row } from '../../src/store/rows.ts'
import { scratchDir } from '../support/scratch.ts'

afterEach(() => vi.restoreAllMocks())

const [GTE, LT] = [Buffer.from('x'), Buffer.from('y')]

async function filled(): Promise<Database> {
  const disk = await Database.open(await scratchDir())
  onTestFinished(() => disk.close())
  const row = (at: number): Row => ({ type: 'put', key: Buffer.from(`x${at}`), value: Buffer.from('v') })
  await disk.write(
    Array.from({ length: 3500 }, (_, at) => row(at)),
    true,
  )
  return disk
}

test('a range that is read in pieces takes one iterator', async () => {
  const view = (await filled()).view()
  const iterator = vi.spyOn(Level.prototype, 'iterator')
  let count = 0
  for (let from: Buffer | undefined = GTE; from !== undefined; ) {
    const entries = await view.entries(from, LT, { limit: 100 })
    const last = entries.at(-1)
    count += entries.length
    from = last && keyAfter(last[0])
  }
  await view.close()
  expect([count, iterator.mock.calls.length]).toEqual([3500, 1])
})

test('so does a range that is cleared', async () => {
  const disk = await filled()
  const keys = vi.spyOn(Level.prototype, 'keys')
  await disk.clearRange(GTE, LT)
  await disk.write([], true)
  expect([await disk.get(Buffer.from('x999')), keys.mock.calls.length]).toEqual([undefined, 1])
})

test('rows that come compressed in one answer of LevelDB are decompressed in several passes of the loop', async () => {
  const disk = await Database.open(await scratchDir())
  onTestFinished(() => disk.close())
  const value = Buffer.alloc(100_000, 'v')
  await disk.write(
    ['x1', 'x2', 'x3'].map((key) => ({ type: 'put', key: Buffer.from(key), value })),
    true,
  )
  const view = disk.view()
  const options = { limit: 100, bytesMax: value.length }
  await view.entries(GTE, LT, options)
  let hasPassed = false
  setImmediate(() => {
    hasPassed = true
  })
  const entries = await view.entries(keyAfter(Buffer.from('x1')), LT, options)
  expect([entries.map(([key]) => String(key)), hasPassed]).toEqual([['x2'], true])
  await view.close()
})

test('a view closes while a read is under way, and while an iterator rests', async () => {
  const view = (await filled()).view()
  await view.entries(GTE, LT, { limit: 1 })
  const [entries] = await Promise.all([view.entries(GTE, LT, { limit: 3 }), view.close()])
  expect(entries).toHaveLength(3)
})
