/** Tests the alarm that the operator sees when another member disagrees about committed entries. */
import { expect, test } from 'vitest'
import type { LogConflict } from '../../../src/raft/raft.ts'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { LogConflictAlarm } from '../../../src/replica/health/log-conflict-alarm.ts'
import { makeReplica, SILENT, turns } from '../builders.ts'

test("a member rejects a leader that lost committed entries, and raises an alarm until a leader's log matches", () => {
  const { replica, sent, voters } = makeReplica(['a', 'b', 'c'])
  const [leader, other] = voters.filter((id) => id !== replica.id) as [typeof replica.id, typeof replica.id]
  const entry = { kind: 0, origin: leader, seq: 0, data: new Uint8Array(0), checksum: 0, stampMs: 0 } as const
  const append = (from: typeof leader, term: number, prevTerm: number) =>
    replica.receive([
      {
        kind: 'append',
        from,
        to: replica.id,
        term,
        prevIndex: 1,
        prevTerm: 0,
        entries: [2, 3].map((index) => ({ ...entry, index, term: prevTerm })),
        commitIndex: 3,
      },
    ])
  append(leader, 1, 1)
  turns(replica)
  expect([replica.store.appliedIndex, replica.alarms.list()]).toEqual([3, []])

  append(other, 2, 2)
  replica.tick()
  turns(replica)
  expect(replica.alarms.list()).toMatchObject([
    { code: 'MUSTER_LOGS_DIFFER', text: expect.stringContaining('index 3') },
  ])
  expect([replica.store.appliedIndex, replica.roleView.leader]).toEqual([3, undefined])
  expect(sent.at(-1)).toMatchObject({ kind: 'appendReply', to: other, rejected: true, hintIndex: 3 })

  append(leader, 3, 1)
  replica.tick()
  turns(replica)
  expect([replica.roleView.leader, replica.alarms.list()]).toEqual([leader, []])
})

test.each([
  ['rejectedLeader', 'member "b" (b2) leads, but lacks entries that are committed here, up to index 7'],
  ['missingEntries', 'member "b" (b2) holds committed entries, up to index 7, that this leader lacks'],
  ['twoLeaders', 'member "b" (b2) led term 4 beside another leader'],
] as const)('the alarm for a "%s" log conflict names the member, the index or term, and the remedy', (kind, words) => {
  const alarms = new Alarms(SILENT)
  const member = { id: 'b2', name: 'b', peerURLs: [], clientURLs: [] }
  const contradictions = new LogConflictAlarm(alarms, { get: () => member })
  const found = { kind, member: 'b2', term: 4, index: 7 } as unknown as LogConflict
  contradictions.update(found)
  expect(alarms.list()[0]?.text).toContain(words)
  expect(alarms.list()[0]?.text).toContain('add it again')
  contradictions.update(undefined)
  expect(alarms.list()).toEqual([])
})
