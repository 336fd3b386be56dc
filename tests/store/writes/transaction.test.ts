/** Tests that a transaction has the same effect as its changes applied in sequence, or no effect at all. */

import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { Command, KeyCondition, TransactionChange } from '../../../src/store/commands/command.ts'
import { decodeCommand, encodeCommand } from '../../../src/store/commands/command-codec.ts'
import { captureNodes } from '../../../src/store/saving/state-capture.ts'
import { viewNode } from '../../../src/store/tree/node.ts'
import { checkCondition } from '../../../src/store/writes/conditions.ts'
import { chunksOf, received, SavedStore } from '../../support/saved-store.ts'
import { cases } from '../../support/search.ts'
import { anyCommand } from '../../support/store-arbitraries.ts'
import { command, StoreRig, ttl } from '../../support/store-rig.ts'

const BY = { timeMs: 1_800_000_000_000, author: 'al' }
const EXISTS = { prevExist: true, prevIndex: undefined, prevValue: undefined, unchangedSince: undefined }

function upgraded(...commands: readonly Command[]): StoreRig {
  const rig = new StoreRig()
  rig.apply({ kind: 'raiseLevel', to: 2 })
  for (const one of commands) rig.apply(one)
  return rig
}

function transaction(
  changes: readonly Command[],
  ...conditions: readonly (Partial<KeyCondition> & { path: string })[]
): Command {
  const all = conditions.map((one) => ({ ...EXISTS, ...one }))
  return { kind: 'transaction', changes: changes as TransactionChange[], conditions: all, note: 'why', by: BY }
}

const holds = (rig: StoreRig, condition: Partial<KeyCondition> & { path: string }): boolean =>
  rig.apply(transaction([command.set('/elsewhere', 'x')], condition))?.ok === true

const anyChange = anyCommand.filter((one) => 'path' in one && !('inOrder' in one && one.inOrder))

test('a transaction equals its changes applied in sequence, or changes nothing and reports the first failure', async () => {
  const fates = new Set<boolean>()
  const property = fc.property(
    fc.array(anyCommand, { maxLength: 12 }),
    fc.array(anyChange, { minLength: 1, maxLength: 4 }),
    (past, changes) => {
      const [whole, single] = [upgraded(...past), upgraded(...past)]
      const before = whole.store.digest()
      const outcome = whole.apply(transaction(changes))
      const outcomes = changes.map((change) => single.apply(change))
      const position = outcomes.findIndex((one) => one?.ok !== true)
      fates.add(position === -1)
      if (position === -1) {
        expect(whole.store.digest()).toBe(single.store.digest())
        const events = outcomes.map((one) => one?.ok && one.event)
        expect(outcome?.ok && outcome.events?.map((event) => ({ ...event, metadata: undefined }))).toEqual(events)
      } else {
        expect(whole.store.digest()).toBe(before)
        expect(outcome).toEqual({
          ...outcomes[position],
          storeIndex: whole.store.storeIndex,
          part: { list: 'changes', position },
        })
      }
    },
  )
  await fc.assert(property, { numRuns: cases(3000) })
  expect(fates.size).toBe(2)
})

test('a directory is not treated as empty when the transaction deletes only some of its children', () => {
  const rig = upgraded(command.set('/d/a', '1'), command.set('/d/_b', '2'))
  const emptying = [command.remove('/d/a'), command.remove('/d', { dir: true })]
  expect(rig.apply(transaction(emptying))).toMatchObject({ code: 108, part: { list: 'changes', position: 1 } })
  expect(rig.apply(transaction([command.remove('/d/_b'), ...emptying]))?.ok).toBe(true)
})

test('a transaction survives encoding and decoding, including its author', () => {
  const conditions = [
    { path: '/a', prevIndex: 7, prevValue: '' },
    { path: '/b', prevExist: false },
    { path: '/c', unchangedSince: 0 },
  ]
  const sent = transaction(
    [command.set('/a', 'ä', { ttl: ttl(5) }), command.swapOut('/b', { index: 3 })],
    ...conditions,
  )
  expect(decodeCommand(encodeCommand(sent))).toEqual(sent)
})

test.for([
  [{ path: '/a', prevIndex: 1 }, true],
  [{ path: '/a', prevIndex: 2 }, false],
  [{ path: '/a', prevValue: '' }, true],
  [{ path: '/a', prevValue: 'x' }, false],
  [{ path: '/a', prevIndex: 1, prevValue: 'x' }, false],
  [{ path: '/d', prevValue: '' }, false],
  [{ path: '/a' }, true],
  [{ path: '/a', prevExist: false }, false],
  [{ path: '/none' }, false],
  [{ path: '/none', prevExist: false }, true],
  [{ path: '/a/below', prevExist: false }, true],
  [{ path: '/none', unchangedSince: 9 }, false],
] as const)('the condition %j holds: %s', ([condition, expected]) => {
  expect(holds(upgraded(command.set('/a', ''), command.set('/d/b', 'x')), condition)).toBe(expected)
})

describe('unchangedSince', () => {
  const begin = (): StoreRig =>
    upgraded(command.set('/d/sub/a', '1'), command.set('/d/sub/t', '1', { ttl: ttl(1000) }), command.set('/d/_h', '1'))
  const changes: Record<string, readonly Command[]> = {
    'a new value': [command.set('/d/sub/a', '2')],
    'a new key': [command.set('/d/sub/b', '2')],
    'a deleted key': [command.remove('/d/sub/a')],
    'a deleted hidden key': [command.remove('/d/_h')],
    'a deleted directory': [command.remove('/d/sub', { recursive: true })],
    'a key that came and went': [command.set('/d/x', '1'), command.remove('/d/x')],
    'a TTL for a directory': [command.update('/d/sub', '', { ttl: ttl(9000) })],
    'the directory made anew': [command.remove('/d', { recursive: true }), command.set('/d', '', { dir: true })],
  }

  test.for(Object.keys(changes))('detects %s, also after a restart and after a snapshot', async (name) => {
    const rig = begin()
    const unchangedSince = rig.store.storeIndex
    expect(holds(rig, { path: '/d', unchangedSince })).toBe(true)
    for (const one of changes[name] ?? []) rig.do(one)
    const sent = await received(chunksOf(rig.store, { read: async () => [] }))
    const saved = new SavedStore()
    await saved.save(rig.store)
    for (const store of [sent, await saved.restore(), rig.store]) {
      const now = store.storeIndex
      const other = new StoreRig({}, store)
      expect([holds(other, { path: '/d', unchangedSince }), holds(other, { path: '/d', unchangedSince: now })]).toEqual(
        [false, true],
      )
    }
  })

  test('detects a TTL renewal', () => {
    const rig = begin()
    const unchangedSince = rig.store.storeIndex
    rig.do(command.renew(['/d/sub/t'], 5000))
    expect(holds(rig, { path: '/d', unchangedSince })).toBe(false)
  })

  test('gives the same result as scanning every key, before and after a restart', async () => {
    const past = fc.array(anyCommand, { maxLength: 15 })
    const property = fc.property(past, past, async (early, late) => {
      const rig = new StoreRig()
      for (const one of early) rig.apply(one)
      const knownFrom = rig.store.storeIndex
      for (const one of [{ kind: 'raiseLevel', to: 3 } as const, ...late]) rig.apply(one)
      const saved = new SavedStore()
      await saved.save(rig.store)
      const stores = [rig.store, await saved.restore()]
      const nodes = [...captureNodes(rig.store.tree)].filter(([key]) => key[0] === '/')
      for (const [path, top] of nodes) {
        const below = nodes.filter(([key]) => key === path || key.startsWith(`${path}/`))
        const firstHeld = Math.max(top?.dir ? knownFrom : 0, ...below.map(([, node]) => node?.modifiedIndex ?? 0))
        for (const unchangedSince of [0, firstHeld - 1, firstHeld]) {
          const [live, restarted] = stores.map(({ tree }) => checkCondition(tree, { ...EXISTS, path, unchangedSince }))
          expect([live === undefined, restarted]).toEqual([unchangedSince === firstHeld, live])
        }
      }
    })
    await fc.assert(property, { numRuns: cases(300) })
  })

  test('detects an expired key', () => {
    const rig = begin()
    const unchangedSince = rig.store.storeIndex
    rig.expireAt(2000)
    expect(holds(rig, { path: '/d', unchangedSince })).toBe(false)
  })

  test('reports "may have changed" for a key removed before the cluster began tracking removals', () => {
    const rig = new StoreRig()
    for (const one of [command.set('/d/a', '1'), command.set('/d/b', '1'), command.remove('/d/b')]) rig.do(one)
    rig.apply({ kind: 'raiseLevel', to: 2 })
    // A member that has restarted since knows nothing of it.
    const { cause } = checkCondition(rig.store.tree, { ...EXISTS, path: '/d', unchangedSince: 1 }) ?? {}
    expect(cause).toBe('/d may have changed: removals are known from index 3 on')
  })

  test('fails for an index from before the cluster began tracking removals', () => {
    const rig = new StoreRig()
    for (const one of [command.set('/d/a', '1'), command.set('/d/b', '1'), command.remove('/d/b')]) rig.do(one)
    rig.apply({ kind: 'raiseLevel', to: 2 })
    expect([holds(rig, { path: '/d', unchangedSince: 2 }), holds(rig, { path: '/d', unchangedSince: 3 })]).toEqual([
      false,
      true,
    ])
  })
})

test('clients see the same tree and indexes before and after the feature level for transactions', async () => {
  const seen = ({ store }: StoreRig) => ({
    index: store.storeIndex,
    nodes: Object.fromEntries(
      [...captureNodes(store.tree)]
        .filter(([key]) => key[0] === '/')
        .map(([key, node]) => [key, node && viewNode(node, 0)]),
    ),
  })
  const property = fc.property(fc.array(anyCommand, { maxLength: 20 }), (commands) => {
    const old = new StoreRig()
    for (const one of commands) old.apply(one)
    expect(seen(upgraded(...commands))).toEqual(seen(old))
  })
  await fc.assert(property, { numRuns: cases(300) })
})
