/** Whose messages count, what is learned from whom, and what of it reaches the disk. */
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
])('against %j the objection is %s', (theirs, objection) => {
  expect(rosterOf('f1').findMismatch(B, theirs)).toBe(objection)
})

test('upgraded data take the founding of a cluster that has had older members, and of no other', () => {
  const [named, upgraded] = [rosterOf('f1'), rosterOf(NO_INCARNATION)]
  expect(upgraded.findMismatch(B, named.data)).toBe('founding')
  named.merge({ ...named.data, hadOlder: true })
  expect([named.findMismatch(B, upgraded.data), upgraded.findMismatch(B, named.data)]).toEqual([undefined, undefined])
  upgraded.merge(named.data)
  expect(upgraded.takeUnsaved()).toEqual(named.data)
})

test('the first disk of an id counts for good, and only news is written', () => {
  const roster = rosterOf('f1')
  roster.merge(data('f1', { b: '9' }))
  expect(roster.takeUnsaved()).toBeUndefined()
  roster.merge(data('f1', { c: '3' }))
  expect(roster.takeUnsaved()?.disks).toEqual({ a: '1', b: '2', c: '3' })
  expect(roster.isUnsaved).toBe(false)
})

test('removed members make room, and a full roster takes no more', () => {
  const roster = rosterOf('f1', (id) => id === B)
  for (let id = 1; id <= 2 * BINDINGS_MAX; id++) roster.bind(`${id}`, '7')
  expect(Object.keys(roster.data.disks)).toHaveLength(BINDINGS_MAX)
  expect(roster.data.disks).not.toHaveProperty('b')
})

test('a claim is written as an addition, and a replacement as a removal, for releases that know nothing else', () => {
  for (const [change, kind] of [
    [{ kind: 'claim', id: B, disk: '2' }, 'add'],
    [{ kind: 'remove', id: B, forDisk: '2' }, 'remove'],
  ] as const) {
    const bytes = encodeMemberChange(change)
    expect(decodeMemberChange(bytes)).toEqual(change)
    expect(JSON.parse(Buffer.from(bytes).toString()).slice(0, 4)).toEqual([1, kind, B, []])
  }
})

test('what a member has learned is in the facts of its next flush', () => {
  const { replica } = makeReplica(['a', 'b'])
  replica.members.bindings.merge(data('f1', { b: '2' }))
  replica.requestFlush(() => {})
  const write = replica.poll()
  expect(write?.sync).toBe(true)
  expect(JSON.stringify(write?.metadata.roster)).toContain('"b":"2"')
})
