/**
 * Tests the table that binds member ids to data directories: which peers are accepted, which bindings are learned from them, and what is
 * persisted.
 */
import { expect, test } from 'vitest'
import { memberId } from '../../../src/raft/types.ts'
import {
  BINDINGS_MAX,
  BindingTable,
  type BindingTableData,
  NO_INCARNATION,
} from '../../../src/replica/membership/binding-table.ts'
import { decodeMemberChange, encodeMemberChange } from '../../../src/replica/membership/member-entry.ts'
import { makeReplica } from '../builders.ts'

const [A, B] = [memberId('a'), memberId('b')]
const data = (founding: string, disks: Record<string, string>, hadOlder = false): BindingTableData => ({
  founding,
  disks,
  hadOlder,
})
const rosterOf = (founding: string, isRemoved = (_: string) => false) =>
  new BindingTable(A, data(founding, { a: '1', b: '2' }), isRemoved)

test.each([
  [data('f1', { b: '2' }), undefined],
  [data('f2', { b: '2' }), 'founding'],
  [data(NO_INCARNATION, { b: '2' }), 'founding'],
  [data('f1', { b: '9' }), 'theirDisk'],
  [data('f1', { a: '9', b: '2' }), 'ourDisk'],
])("comparing with a peer's binding table %j gives the mismatch %s", (theirs, objection) => {
  expect(rosterOf('f1').findMismatch(B, theirs)).toBe(objection)
})

test("upgraded data adopts a cluster's incarnation id only if that cluster had members of an older release", () => {
  const [named, upgraded] = [rosterOf('f1'), rosterOf(NO_INCARNATION)]
  expect(upgraded.findMismatch(B, named.data)).toBe('founding')
  named.merge({ ...named.data, hadOlder: true })
  expect([named.findMismatch(B, upgraded.data), upgraded.findMismatch(B, named.data)]).toEqual([undefined, undefined])
  upgraded.merge(named.data)
  expect(upgraded.takeUnsaved()).toEqual(named.data)
})

test('the first binding of a member id is permanent, and only new bindings are persisted', () => {
  const roster = rosterOf('f1')
  roster.merge(data('f1', { b: '9' }))
  expect(roster.takeUnsaved()).toBeUndefined()
  roster.merge(data('f1', { c: '3' }))
  expect(roster.takeUnsaved()?.disks).toEqual({ a: '1', b: '2', c: '3' })
  expect(roster.isUnsaved).toBe(false)
})

test('a full binding table evicts removed members and otherwise accepts no more bindings', () => {
  const roster = rosterOf('f1', (id) => id === B)
  for (let id = 1; id <= 2 * BINDINGS_MAX; id++) roster.bind(`${id}`, '7')
  expect(Object.keys(roster.data.disks)).toHaveLength(BINDINGS_MAX)
  expect(roster.data.disks).not.toHaveProperty('b')
})

test('a claim is encoded as an add and a replacement as a remove, so that older releases can read them', () => {
  for (const [change, kind] of [
    [{ kind: 'claim', id: B, disk: '2' }, 'add'],
    [{ kind: 'remove', id: B, forDisk: '2' }, 'remove'],
  ] as const) {
    const bytes = encodeMemberChange(change)
    expect(decodeMemberChange(bytes)).toEqual(change)
    expect(JSON.parse(Buffer.from(bytes).toString()).slice(0, 4)).toEqual([1, kind, B, []])
  }
})

test('a newly learned binding is written to the log metadata with the next flush', () => {
  const { replica } = makeReplica(['a', 'b'])
  replica.members.bindings.merge(data('f1', { b: '2' }))
  replica.requestFlush(() => {})
  const write = replica.poll()
  expect(write?.sync).toBe(true)
  expect(JSON.stringify(write?.metadata.roster)).toContain('"b":"2"')
})
