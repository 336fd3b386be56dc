/** Long rows are compressed on the disk, and nobody above the database can tell. */
import { randomBytes } from 'node:crypto'
import { expect, onTestFinished, test } from 'vitest'
import { Database } from '../../src/disk/database.ts'
import { restoreStore } from '../../src/disk/load-store.ts'
import { headOf, seal, unseal, unsealShort } from '../../src/disk/row-checksum.ts'
import { ByteWriter } from '../../src/store/bytes.ts'
import { decodeEventRuns, encodeEvents, eventKey } from '../../src/store/event-rows.ts'
import { RowBlock } from '../../src/store/row-block.ts'
import { scratchDir } from '../support/scratch.ts'
import { command, StoreRig } from '../support/store-rig.ts'

const KEY = Buffer.from('n/key')
const LONG = Buffer.alloc(100_000, '{"host":"10.0.0.1","port":80}')

test('a long row that repeats itself is stored short, and every changed bit of it is found', () => {
  const sealed = seal(KEY, LONG)
  expect(sealed.length).toBeLessThan(1000)
  expect(unseal(KEY, sealed)?.equals(LONG)).toBe(true)
  expect(unseal(Buffer.from('n/other'), sealed)).toBeUndefined()
  for (let bit = 0; bit < sealed.length * 8; bit++) {
    const damaged = Buffer.from(sealed)
    damaged.writeUInt8(sealed.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3)
    expect(unseal(KEY, damaged), `bit ${bit}`).toBeUndefined()
  }
})

test.each([
  ['empty', Buffer.alloc(0)],
  ['short', LONG.subarray(0, 1000)],
  ['random', randomBytes(100_000)],
  ['random text, which only a slow level would shorten', Buffer.from(randomBytes(100_000).toString('base64'))],
])('a row that is %s is stored as it is, and an inverted sum is damage', (_, value) => {
  const sealed = seal(KEY, value)
  expect(sealed.length).toBe(value.length + 4)
  expect(unseal(KEY, sealed)?.equals(value)).toBe(true)
  sealed.writeInt32BE(~sealed.readInt32BE(value.length), value.length)
  expect(unseal(KEY, sealed)).toBeUndefined()
})

test.each([0, 1, 7, 8, 9, 100])(
  'a row of %i bytes is checked where it lies, and every changed bit is found',
  (length) => {
    const value = LONG.subarray(0, length)
    const block = Buffer.concat([KEY, seal(KEY, value), Buffer.from('the next row')])
    const end = KEY.length + length + 4
    const read = (bytes: Buffer): Buffer | undefined => {
      const rows = Object.assign(new RowBlock(), { keys: bytes, values: bytes })
      rows.add(0, KEY.length, KEY.length, end)
      return unsealShort(rows, 0, 1) === 1 ? rows.span(0).value() : undefined
    }
    expect(read(block)).toEqual(value)
    for (let bit = 0; bit < end * 8; bit++) {
      const damaged = Buffer.from(block)
      damaged.writeUInt8(block.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3)
      expect(read(damaged), `bit ${bit}`).toBeUndefined()
    }
  },
)

test('a compressed row of events shows its indexes without being unpacked, and every changed bit of it is found', () => {
  const rig = new StoreRig()
  const events = Array.from({ length: 5 }, (_, at) => rig.do(command.set(`/${at}`, 'v'.repeat(10_000))))
  const [key, plain] = [eventKey(1, 1), encodeEvents(new ByteWriter(), events)]
  const sealed = seal(key, plain)
  const found = headOf(key, sealed)
  expect([found?.length, found && decodeEventRuns(found.head)]).toEqual([plain.length, [[1, 5]]])
  expect(unseal(key, sealed)?.equals(plain)).toBe(true)
  for (let bit = 0; bit < sealed.length * 8; bit++) {
    const damaged = Buffer.from(sealed)
    damaged.writeUInt8(sealed.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3)
    expect(headOf(key, damaged) ?? unseal(key, damaged), `bit ${bit}`).toBeUndefined()
  }
})

test('a start from compressed rows of events has the history that was there before', async () => {
  const history = { eventsMax: 250, eventsBytesMax: 2 ** 20, memoryEventsMax: 60, memoryBytesMax: 2 ** 20 }
  const directory = await scratchDir()
  const before = await Database.open(directory)
  const rig = new StoreRig({ history })
  for (let at = 1; at <= 400; at++) {
    // A refresh takes an index and makes no event, so it leaves a gap.
    rig.do(command.set('/key', `${at}`.repeat(500), { refresh: at % 7 === 0 }))
    if (at % 50 === 0) await before.write(rig.store.drainRows(), true)
  }
  await before.close()
  const disk = await Database.open(directory)
  onTestFinished(() => disk.close())
  const again = new StoreRig({}, (await restoreStore(disk, { history })).stateMachine)
  const [expected, seen] = [rig, again].map((each) => {
    for (let at = 0; at < 20; at++) each.do(command.set('/other', 'v'))
    const { length, clearedTo, memoryFrom } = each.store.history
    const oldest = each.store.history.at(each.store.history.positionOf(0))
    return { length, clearedTo, memoryFrom, oldest }
  })
  expect(seen).toEqual(expected)
})

test('the bound on the bytes of one read counts rows at their full length', async () => {
  const disk = await Database.open(await scratchDir())
  onTestFinished(() => disk.close())
  await disk.write(
    Array.from({ length: 20 }, (_, n) => ({ type: 'put', key: Buffer.from(`n${n}`), value: LONG })),
    true,
  )
  const view = disk.view()
  const entries = await view.entries(Buffer.from('n'), Buffer.from('o'), { limit: 100, bytesMax: 250_000 })
  expect(entries.map(([, value]) => value.equals(LONG))).toEqual([true, true, true])
  const next = await view.entries(Buffer.from('n10\0'), Buffer.from('o'), { limit: 2, bytesMax: 250_000 })
  await view.close()
  expect([...entries, ...next].map(([key]) => `${key}`)).toEqual(['n0', 'n1', 'n10', 'n11', 'n12'])
})
