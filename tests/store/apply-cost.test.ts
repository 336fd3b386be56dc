/** Tests that the cost of applying an entry does not grow with the stored data. The tests count calls and never measure time. */
import { Buffer } from 'node:buffer'
import { expect, test, vi } from 'vitest'
import type { Command, KeyCondition, TransactionChange } from '../../src/store/commands/command.ts'
import { addedBytes } from '../../src/store/commands/command-table.ts'
import { Children } from '../../src/store/tree/children.ts'
import { command, StoreRig, ttl } from '../support/store-rig.ts'
import { record } from '../support/watch-rig.ts'

const LONG = `${'x'.repeat(100_000)}€`
const REFRESH = { refresh: true, ttl: ttl(9000) }
const EXISTS = { prevExist: true, prevIndex: undefined, prevValue: undefined, unchangedSince: undefined }

function filled(): StoreRig {
  const rig = new StoreRig()
  rig.apply({ kind: 'raiseLevel', to: 3 })
  rig.do(command.set('/long', LONG, { ttl: ttl(9000) }))
  return rig
}

function transaction(changes: readonly Command[], conditions: readonly KeyCondition[] = []): Command {
  return { kind: 'transaction', changes: changes as TransactionChange[], conditions, note: '' }
}

/** How often `act` calls a method in a way that `matches`. */
function callsIn(act: () => void, owner: object, method: string, matches = (_first: unknown) => true): number {
  const spy = vi.spyOn(owner, method)
  try {
    act()
    return spy.mock.calls.filter(([first]) => matches(first)).length
  } finally {
    spy.mockRestore()
  }
}

const REFRESHES = {
  'a refresh': command.set('/long', '', REFRESH),
  'a refresh with prevExist': command.update('/long', '', REFRESH),
  'a refresh with prevIndex': command.swap('/long', '', { index: 1 }, REFRESH),
}

test.for([
  ...Object.entries(REFRESHES).map(([name, refresh]) => [name, refresh, true] as const),
  ['a transaction of refreshes', transaction(Array(5).fill(REFRESHES['a refresh'])), true],
  ['a renewal', command.renew(['/long', '/long'], 9000), true],
  ['a comparison that fails', command.swap('/long', 'new', { value: 'other' }), false],
  ['a transaction that fails after a delete', transaction([command.remove('/long'), command.remove('/none')]), false],
  ['a transaction that fails after a write', transaction([command.set('/long', ''), command.remove('/none')]), false],
] as const)(
  "%s does not recompute the stored value's size, in the capacity check or when applied",
  ([, asked, isOk]) => {
    const rig = filled()
    const { tree } = rig.store
    const bytes = tree.bytes
    const act = (): void => {
      addedBytes(asked, tree)
      expect(rig.apply(asked)?.ok).toBe(isOk)
    }
    expect(callsIn(act, Buffer, 'byteLength', (text) => text === LONG)).toBe(0)
    expect([tree.find('/long')?.valueBytes, tree.bytes]).toEqual([LONG.length + 2, bytes])
  },
)

test.for(Object.entries(REFRESHES))(
  "%s counts the value's size only once towards the next checkpoint, however often it is repeated",
  ([, refresh]) => {
    const rig = filled()
    const { store } = rig
    store.captureCheckpoint()
    const counted = [1, 2, 3].map(() => {
      rig.do({ ...refresh, prevIndex: store.storeIndex } as Command)
      return [store.unsavedBytes, store.tree.changedRowBytes]
    })
    expect(counted[0]?.every((bytes) => bytes > LONG.length)).toBe(true)
    expect(counted[2]).toEqual(counted[0])
    expect([...store.captureCheckpoint().changes]).toEqual([['/long', store.tree.find('/long')]])
  },
)

test('`unchangedSince` does not iterate over the keys of its directory', () => {
  const rig = filled()
  rig.do(command.set('/d/sub/a', '1'))
  const conditions = [{ ...EXISTS, path: '/d', unchangedSince: rig.store.storeIndex }]
  const act = (): unknown => rig.do(transaction([command.set('/other', '1')], conditions))
  expect(callsIn(act, Children.prototype, 'values')).toBe(0)
})

test('removing a small directory does not iterate over all watchers below it', () => {
  const rig = filled()
  const logs = Array.from({ length: 1000 }, (_, at) => record(rig, `/d/${at}`).log)
  const { index } = rig.do(command.set('/d/7', '1'))
  const lookups = callsIn(() => rig.do(command.remove('/d', { recursive: true })), Children.prototype, 'get')
  expect(lookups).toBeLessThan(10)
  expect(logs.flat()).toEqual([`set /d/7 ${index}`, `delete /d ${index + 1}`])
})
