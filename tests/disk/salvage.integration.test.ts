/**
 * Tests salvaging damaged data. A key is recovered if its checkpoint row, a history event or the log has an intact copy. A deleted key
 * stays deleted.
 */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { mergeSalvageableData } from '../../src/disk/salvage/merge.ts'
import { readSalvageableData } from '../../src/disk/salvage/salvageable-data.ts'
import { FeatureLevel } from '../../src/store/commands/feature-level.ts'
import { type Bounds, contentOf, LoneMember, noise, seeded, valuesOf } from '../support/data-damage.ts'
import { flipIn } from '../support/random-damage.ts'
import { scratchDir } from '../support/scratch.ts'
import { command } from '../support/store-rig.ts'

/** A member that was stopped in order. Its table has 300 keys, of which one was written again and one deleted afterwards. */
async function stopped(bounds: Partial<Bounds> = {}, valueBytes = 256) {
  const directory = await scratchDir()
  const random = seeded(1)
  const first = await LoneMember.start(directory, bounds)
  for (let from = 100; from < 400; from += 20) {
    await first.do(
      ...Array.from({ length: 20 }, (_, at) => command.set(`/keep/${from + at}`, noise(random, valueBytes))),
    )
  }
  await first.stop()
  const second = await LoneMember.start(directory, bounds)
  await second.do(
    command.set('/keep/201', 'written again'),
    command.remove('/keep/202'),
    command.post('/keep', 'posted'),
  )
  await second.stop()
  const values = valuesOf(second.store)
  const remove = (folder: string): Promise<void> => rm(join(directory, 'db', 'store', folder), { recursive: true })
  return { directory, values, remove, value: values.get('/keep/200') ?? '' }
}

/** The keys that a member has after a salvage. */
async function salvaged(directory: string): Promise<ReadonlyMap<string, string>> {
  await expect(LoneMember.start(directory)).rejects.toMatchObject({ code: 'MUSTER_DATA_DAMAGED' })
  const remains = await readSalvageableData(directory)
  expect(remains.corruptCount).toBeGreaterThan(0)
  const { store } = mergeSalvageableData(remains, Date.now())
  return valuesOf(store)
}

test.each([256, 2000])(
  'recovers the keys of a damaged block from the history, with values of %i bytes',
  async (valueBytes) => {
    const { directory, values, value } = await stopped({ logEntries: 16 }, valueBytes)
    await flipIn(directory, 'table', value)
    expect(await salvaged(directory)).toEqual(values)
  },
)

test('recovers the keys of a damaged block from the log', async () => {
  const { directory, values, value, remove } = await stopped()
  await flipIn(directory, 'table', value)
  await remove('history')
  expect(await salvaged(directory)).toEqual(values)
})

test('log replay restores an authorized write, but not a write that was rejected because its user was deleted', async () => {
  const directory = await scratchDir()
  const member = await LoneMember.start(directory)
  const change = (...puts) => member.do({ kind: 'auth', prevAuthIndex: member.store.auth.index, puts })
  await member.do({ kind: 'raiseLevel', to: FeatureLevel.fences })
  await change({ key: 'users/ann', value: '{}' }, { key: 'users/bo', value: '{}' }, { key: 'enabled', value: 'true' })
  const authIndex = member.store.auth.index
  const write = (user) => member.do({ ...command.set(`/${user}`), fence: { authIndex, keysJson: `["users/${user}"]` } })
  await change({ key: 'users/ann', value: undefined })
  await write('bo')
  await expect(write('ann')).rejects.toThrow(/refused/)
  await member.stop()
  const remains = await readSalvageableData(directory)
  const nodes = new Map([...remains.nodes].filter(([key]) => key !== '/bo'))
  const { store } = mergeSalvageableData({ ...remains, nodes, events: [] }, Date.now())
  expect([...valuesOf(store).keys()]).toEqual(['/bo'])
})

test('recovers every key without a checkpoint if the log goes back to the cluster bootstrap', async () => {
  const { directory, values, remove } = await stopped()
  await remove('keys-2')
  // The index of the store went with the checkpoint, and a key that was posted is named by that index.
  const unnumbered = (keys: ReadonlyMap<string, string>) =>
    new Map([...keys].map(([key, text]) => [key.replace(/\d{20}$/, 'posted'), text]))
  expect(unnumbered(await salvaged(directory))).toEqual(unnumbered(values))
})

test('recovers every key from the checkpoint if the log is missing', async () => {
  const { directory, values, remove } = await stopped()
  await remove('wal')
  expect(await salvaged(directory)).toEqual(values)
})

test('loses only the keys of the damaged block when no other copy exists', async () => {
  const { directory, values, value, remove } = await stopped({ logEntries: 16 })
  await flipIn(directory, 'table', value)
  await remove('history')
  const kept = await salvaged(directory)
  expect(kept.has('/keep/200')).toBe(false)
  expect(kept.size).toBeGreaterThan(values.size - 20)
  expect([...kept].filter(([key, text]) => values.get(key) !== text)).toEqual([])
})

/** One record is lost. It took no usual number of indexes, and later writes depend on it. */
async function withHole() {
  const directory = await scratchDir()
  const member = await LoneMember.start(directory, { checkpointEntries: 10_000 })
  const swap = (value: string) =>
    command.swap('/counter', value, { index: member.store.tree.find('/counter').modifiedIndex })
  const refused = (...commands) => expect(member.do(...commands)).rejects.toThrow(/refused/)
  await member.do(command.set('/counter', '0'), command.set('/file', 'in the way'))
  await refused(swap('LOST-RECORD'), command.create('/lock', 'first'), command.remove('/file'), command.remove('/none'))
  for (let count = 1; count <= 20; count++) {
    await refused(swap(`${count}`), command.create('/lock', 'second'), command.post('/queue', `job ${count}`))
    if (count % 2 === 0) await member.do(command.remove([...member.store.tree.find('/queue').children.values()][0].key))
  }
  await member.do(command.set('/file/below', 'v'))
  await member.do(swap('last'))
  await member.kill()
  await flipIn(directory, 'segment', 'LOST-RECORD')
  return { before: member.store, remains: await readSalvageableData(directory) }
}

test('after a lost log record, every other write keeps its index and its outcome', async () => {
  const { before, remains } = await withHole()
  const { store, doubtful } = mergeSalvageableData(remains, Date.now())
  expect(contentOf(store)).toEqual(contentOf(before).filter((line) => !line.startsWith('/lock')))
  expect(doubtful).toEqual([])
})

test('reports the keys that may be wrong after a lost record if the log has no recorded outcomes', async () => {
  const { before, remains } = await withHole()
  const { store, doubtful } = mergeSalvageableData({ ...remains, indexSteps: new Map() }, Date.now())
  const [was, is] = [valuesOf(before), valuesOf(store)]
  const differing = [...was.keys(), ...is.keys()].filter((key) => was.get(key) !== is.get(key))
  expect(differing).toEqual(expect.arrayContaining(['/counter', '/lock']))
  // Only the lost record has written to this one.
  expect(differing.filter((key) => !doubtful.some((named) => `${key}/`.startsWith(`${named}/`)))).toEqual(['/file'])
})
