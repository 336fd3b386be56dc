/** Tests which client writes and peer messages a member accepts when disk space is low. */
import { expect, test, vi } from 'vitest'
import type { WriteAllowance } from '../../../src/peer/vitals.ts'
import { EntryKind } from '../../../src/raft/types.ts'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { PeerVitals } from '../../../src/server/health/peer-vitals.ts'
import type { Command } from '../../../src/store/commands/command.ts'
import { encodeCommand } from '../../../src/store/commands/command-codec.ts'
import { SILENT } from '../../replica/builders.ts'
import { command } from '../../support/store-rig.ts'

const WRITES = {
  large: command.set('/a', 'x'.repeat(10_000)),
  small: command.set('/a', 'x'),
  delete: command.remove('/a'),
}
const entriesOf = (asked: Command) => [{ kind: EntryKind.command, data: encodeCommand(asked) }]
const ENTRIES = { kind: 'append', entries: entriesOf(WRITES.small) }
const HEARTBEAT = { kind: 'append', entries: [] }
const VOTE = { kind: 'vote' }

/** Member `a` of three. @param others Undefined: a member that has room, or runs release 1.3.0. */
function memberWith(allowance: WriteAllowance, others: readonly (WriteAllowance | undefined)[] = []) {
  const claim = (_bytes: number, mustFitCheckpoint: boolean) =>
    mustFitCheckpoint ? allowance !== 'deletes' : space.fitsLog
  const space = {
    stage: 'full',
    isBelowReserve: true,
    allowance,
    fitsLog: true,
    lacksSpaceForSnapshot: false,
    tryClaim: claim,
  }
  const replica = {
    id: 'a',
    commitIndex: 10,
    store: { appliedIndex: 10, tree: { bytes: 600, removedBytes: 400 } },
    members: { membership: { voters: ['a', 'b', 'c'] } },
    roleView: { role: 'follower' },
    transferLeadership: vi.fn(),
    alarms: new Alarms(SILENT),
  }
  const memory = { stage: 'ample', ownLimitBytes: 1, setVoterLimits() {} }
  const vitals = new PeerVitals({ replica, space, memory, clock: { wallMs: () => 0 } })
  for (const [at, id] of ['b', 'c'].entries()) vitals.exchange(id, { room: 'full', wallMs: 0, allowance: others[at] })
  const taken = (takes: (asked: Command) => boolean): string =>
    Object.entries(WRITES)
      .flatMap(([name, asked]) => (takes(asked) ? [name] : []))
      .join(' ')
  const takes = () => ({
    fromClients: taken((asked) => vitals.admitWrite(asked)),
    appended: taken((asked) => vitals.filterIncoming([{ kind: 'append', entries: entriesOf(asked) }]).length > 0),
    forwarded: taken((asked) => vitals.filterIncoming([{ kind: 'propose', proposals: entriesOf(asked) }]).length > 0),
  })
  return { vitals, space, replica, takes }
}

test.for([
  { isBelowReserve: true, appliedIndex: 9, taken: [HEARTBEAT, VOTE] },
  { isBelowReserve: true, appliedIndex: 10, taken: [ENTRIES, HEARTBEAT, VOTE] },
  { isBelowReserve: false, appliedIndex: 9, taken: [ENTRIES, HEARTBEAT, VOTE] },
])('drops new entries only if disk space is low and committed entries are still unapplied (%#)', (row) => {
  const { vitals, space, replica } = memberWith('all')
  space.isBelowReserve = row.isBelowReserve
  replica.store.appliedIndex = row.appliedIndex
  expect(vitals.filterIncoming([ENTRIES, HEARTBEAT, VOTE])).toEqual(row.taken)
})

test('a member low on disk that the majority does not need accepts only batches that delete keys', () => {
  const mixed = { kind: 'append', entries: [...entriesOf(WRITES.small), ...entriesOf(WRITES.delete)] }
  expect(memberWith('small').vitals.filterIncoming([mixed])).toEqual([mixed])
  expect(memberWith('deletes').vitals.filterIncoming([mixed]), 'no checkpoint would fit').toEqual([])
  expect(memberWith('small').takes()).toMatchObject({ fromClients: 'small delete', appended: 'delete' })
  expect(memberWith('deletes').takes()).toMatchObject({ fromClients: 'delete', appended: 'delete' })
})

test("a member low on disk catches up from the log once the leader's store is under half of its own", () => {
  const { vitals, space } = memberWith('deletes')
  const takesAt = (storeBytes: number | undefined): boolean => {
    vitals.exchange('b', { room: 'ample', wallMs: 0, storeBytes })
    return vitals.filterIncoming([{ ...ENTRIES, from: 'b' }]).length > 0
  }
  expect([undefined, 500, 499].map(takesAt)).toEqual([false, false, true])
  space.fitsLog = false
  expect(takesAt(499)).toBe(false)
})

test.for([
  { others: [], fallsBehind: true },
  { others: ['small'], fallsBehind: false },
])('a leader low on disk transfers leadership only if the majority has more space (%#)', ({ others, fallsBehind }) => {
  const { vitals, replica } = memberWith('small', others)
  replica.roleView.role = 'leader'
  vitals.exchange('c', { room: 'ample', wallMs: 0 })
  expect([vitals.isDroppingEntries, replica.transferLeadership.mock.calls.length]).toEqual([
    fallsBehind,
    Number(fallsBehind),
  ])
})

test('a member low on disk that the majority needs appends all entries, but allows only deletes to be proposed', () => {
  expect(memberWith('deletes', ['deletes']).takes()).toEqual({
    fromClients: 'delete',
    appended: 'large small delete',
    forwarded: 'delete',
  })
})

test('a member with free space refuses writes that the majority has no space for', () => {
  const { space, takes } = memberWith('all', ['small', 'deletes'])
  space.isBelowReserve = false
  expect(takes().fromClients).toBe('small delete')
})

test('a member without space for a snapshot reports to its peers that it accepts only deletes', () => {
  const { vitals, space } = memberWith('all')
  space.lacksSpaceForSnapshot = true
  expect(vitals.exchange('b', { room: 'ample', wallMs: 0 }).allowance).toBe('deletes')
})

test('a member without space for its log accepts only messages without entries', () => {
  const { vitals, space, takes } = memberWith('deletes', ['deletes'])
  space.fitsLog = false
  expect(takes()).toEqual({ fromClients: '', appended: '', forwarded: '' })
  expect(vitals.filterIncoming([HEARTBEAT, VOTE])).toEqual([HEARTBEAT, VOTE])
})
