/** Tests the cache of hidden directories, which watches do not cover. A directory is read once, then refreshed while it is being queried. */
import { expect, onTestFinished, test } from 'vitest'
import { HiddenDirectories } from '../../../src/agents/dns/hidden-directories.ts'
import { eventually } from '../../support/eventually.ts'
import { startStoreWire } from '../../support/store-wire.ts'

const PATH = '/skydns/local/_tcp'

function folderOf(value: string) {
  return { subdirectories: new Map(), values: new Map([['a', value]]) }
}

async function rig(freshMs: number) {
  const wire = await startStoreWire()
  const over = new AbortController()
  onTestFinished(() => over.abort())
  let changes = 0
  const options = { client: wire.client, signal: over.signal, refreshAfterMs: freshMs, onChange: () => (changes += 1) }
  return { ...wire, hidden: new HiddenDirectories(options), changes: () => changes }
}

test('read() waits for the store on first use and after clear(), and otherwise returns the cached value', async () => {
  const { hidden, direct, changes } = await rig(3_600_000)
  await direct.set(`${PATH}/a`, 'one')
  expect(await hidden.read(PATH)).toEqual(folderOf('one'))
  await direct.set(`${PATH}/a`, 'two')
  expect(hidden.read(PATH)).toEqual(folderOf('one'))
  hidden.clear()
  const reading = hidden.read(PATH)
  expect(reading).toBeInstanceOf(Promise)
  expect(await reading).toEqual(folderOf('two'))
  expect(hidden.read(PATH)).toEqual(folderOf('two'))
  expect(changes()).toBe(2)
})

test('a stale entry is returned immediately and refreshed in the background', async () => {
  const { hidden, direct, changes } = await rig(0)
  expect(await hidden.read(PATH)).toBeUndefined()
  await direct.set(`${PATH}/a`, 'one')
  expect(hidden.read(PATH)).toBeUndefined()
  await eventually('the reading', () => changes() === 1)
  expect(hidden.read(PATH)).toEqual(folderOf('one'))
})

test('while the store is unreachable, cached values are kept and an uncached directory counts as missing', async () => {
  const { hidden, direct, takeStoreAway } = await rig(0)
  await direct.set(`${PATH}/a`, 'one')
  await hidden.read(PATH)
  takeStoreAway()
  hidden.refresh(PATH)
  expect(await hidden.read(PATH)).toEqual(folderOf('one'))
  expect(await hidden.read('/skydns/local/_udp')).toBeUndefined()
  expect(hidden.read(PATH)).toEqual(folderOf('one'))
})
