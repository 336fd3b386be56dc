/** Tests which writes a member allows for a given amount of free disk space. These are pure calculations, without a disk. */
import { expect, test } from 'vitest'
import type { WriteAllowance } from '../../../src/peer/vitals.ts'
import {
  allowanceNeededBy,
  allowanceOf,
  capReclaimCost,
  clusterAllowanceOf,
  estimateUnsaved,
  fitsCheckpoint,
} from '../../../src/server/health/write-allowance.ts'
import { command, StoreRig } from '../../support/store-rig.ts'

const MIB = 1024 * 1024

function budgetOf(diskMib: number, freeMib: number, costMib: number) {
  return { diskBytes: diskMib * MIB, freeBytes: freeMib * MIB, reclaimCostBytes: costMib * MIB }
}

/** The allowances of a disk that is filled up and emptied again. */
function allowancesAt(diskMib: number, costMib: number, freeMib: readonly number[]): string {
  let before: WriteAllowance = 'all'
  const allowances = freeMib.map((free) => {
    before = allowanceOf(budgetOf(diskMib, free, costMib), before)
    return before
  })
  return allowances.join(' ')
}

test('as the disk fills, large writes stop before small ones, and each needs extra space to resume', () => {
  expect(allowancesAt(64, 10, [14, 13, 11, 12.5, 13, 15, 16])).toBe('all small deletes deletes small small all')
  expect(allowancesAt(100_000, 0, [32, 31, 15, 47, 48])).toBe('all small deletes small all')
})

test('a checkpoint still fits when only deletes are allowed, so the log can be trimmed', () => {
  expect(allowancesAt(64, 10, [11.5])).toBe('deletes')
  expect([11.5, 10.5].map((free) => fitsCheckpoint(budgetOf(64, free, 10)))).toEqual([true, false])
})

test('the disk reserve is enough to allow all writes, regardless of the store size', () => {
  expect(allowancesAt(100_000, capReclaimCost(5000 * MIB, 100_000 * MIB) / MIB, [255])).toBe('all')
})

test.for([
  ['a large value', command.set('/a'), 5000, 'all'],
  ['a small value', command.set('/a'), 100, 'small'],
  ['many renewals', { kind: 'renew', renewals: [] }, 60_000, 'small'],
  ['a delete', command.remove('/a'), 5000, 'deletes'],
  ['a transaction of deletes', { kind: 'transaction', changes: [command.remove('/a')] }, 5000, 'deletes'],
  ['a mixed transaction', { kind: 'transaction', changes: [command.remove('/a'), command.set('/b')] }, 5000, 'all'],
  ['a revocation', { kind: 'access', prevAuthIndex: 0, puts: [] }, 100, 'deletes'],
] as const)('returns the write allowance required for %s', ([, asked, bytes, needed]) => {
  expect(allowanceNeededBy(asked, bytes)).toBe(needed)
})

test.for([
  [['small'], 'small'],
  [['all', 'deletes', 'all'], 'all'],
  [['all', 'deletes', 'small'], 'small'],
  [['all', 'deletes', undefined], 'deletes'],
  [['all', undefined, undefined], 'all'],
  [['all', 'all', 'small', 'small'], 'small'],
] as const)('the cluster allows the writes that a majority of members allows (%#)', ([allowances, expected]) => {
  expect(clusterAllowanceOf(allowances)).toBe(expected)
})

test('the checkpoint size estimate counts the whole value for a refresh, but only the event for a delete', () => {
  const rig = new StoreRig()
  for (const key of ['/a', '/b']) rig.do(command.set(key, 'x'.repeat(MIB)))
  rig.store.captureCheckpoint().markSaved()
  const estimateMib = () => {
    const { rowBytes, eventBytes } = estimateUnsaved(rig.store, 64 * MIB, 0)
    return [rowBytes, eventBytes, rig.store.tree.removedBytes].map((bytes) => Math.round(bytes / MIB))
  }
  rig.do(command.remove('/a'))
  expect(estimateMib()).toEqual([0, 1, 1])
  rig.do(command.set('/b', '', { refresh: true, ttl: { ms: 1000, expirationMs: 1000 } }))
  expect(estimateMib()).toEqual([1, 1, 1])
})

test('many deletes in one directory add little more than their paths to the checkpoint size estimate', () => {
  const rig = new StoreRig()
  const keys = Array.from({ length: 1000 }, (_, at) => `/dir/${at}`)
  for (const key of keys) rig.do(command.set(key))
  rig.store.captureCheckpoint().markSaved()
  for (const key of keys) rig.do(command.remove(key))
  expect(estimateUnsaved(rig.store, MIB, 0).rowBytes).toBeLessThan(20 * keys.length)
})
