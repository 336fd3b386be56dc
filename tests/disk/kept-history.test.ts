/** Tests that changes to keys without a TTL are retained beyond the watch history window: on disk, across a restart and in a snapshot. */
import { expect, test } from 'vitest'
import { readPastEvents } from '../../src/replica/requests/past-events.ts'
import type { Command, TransactionChange } from '../../src/store/commands/command.ts'
import type { Event } from '../../src/store/events/event.ts'
import { HISTORY_LIMITS_DEFAULT } from '../../src/store/options.ts'
import { type Access, MemoryFiles } from '../support/memory-files.ts'
import { chunksOf, SavedStore } from '../support/saved-store.ts'
import { command, ttl } from '../support/store-rig.ts'
import { DiskRig } from './disk-rig.ts'

const by = { timeMs: 1_800_000_000_000, author: 'al' }
const OPTIONS = {
  history: { ...HISTORY_LIMITS_DEFAULT, eventsMax: 50, memoryEventsMax: 10, eventsBytesMax: 256 * 1024 },
}
const setting = (key: string, value = 'v'): Command => ({ ...command.set(key, value), by })
const beats = (count: number): Command[] =>
  Array.from({ length: count }, (_, at) => ({ ...command.set(`/s/${at}`, 'up', { ttl: ttl(9e6) }), by }))

async function begin(files = new MemoryFiles()): Promise<DiskRig> {
  const rig = await DiskRig.on(await files.open(), OPTIONS)
  await rig.do({ kind: 'raiseLevel', to: 2 })
  return rig
}

async function settingsIn(
  ...[store, disk]: [Parameters<typeof readPastEvents>[0], Parameters<typeof readPastEvents>[1]]
): Promise<Event[]> {
  const all: Event[] = []
  for await (const events of readPastEvents(store, disk, Number.POSITIVE_INFINITY)) all.push(...events)
  return all.filter(({ node }) => !node.key.startsWith('/s/')).reverse()
}

const keysOf = (events: readonly Event[]): string[] => events.map(({ node }) => node.key)

test('changes to keys without a TTL stay in the history after many TTL writes, a restart and a snapshot', async () => {
  const files = new MemoryFiles()
  const rig = await begin(files)
  await rig.do(setting('/c/saved-first'))
  await rig.trim()
  await rig.do(setting('/c/never-in-a-block'), ...beats(200))
  expect(keysOf(await settingsIn(rig.store, rig.disk))).toEqual(['/c/saved-first', '/c/never-in-a-block'])
  await rig.trim()
  const changes = [command.set('/c/x', '1'), command.set('/t', '1', { ttl: ttl(9e6) })] as TransactionChange[]
  await rig.do(
    { kind: 'transaction', conditions: [], changes, note: 'both', by },
    { ...command.remove('/c', { recursive: true }), by },
  )
  for (let round = 0; round < 3; round++) {
    await rig.do(...beats(40))
    await rig.trim()
  }
  await rig.do(setting('/unsaved'), ...beats(60))
  const events = await settingsIn(rig.store, rig.disk)
  expect(keysOf(events)).toEqual(['/c/saved-first', '/c/never-in-a-block', '/c/x', '/t', '/c', '/unsaved'])
  expect(events[3]?.metadata).toMatchObject({ ...by, transaction: { note: 'both', eventCount: 2 } })
  expect(events[4]?.metadata?.removed?.map(({ key }) => key)).toEqual(['/c/never-in-a-block', '/c/saved-first', '/c/x'])
  expect(rig.store.history.length).toBe(50)

  const restarted = await DiskRig.on(await new MemoryFiles().copyFrom(files).open(), OPTIONS)
  expect(await settingsIn(restarted.store, restarted.disk)).toEqual(events)
  expect(restarted.store.history.clearedTo).toBe(rig.store.history.clearedTo)

  const other = new SavedStore()
  const store = await other.receive(chunksOf(rig.store, rig.disk), OPTIONS)
  expect(await settingsIn(store, await other.storage)).toEqual(events)
  expect(store.history.clearedTo).toBe(rig.store.history.clearedTo)
})

test('drops the oldest retained changes at half the history byte limit, and keeps the newest without gaps', async () => {
  const rig = await begin()
  const written: string[] = []
  for (let round = 0; round < 40; round++) {
    const keys = Array.from({ length: 10 }, (_, at) => `/c/${round}-${at}`)
    written.push(...keys)
    await rig.do(...keys.map((key) => setting(key, 'v'.repeat(1000))), ...beats(30))
    await rig.trim()
  }
  const kept = keysOf(await settingsIn(rig.store, rig.disk))
  expect(kept).toEqual(written.slice(-kept.length))
  // A block that begins within the bound stays whole.
  expect(kept.length).toBeGreaterThanOrEqual(120)
  expect(kept.length).toBeLessThan(200)
})

test('does not create a history file per checkpoint when each checkpoint has one retained change', async () => {
  const rig = await begin()
  for (let round = 0; round < 60; round++) {
    await rig.do(setting(`/c/${round}`), ...beats(60))
    await rig.trim()
  }
  expect(await settingsIn(rig.store, rig.disk)).toHaveLength(60)
  expect(new Set(rig.disk.pinHistory().blocks.map(({ file }) => file)).size).toBeLessThanOrEqual(3)
})

test('the long values of a transaction are read back from the history', async () => {
  const rig = await begin()
  const changes = ['a', 'b', 'c'].map((name) => command.set(`/c/${name}`, name.repeat(20_000))) as TransactionChange[]
  await rig.do({ kind: 'transaction', conditions: [], changes, note: '', by })
  await rig.trim()
  expect((await settingsIn(rig.store, rig.disk)).map(({ node }) => node.value)).toEqual(
    changes.map((one) => 'value' in one && one.value),
  )
})

async function withPurgedSecret(access?: Access) {
  const files = new MemoryFiles()
  const rig = await DiskRig.on(await files.open(access), OPTIONS)
  await rig.do({ kind: 'raiseLevel', to: 3 }, setting('/c/other'), setting('/c/password', 'hunter2'))
  await rig.do({ ...command.remove('/c/password'), by })
  await rig.trim()
  rig.disk.rotateLog()
  await rig.do({ kind: 'purge', key: '/c/password' })
  return { files, rig }
}

test('a purged value is erased from disk when the last history reader finishes, without another write', async () => {
  const { files, rig } = await withPurgedSecret()
  const hasSecret = () => [...files.files.values()].some((bytes) => bytes.includes('hunter2'))
  const readers = [rig.disk.pinHistory(), rig.disk.pinHistory()]
  await rig.save(true)
  await rig.trim()
  for (const reader of readers) {
    expect(hasSecret()).toBe(true)
    reader.release()
    await rig.disk.compact()
  }
  expect(hasSecret()).toBe(false)
})

test.each([
  ['checkpoint', false],
  ['rewrite', true],
])('a failed %s keeps the history of the previous checkpoint, even after a reader finishes', async (_, isWhole) => {
  let isFailing = false
  const { files, rig } = await withPurgedSecret({
    async sync(land, path) {
      if (isFailing && files.tables.has(path)) throw new Error('I/O error')
      land()
    },
  })
  const reader = rig.disk.pinHistory()
  isFailing = true
  await expect(rig.save(isWhole)).rejects.toThrow('I/O error')
  reader.release()
  await rig.disk.close()

  const restarted = await DiskRig.on(await files.open(), OPTIONS)
  expect(keysOf(await settingsIn(restarted.store, restarted.disk))).toEqual(['/c/other'])
})
