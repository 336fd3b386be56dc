/** Tests that the write-ahead log returns what was written, and that segments are created and deleted at the right time. */
import { setImmediate as nextPass } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { HISTORY_LIMITS_DEFAULT } from '../../../src/store/options.ts'
import { MemoryFiles } from '../../support/memory-files.ts'
import { command } from '../../support/store-rig.ts'
import { DiskRig, eventsOn, startAt } from '../disk-rig.ts'
import { append, entriesTo, entry, openLog, RECORD_BYTES, recover, segmentsOf } from './written-log.ts'

test('recovers entries of any size, including those written after a reopen', async () => {
  const files = new MemoryFiles()
  const entries = [0, 1, 423, 424, 425, 20_000, 7].map((bytes, at) => entry(at + 1, 1, bytes))
  await append(files, entries.slice(0, 3))
  await (await openLog(files)).write({ metadata: {}, entries: entries.slice(3) }, true)
  expect(await recover(files)).toMatchObject({ entries, sequence: 4, gap: undefined })
})

test.each([1, 3, 4, 8])('an entry at index %i replaces the existing entry and all later ones', async (index) => {
  const files = new MemoryFiles()
  await append(files, [...entriesTo(8), entry(index, 2)])
  expect((await recover(files)).entries).toEqual([...entriesTo(index - 1), entry(index, 2)])
})

test('unsynced metadata is written with the next record, and null deletes a metadata field', async () => {
  const files = new MemoryFiles()
  const log = await append(files, entriesTo(1))
  await log.write({ metadata: { isRestored: true, isRefounded: true } }, false)
  expect([log.metadata, (await recover(files)).metadata]).toEqual([{ isRestored: true, isRefounded: true }, {}])
  await log.write({ metadata: {}, entries: [entry(2)] }, true)
  await log.write({ metadata: { isRestored: null } }, true)
  expect((await recover(files)).metadata).toEqual({ isRefounded: true })
})

test('writes records one at a time, and resolves each write only after its sync', async () => {
  const files = new MemoryFiles()
  const syncs: (() => void)[] = []
  const log = await openLog(files, { sync: (land) => new Promise((done) => syncs.push(() => done(land()))) })
  let answered = 0
  for (const one of entriesTo(5)) void log.write({ metadata: {}, entries: [one] }, true).then(() => ++answered)
  for (let landed = 0; landed <= 5; landed += 1) {
    await nextPass()
    expect([answered, files.mark, syncs.length]).toEqual([landed, landed, landed < 5 ? 1 : 0])
    syncs.pop()?.()
  }
  expect((await recover(files)).entries).toEqual(entriesTo(5))
})

test('rejects all later writes after a write fails', async () => {
  const files = new MemoryFiles()
  let syncs = 0
  const log = await openLog(files, {
    sync: async (land) => (++syncs === 2 ? Promise.reject(new Error('full')) : land()),
  })
  await log.write({ metadata: {}, entries: [entry(1)] }, true)
  for (const index of [2, 3])
    await expect(log.write({ metadata: {}, entries: [entry(index)] }, true)).rejects.toThrow('full')
  expect((await recover(files)).entries).toEqual(entriesTo(1))
})

test('starts a new segment when one is full, and keeps the log metadata', async () => {
  const files = new MemoryFiles()
  const log = await openLog(files)
  await log.write({ metadata: { isRestored: true }, entries: [entry(1)] }, true)
  await append(files, entriesTo(7).slice(1))
  expect(segmentsOf(files).map((path) => files.files.get(path)?.length)).toEqual([3, 3, 1].map((n) => n * RECORD_BYTES))
  expect(await recover(files)).toMatchObject({ metadata: { isRestored: true }, entries: entriesTo(7) })
})

test.each([
  [2, 1],
  [3, 2],
  [5, 2],
  [6, 3],
  [7, 3],
])('a log trimmed through entry %i needs only segment %i and later', async (index, first) => {
  const files = new MemoryFiles()
  const log = await append(files, entriesTo(7))
  await log.write({ metadata: { logStart: startAt(index, 1) } }, true)
  expect(log.firstSegment).toBe(first)
  for (const path of segmentsOf(files).slice(0, first - 1)) files.files.delete(path)
  expect(await recover(files)).toMatchObject({ entries: entriesTo(7).slice(3 * (first - 1)), gap: undefined })
})

test('discards all earlier entries when the log is reset for an installed snapshot', async () => {
  const files = new MemoryFiles()
  const log = await append(files, entriesTo(7))
  await log.write({ metadata: { logStart: startAt(4, 2) }, discardsEarlierEntries: true }, true)
  expect([log.firstSegment, (await recover(files)).entries]).toEqual([4, []])
})

test('trimming deletes whole segments and leaves the others unchanged', async () => {
  const files = new MemoryFiles()
  const rig = await DiskRig.on(await files.open({ segmentBytes: 2048 }))
  for (let at = 0; at < 20; at += 1) await rig.do(command.set(`/${at}`, 'v'))
  const all = segmentsOf(files)
  await rig.save()
  await rig.disk.compact()
  expect(segmentsOf(files)).toEqual(all)
  const third = files.files.get(all[2] as string)
  await rig.disk.write({ metadata: { logStart: startAt(10, 1) } }, true)
  await rig.disk.compact()
  expect([segmentsOf(files), files.files.get(all[2] as string)]).toEqual([all.slice(2), third])
  expect((await DiskRig.on(await files.open())).store.digest()).toBe(rig.store.digest())
})

test('keeps segments with large values while the history or a history reader references them', async () => {
  const files = new MemoryFiles()
  const history = { ...HISTORY_LIMITS_DEFAULT, eventsMax: 10 }
  const rig = await DiskRig.on(await files.open({ segmentBytes: 8192 }), { history })
  const values = Array.from({ length: 10 }, (_, at) => `${at}`.repeat(9000))
  for (const value of values) await rig.do(command.set('/k', value))
  const written = segmentsOf(files)
  await rig.trim()
  expect(files.files.get('history/00000001.events')?.length).toBeLessThan(2000)
  const held = rig.disk.pinHistory()
  for (const _ of values) await rig.do(command.set('/other', 'v'))
  await rig.trim()
  const events = await eventsOn(held, 0)
  expect(events.map(({ node }) => node.value)).toEqual(values)
  expect(events.map(({ prevNode }) => prevNode?.value)).toEqual([undefined, ...values.slice(0, -1)])
  held.release()
  await rig.trim()
  expect(segmentsOf(files).filter((path) => written.includes(path))).toEqual([])
})
