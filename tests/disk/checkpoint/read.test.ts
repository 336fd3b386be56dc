/** Tests starting from a checkpoint: which generation is loaded, which are deleted, and how damage is reported. */
import { expect, test } from 'vitest'
import { MemoryFiles } from '../../support/memory-files.ts'
import { command, StoreRig } from '../../support/store-rig.ts'
import { DiskRig, eventsOn, MEMBERSHIP } from '../disk-rig.ts'

type Rows = Map<string, Buffer>

/** A disk with two checkpoints behind it, and the rows of the first. */
async function saved(): Promise<{ files: MemoryFiles; rig: DiskRig; rows: Rows; earlier: Rows }> {
  const files = new MemoryFiles()
  const rig = await DiskRig.on(await files.open())
  await rig.do(command.set('/k', 'old'), command.set('/gone', 'v'), command.set('/dir/a', 'v'))
  await rig.trim()
  const rows = files.tables.get('keys-1') as Rows
  const earlier = new Map(rows)
  await rig.do(command.set('/k', 'new'), command.remove('/gone'))
  await rig.trim()
  return { files, rig, rows, earlier }
}

test('an empty disk has no state', async () => {
  expect(await (await new MemoryFiles().open()).load()).toBeUndefined()
})

test('deletes a finished checkpoint generation that the log does not reference', async () => {
  const { files, rig } = await saved()
  const other = new StoreRig()
  other.do(command.set('/k', 'staged'))
  await rig.disk.stage(false).finish({ ...other.store.captureCheckpoint(true), membership: MEMBERSHIP })
  const again = await DiskRig.on(await files.open())
  await again.disk.close()
  expect([again.store.tree.find('/k')?.value, ...files.tables.keys()]).toEqual(['new', 'keys-1'])
})

test('a restarted store has the same state and statistics counters as before', async () => {
  const { files, rig } = await saved()
  rig.store.countGet(true)
  await rig.save()
  const again = await DiskRig.on(await new MemoryFiles().copyFrom(files).open())
  for (const each of [rig, again]) await each.do(command.post('/q', 'w'))
  expect(again.store.digest()).toBe(rig.store.digest())
  expect(again.store.stats).toMatchObject({ setsSuccess: 4, getsSuccess: 1 })
})

test('restores the history window after a restart, including its index gaps', async () => {
  const history = { eventsMax: 250, eventsBytesMax: 2 ** 20, memoryEventsMax: 60, memoryBytesMax: 2 ** 20 }
  const files = new MemoryFiles()
  const rig = await DiskRig.on(await files.open(), { history })
  for (let at = 1; at <= 400; at++) {
    // A refresh takes an index and makes no event, so it leaves a gap.
    await rig.do(command.set('/key', `${at}`.repeat(500), { refresh: at % 7 === 0 }))
    if (at % 50 === 0) await rig.trim()
  }
  const again = await DiskRig.on(await files.open(), { history })
  const [expected, seen] = [rig, again].map(({ store: { history: one } }) => {
    return [one.length, one.clearedTo, one.memoryFrom, one.inMemory()]
  })
  expect(seen).toEqual(expected)
  expect(await eventsOn(again.disk, again.store.history.clearedTo)).toHaveLength(250)
})

test.each<readonly [string, (rows: Rows, earlier: Rows) => unknown, string]>([
  ['a changed value', (rows) => rows.get('n/k')?.fill(0xff, 2, 3), '"n/k" is not what was written'],
  ['a value stored under the wrong key', (rows) => rows.set('n/k', rows.get('n/dir/a') as Buffer), '"n/k" is not what'],
  ['a value without a checksum', (rows) => rows.set('n/k', Buffer.from('1')), '"n/k" is not what was written'],
  ['a missing key', (rows) => rows.delete('n/k'), 'it has 2 keys and directories, and had 3'],
  ['a missing directory', (rows) => rows.delete('n/dir'), 'a key without its directory'],
  [
    'a deleted key that has reappeared',
    (rows, old) => rows.set('n/gone', old.get('n/gone') as Buffer),
    'it has 4 keys',
  ],
  ['an old value that has reappeared', (rows, old) => rows.set('n/k', old.get('n/k') as Buffer), 'do not add up'],
  [
    'a missing block of events',
    (rows) => rows.delete([...rows.keys()].find((key) => key[0] === 'e') ?? ''),
    'do not add up',
  ],
  ['no rows', (rows) => rows.clear(), 'its head is missing'],
])('reports a checkpoint with %s as damaged', async (_, change, says) => {
  const { files, rows, earlier } = await saved()
  change(rows, earlier)
  await expect(DiskRig.on(await files.open())).rejects.toMatchObject({
    code: 'MUSTER_DATA_DAMAGED',
    message: expect.stringContaining(says),
  })
})

test('rejects an outdated checkpoint once the log has been trimmed beyond it', async () => {
  const { files, earlier } = await saved()
  files.tables.set('keys-1', earlier)
  await expect(DiskRig.on(await files.open())).rejects.toThrow('it stands at entry 3, and the log begins after entry 5')
})

test('saves a large checkpoint in slices, and yields to the event loop between them', async () => {
  const files = new MemoryFiles()
  let pauses = 0
  const rig = await DiskRig.on(await files.open({ pause: async () => void ++pauses }))
  await rig.do(...Array.from({ length: 5000 }, (_, at) => command.set(`/bench/key${at}`, 'v')))
  await rig.trim()
  expect(pauses).toBeGreaterThan(5)
  expect((await DiskRig.on(await files.open())).store.digest()).toBe(rig.store.digest())
})
